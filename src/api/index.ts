/// <reference lib="esnext.disposable" preserve="true" />
// The line above stays in the declarations: without @types/node, programs need it for `await using`.

import { AsyncLocalStorage } from 'node:async_hooks';
import { checkNoSurplus } from '../client/checks/argument-counts.ts';
import { checkedOptions } from '../client/checks/option-check.ts';
import { Client } from '../client/client.ts';
import { type ClusterTarget, databaseNumber, parseTarget } from '../client/cluster-url.ts';
import type { DatabaseHost } from '../client/context/caller.ts';
import { clientOptions, Database } from '../client/database/database.ts';
import { type Duration, msOf } from '../client/duration.ts';
import { UsageError } from '../client/errors.ts';
import { shown } from '../client/shown.ts';
import { uniqueName } from '../nodejs/files/unique-name.ts';
import { loginOf, transportFor } from '../nodejs/network/client-transport.ts';
import { realTimers } from '../nodejs/time/real-timers.ts';
import { SleepingClock } from '../nodejs/time/sleeping-clock.ts';
import type { ClientTls } from '../nodejs/tls/settings.ts';
import type { ReadLevel } from '../protocol/read-level.ts';
import { checkNodes, DATABASE_OPTIONS as OPTIONS, securityFrom } from './connect-options.ts';

export { type Change, type ChangeEvent, TooOldError } from '../client/changes.ts';
export type { Plain } from '../client/checks/arguments.ts';
export type { CommandOptions } from '../client/client.ts';
export type { CollectionOptions } from '../client/collections/collection.ts';
export type { Hash, HashInTransaction } from '../client/collections/hash.ts';
export type { List, ListInTransaction } from '../client/collections/list.ts';
export type { Scored } from '../client/collections/score-pages.ts';
export type { SetInTransaction, SetOf } from '../client/collections/set.ts';
export type {
  ScoreRange,
  SortedSet,
  SortedSetInTransaction,
} from '../client/collections/sorted-set.ts';
export type { HostSignal } from '../client/context/caller.ts';
export type { PlainReply } from '../client/context/plain-reply.ts';
export type { Schema, StandardSchema } from '../client/context/schema.ts';
export type { Database, TextChange } from '../client/database/database.ts';
export type { Feed, FeedOptions } from '../client/database/feed.ts';
export type { LeaderWatch, WatchLeaderOptions } from '../client/database/leader-watch.ts';
export type { Mirror, MirrorOptions } from '../client/database/mirror.ts';
export type { LimitOptions, LimitResult } from '../client/database/rate-limit.ts';
export type {
  MapInTransaction,
  MapOptions,
  TypedChange,
  TypedMap,
  UpdateOptions,
} from '../client/database/typed-map.ts';
export type { Duration } from '../client/duration.ts';
export {
  ConflictError,
  DkvsError,
  type ErrorCode,
  InexactSumError,
  LockedError,
  LockLostError,
  RemovedValueError,
  ReplyError,
  UnavailableError,
  UnknownOutcomeError,
  UsageError,
  type WriteOutcome,
} from '../client/errors.ts';
export type { NextTime } from '../client/jobs/due-times.ts';
export { PermanentError, PostponeError } from '../client/jobs/handler-errors.ts';
export type {
  AddOptions,
  FailedJob,
  Job,
  JobCounts,
  Queue,
  QueueInTransaction,
} from '../client/jobs/queue.ts';
export type { QueueOptions } from '../client/jobs/queue-settings.ts';
export type {
  EveryOptions,
  PeriodContext,
  PeriodHandler,
  Schedule,
} from '../client/jobs/schedule.ts';
export type { JobContext, JobHandler, Worker, WorkOptions } from '../client/jobs/worker.ts';
export type { Election, ElectOptions } from '../client/lock/election.ts';
export type { HeldKey, HoldOptions } from '../client/lock/held-key.ts';
export type { Leader } from '../client/lock/leader.ts';
export type { Held, Lock, LockOptions } from '../client/lock/lock.ts';
export type {
  ReceivedMessage,
  SubscribeOptions,
  Subscription,
} from '../client/messages/subscription.ts';
export type {
  CommandReport,
  ConnectionReport,
  JobReport,
  LeaderReport,
} from '../client/reports.ts';
export type { TransactionScope } from '../client/transactions/transaction-scope.ts';
export type { PageOptions } from '../client/values/page-options.ts';
export type { DeleteOptions, Entry, SetOptions, Values } from '../client/values/values.ts';
export type { ClientTls } from '../nodejs/tls/settings.ts';
export type { ReadLevel } from '../protocol/read-level.ts';
export type { RespValue } from '../protocol/resp/reply-reader.ts';

/** The options of `connect`. */
export interface DatabaseOptions {
  /** Connects with TLS; `true` trusts the authorities that Node trusts. */
  readonly tls?: boolean | ClientTls;
  /** Logs in as this user on every connection. It needs the password. */
  readonly user?: string;
  /** The password of `user`, or of the user `default` if no user is given. */
  readonly password?: string | Uint8Array;
  /**
   * How long each command may take, elections included. Time in the client's queue, or while the process
   * is paused, doesn't count. The upload over a slow link does. Default: 10 s.
   */
  readonly timeout?: Duration;
  /**
   * How reads are answered (docs/building/read-consistency.md). `index`, the default, is linearizable and
   * uses the nearest nodes; `log` goes through the leader's log; `stale` may return old values.
   */
  readonly reads?: ReadLevel;
  /** The database, from 0 to 15. Default: the one at the end of the URL, or 0. */
  readonly database?: number;
}

const LOCAL_NODES = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003';
const TIMEOUT = '10s';
/** The longest delay that Node's timers accept. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Any other field, such as `host` or `url`, may name a cluster, which the default must not replace. */
const hasOnlyOptions = (given: unknown): given is DatabaseOptions =>
  otherFieldsOf(given)?.length === 0;

/** The fields that aren't options; null if it isn't a plain object. */
const otherFieldsOf = (given: unknown): string[] | null =>
  Object.prototype.toString.call(given) === '[object Object]'
    ? Object.keys(given as object).filter((name) => !Object.hasOwn(OPTIONS, name))
    : null;

/** Connects to the default nodes, as in `connect({ timeout: '2s' })`. */
export function connect(options: DatabaseOptions): Database;
/**
 * Connects to a cluster. It returns at once; the first call opens the connections. One address is enough,
 * because the client finds the other members.
 *
 *     await using db = connect();
 *     await db.set('greeting', 'hello');
 *
 * @param where one or more nodes: `host:port,host:port`, a list, or `dkvs://user:password@host:port`,
 *   with `dkvss` for TLS; `redis` and `rediss` work too. Default: the variable DKVS_CONNECT, or a cluster
 *   on this machine. Only then do DKVS_USER, DKVS_PASSWORD, DKVS_TLS, DKVS_TLS_CA and DKVS_DATABASE
 *   apply, so they never go to another cluster. DKVS_PASSWORD_FILE is never read.
 * @throws UsageError
 */
export function connect(where?: string | readonly string[], options?: DatabaseOptions): Database;
export function connect(
  first?: string | readonly string[] | DatabaseOptions,
  second?: DatabaseOptions,
  ...surplus: []
): Database {
  checkNoSurplus('connect', 2, surplus);
  const [where, options = {}] =
    second === undefined && hasOnlyOptions(first) ? [undefined, first] : [first, second];
  const checked = checkedOptions<DatabaseOptions>('connect', options, OPTIONS);
  const env = where === undefined || where === null ? process.env : {};
  const given = where ?? env['DKVS_CONNECT'] ?? LOCAL_NODES;
  if (typeof given !== 'string' && !Array.isArray(given)) {
    const example = "connect('db1:7001,db2:7001', { user, password })";
    const other = otherFieldsOf(given)?.[0];
    const remark = other === undefined ? '' : `. There is no option ${other}`;
    throw new UsageError(
      `the nodes must be a list, not ${shown(given)}. Text works too, as in ${example}. For the default nodes, pass only options: ${Object.keys(OPTIONS).join(', ')}${remark}`,
    );
  }
  const target: ClusterTarget =
    typeof given === 'string' ? parseTarget(given) : { nodes: given, security: {} };
  checkNodes(given);
  const { reads = 'index', timeout = TIMEOUT } = checked;
  const database = checked.database ?? target.database ?? databaseNumber(env['DKVS_DATABASE'] || 0);
  const { password, tls, user } = securityFrom(checked, target, env);
  const deadlineMs = msOf(timeout, 'timeout');
  const login = loginOf(user, password);
  const client = new Client(
    { ...transportFor(tls, login, false), database },
    {
      ...clientOptions,
      nodes: target.nodes,
      reads,
      deadlineMs,
    },
  );
  return new Database(client, new NodeHost(), deadlineMs);
}

class NodeHost implements DatabaseHost {
  private readonly sleepingClock = new SleepingClock();
  // The clock for leases. The client's own clock can't time them, because it stops while the process is
  // blocked.
  readonly leaseClock: DatabaseHost['leaseClock'] = {
    now: () => this.sleepingClock.now(),
    timer: (atMs, callback) => {
      const timeout = realTimers().setTimeout(
        callback,
        Math.max(0, atMs - this.sleepingClock.now()),
      );
      return { cancel: () => realTimers().clearTimeout(timeout) };
    },
  };

  newOwner(): string {
    return uniqueName();
  }

  newAbort(): ReturnType<DatabaseHost['newAbort']> {
    const controller = new AbortController();
    return { signal: controller.signal, abort: (reason) => controller.abort(reason) };
  }

  newAsyncContext(): ReturnType<DatabaseHost['newAsyncContext']> {
    return new AsyncLocalStorage();
  }

  keepRunning(): () => void {
    const timer = realTimers().setInterval(() => {}, TIMER_MS_MAX);
    return () => realTimers().clearInterval(timer);
  }

  warn(message: string): void {
    process.emitWarning(message, 'DkvsWarning');
  }
}
