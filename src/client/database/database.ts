import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Change } from '../changes.ts';
import { ANY, limitArguments } from '../checks/argument-counts.ts';
import { argumentOf, checkFunction, keyOf, type Plain, textOf } from '../checks/arguments.ts';
import { COMMAND_OPTIONS, commandOf } from '../checks/command-checks.ts';
import { checkedOptions } from '../checks/option-check.ts';
import type { Client, CommandOptions } from '../client.ts';
import { type CollectionOptions, jsonValuesOf } from '../collections/collection.ts';
import { Hash } from '../collections/hash.ts';
import { List } from '../collections/list.ts';
import { SetOf } from '../collections/set.ts';
import { SortedSet } from '../collections/sorted-set.ts';
import { Caller, CLOSED, type DatabaseHost } from '../context/caller.ts';
import { asBytes, asText, textOrBytes, withText } from '../context/codec.ts';
import { type PlainReply, plainReply } from '../context/plain-reply.ts';
import type { KnownInput, WithSchema } from '../context/schema.ts';
import type { Duration } from '../duration.ts';
import { ReplyError, UnavailableError } from '../errors.ts';
import type { NextTime } from '../jobs/due-times.ts';
import { Queue } from '../jobs/queue.ts';
import type { QueueOptions } from '../jobs/queue-settings.ts';
import { type EveryOptions, type PeriodHandler, Schedule } from '../jobs/schedule.ts';
import { Election, type ElectOptions } from '../lock/election.ts';
import { type Leader, leaderIn } from '../lock/leader.ts';
import { type Held, type Lock, type LockOptions, lock, withLock } from '../lock/lock.ts';
import { Inbox } from '../messages/inbox.ts';
import { MessageHub } from '../messages/message-hub.ts';
import { type SubscribeOptions, Subscription } from '../messages/subscription.ts';
import { BlockingRequest } from '../requests/blocking.ts';
import { transact } from '../transactions/transact.ts';
import { TransactionScope } from '../transactions/transaction-scope.ts';
import { inBackground } from '../transport.ts';
import { Values } from '../values/values.ts';
import { Feed, type FeedOptions } from './feed.ts';
import { LeaderWatch, type WatchLeaderOptions } from './leader-watch.ts';
import { type LimitOptions, type LimitResult, limit } from './rate-limit.ts';
import { type MapOptions, TypedMap } from './typed-map.ts';

/** The limit on the size of pending commands. It is enough for about 250,000 small ones. */
const PENDING_BYTES_MAX = 256 * 1024 * 1024;
/** In `end`, handlers may wait for locks for this share of the timeout. The rest is for giving their jobs
 *  back. */
const LOCKS_SHARE = 0.8;

/** How the client of a `Database` differs from the default. */
export const clientOptions = {
  detailedErrors: true,
  exactlyOnce: true,
  hasPatience: true,
  pendingBytesMax: PENDING_BYTES_MAX,
  pendingMax: Number.POSITIVE_INFINITY,
} as const;

/** @inline */
type Lead = (held: Held) => void | Promise<void>;
/** @inline */
type Holder<R> = (held: Held) => R | Promise<R>;

/** What happened to a key. */
export interface TextChange extends Omit<Change, 'key' | 'value'> {
  /** The key that has changed; empty for `flushall`. */
  readonly key: string;
  /** The new value for `set`, otherwise null. */
  readonly value: string | null;
}

/**
 * A client of a DKVS cluster. Every call ends with its result, or with an error that says whether a
 * write was applied. The client retries calls by itself, and each takes effect once.
 */
export class Database extends Values<string> {
  /** The same key-value methods, but returning values as `Uint8Array` instead of text. */
  readonly bytes: Values<Uint8Array>;
  private readonly client: Client;
  private readonly hub: MessageHub;
  /** The promise that `end` returns; null until `end` is called. */
  private ended: Promise<void> | null = null;
  private onClosed: () => void = () => {};

  constructor(client: Client, host: DatabaseHost, deadlineMs: number) {
    const caller = new Caller(client, host, deadlineMs);
    super(caller, asText);
    this.client = client;
    client.warn = (message) => host.warn(message);
    this.bytes = new Values(caller, asBytes);
    this.hub = new MessageHub(inBackground(client.transport), client.nodes);
  }

  /** Resolves once the cluster answers. Throws as `command` does. */
  async ready(options: CommandOptions = {}): Promise<void> {
    const checked = checkedOptions('ready', options, COMMAND_OPTIONS);
    await this.caller.command(['EXISTS', 'ready'], checked).catch((error: unknown) => {
      // A refusal also shows that the cluster answers.
      if (!(error instanceof ReplyError) || error.replyCode !== 'NOPERM') throw error;
    });
  }

  /**
   * Sends any command, such as `['GET', 'image']`, and returns its raw reply with bytes. `call` returns
   * plain values.
   */
  async command(args: readonly Plain[], options: CommandOptions = {}): Promise<RespValue> {
    const given = commandOf(args);
    const { caller } = this;
    const checked = checkedOptions('command', options, COMMAND_OPTIONS);
    const name = String(given[0]).toLowerCase();
    const { aborted, reason } = caller.activity.ending;
    if (aborted && BlockingRequest.of(name, given, this.client.transport.clock) !== null)
      throw reason;
    return await caller.command(given, checked);
  }

  /**
   * Any command, with its reply as plain values: text (bytes if it isn't UTF-8), numbers (a bigint beyond
   * 2^53), null and lists.
   *
   *     const online = await db.call<number>('SCARD', 'online');
   *
   * @typeParam T the type of the reply, which isn't checked
   */
  async call<T = PlainReply>(name: string, ...args: readonly Plain[]): Promise<T> {
    return plainReply(await this.command([name, ...args]), textOrBytes) as T;
  }

  /** Returns a map of typed values, stored as JSON in the keys that begin with `prefix`. */
  map<T, Input, Kind>(
    prefix: string,
    options: WithSchema<MapOptions<T>, T, Input, Kind>,
  ): TypedMap<T, KnownInput<Input, Kind>>;
  map<T, Input = never>(prefix: string, options?: MapOptions<T, Input>): TypedMap<T, Input>;
  map<T, Input>(prefix: string, options: MapOptions<T, Input> = {}): TypedMap<T, Input> {
    return new TypedMap(this.caller, prefix, options);
  }

  /** Returns the hash at this key. Its values are stored as JSON. */
  hash<T, Input>(
    key: string,
    options: WithSchema<CollectionOptions<T>, T, Input>,
  ): Hash<T, KnownInput<Input>>;
  hash<T>(key: string, options?: CollectionOptions<T>): Hash<T>;
  hash<T>(key: string, options: CollectionOptions<T> = {}): Hash<T> {
    return new Hash(this.caller, key, jsonValuesOf('hash', key, options));
  }

  /** Returns the list at this key. Its values are stored as JSON. */
  list<T, Input>(
    key: string,
    options: WithSchema<CollectionOptions<T>, T, Input>,
  ): List<T, KnownInput<Input>>;
  list<T>(key: string, options?: CollectionOptions<T>): List<T>;
  list<T>(key: string, options: CollectionOptions<T> = {}): List<T> {
    return new List(this.caller, key, jsonValuesOf('list', key, options));
  }

  /** Returns the set at this key. Its members are texts. */
  setOf<M extends string = string>(key: string): SetOf<M> {
    return new SetOf(this.caller, key);
  }

  /** Returns the sorted set at this key. Its members are texts. */
  sortedSet<M extends string = string>(key: string): SortedSet<M> {
    return new SortedSet(this.caller, key);
  }

  /** Returns a job queue. Its keys begin with `name`. */
  queue<T, Input>(
    name: string,
    options: WithSchema<QueueOptions<T>, T, Input>,
  ): Queue<T, KnownInput<Input>>;
  queue<T>(name: string, options?: QueueOptions<T>): Queue<T>;
  queue<T>(name: string, options: QueueOptions<T> = {}): Queue<T> {
    return new Queue(this.caller, name, options);
  }

  /**
   * Runs a function once in each period, on one of the processes that make this call. Runs are due at the
   * multiples of the period since 1970, by the cluster's clock, so `'1h'` means at each full hour.
   * @param period a duration, or a function that returns the next due time, as cron packages have it
   */
  every(
    name: string,
    period: Duration | NextTime,
    run: PeriodHandler,
    options?: EveryOptions,
  ): Schedule;
  every(
    name: string,
    period: Duration | NextTime,
    options: EveryOptions,
    run: PeriodHandler,
  ): Schedule;
  every(
    name: string,
    period: Duration | NextTime,
    third: EveryOptions | PeriodHandler,
    fourth?: EveryOptions | PeriodHandler,
  ): Schedule {
    const [run, options] = typeof third === 'function' ? [third, fourth] : [fourth, third];
    checkFunction(run, 'the function of every');
    return new Schedule(
      this.caller,
      name,
      period,
      (options ?? {}) as EveryOptions,
      run as PeriodHandler,
    );
  }

  /**
   * Counts a call against a rate limit, unless it is refused. The limit is exact for all clients
   * together. Its key expires by itself, and must hold nothing else. Each `per` is counted separately.
   */
  async limit(key: Plain, options: LimitOptions): Promise<LimitResult> {
    return await limit(this.caller, key, options);
  }

  /**
   * Reads and writes several keys as one step: if one write fails, none is applied. If another client
   * changes what `run` has read, `run` is called again, so it should have no other effects. The
   * client's `timeout` limits each read and each commit, not the whole call.
   * @returns what `run` returns
   * @throws ConflictError if other clients keep changing the same keys; UsageError if `run` returns
   *   while a read of `tx` is pending
   */
  async transaction<R>(run: (tx: TransactionScope) => R | Promise<R>): Promise<R> {
    checkFunction(run, 'the transaction');
    return await transact(this.caller, {
      method: 'db.transaction',
      conflict: 'other clients kept changing the keys of this transaction',
      body: async (current) => await run(new TransactionScope(this.caller, current)),
    });
  }

  /**
   * Waits for a lock, which this process then holds and renews until it releases it.
   * @throws LockedError if `wait` has passed; UnavailableError if the cluster is unreachable then, or
   *   keeps needing over a third of `ttl` to grant the lock; UnknownOutcomeError if an attempt got no
   *   reply. The client releases a lock that such an attempt has taken when the cluster answers again
   */
  async lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return await lock(this.caller, name, options);
  }

  /**
   * Runs a function while no other client has the lock. If the lock is lost meanwhile, the function's
   * `signal` is aborted, and the call throws `LockLostError` once the function has returned. It also
   * throws as `lock` does.
   */
  withLock<R>(name: string, run: Holder<R>): Promise<R>;
  /** The same with options, such as the lock's `ttl`. */
  withLock<R>(name: string, options: LockOptions, run: Holder<R>): Promise<R>;
  async withLock<R>(name: string, second: LockOptions | Holder<R>, third?: Holder<R>): Promise<R> {
    const [options, run] = optionsAndFunction(second, third, 'withLock');
    return await withLock(this.caller, name, options, run);
  }

  /**
   * Takes part in an election among the processes that use this name. `lead` is called whenever this
   * process becomes the leader, and its `signal` is aborted when it no longer is.
   */
  elect(name: string, lead: Lead): Election;
  /** The same with options, such as a `value` that tells the others who leads. */
  elect(name: string, options: ElectOptions, lead: Lead): Election;
  elect(name: string, second: ElectOptions | Lead, third?: Lead): Election {
    const [options, lead] = optionsAndFunction(second, third, 'elect');
    return new Election(this.caller, name, options, lead);
  }

  /**
   * The leader of an election, with the `value` that it has passed to `elect`; null if there is none.
   * @typeParam T the type of the value, which isn't checked
   */
  async leader<T = unknown>(name: string): Promise<Leader<T> | null> {
    return leaderIn(await this.get(keyOf(name, 'the name of the election')));
  }

  /**
   * Follows the leader of an election, as a mirror does. Resolves once it knows the present one. Its user
   * needs the command `CHANGES`.
   */
  async watchLeader<T = unknown>(
    name: string,
    options: WatchLeaderOptions<T> = {},
  ): Promise<LeaderWatch<T>> {
    return await LeaderWatch.open(this.caller, name, options);
  }

  /** Sends a message to all subscribers of the channel. */
  async publish(channel: string, message: Plain): Promise<void> {
    const args = [argumentOf(channel, 'the channel'), argumentOf(message, 'the message')];
    await this.caller.command(['PUBLISH', ...args]);
  }

  /** Subscribes to the messages of `publish`. Resolves once no later message can be missed. */
  async subscribe(channel: string, options: SubscribeOptions = {}): Promise<Subscription> {
    const { caller, hub } = this;
    const inbox = new Inbox(caller, textOf(channel, 'the channel'), options);
    if (caller.activity.ending.aborted) throw new UnavailableError(CLOSED);
    const release = caller.timers.keepRunning();
    try {
      await caller.whileWaiting(() => hub.add(inbox, caller.timeoutMs));
    } finally {
      release();
    }
    return new Subscription(hub, caller.timers, inbox);
  }

  /** Follows all changes of the keys with a prefix. Resolves once no later change can be missed. */
  async changes(prefix = '', options: FeedOptions = {}): Promise<Feed<TextChange>> {
    return await Feed.open(this.caller, prefix, options, ({ key, value, ...others }) =>
      withText(withText(others, 'key', key, key), 'value', value, key),
    );
  }

  /**
   * Closes the client gracefully, within its `timeout`. It ends waits, iterations, elections, workers and
   * schedules, and aborts the signals of their functions. Held keys are released at once. Pending calls
   * finish, and each lock or job is released after its function has returned. For a lock from `lock`, it
   * waits until the program has released it. Never rejects.
   *
   * A running handler can still take locks for 80 % of the `timeout`; if it still waits then, its job is
   * given back. New calls of `work`, `every` and `elect` start nothing, and report that to `onProblem`.
   */
  end(): Promise<void> {
    this.ended ??= this.finishTasks().then(() => this.close());
    return this.ended;
  }

  private async finishTasks(): Promise<void> {
    const { caller } = this;
    if (this.client.isClosed) return;
    const finished = new Promise<void>((resolve) => {
      const timer = caller.timers.forProgram(caller.timeoutMs, () => this.onClosed());
      const forLocks = caller.timers.forProgram(LOCKS_SHARE * caller.timeoutMs, () =>
        caller.activity.endLocks(),
      );
      this.onClosed = () => {
        forLocks.cancel();
        timer.cancel();
        resolve();
      };
    });
    this.endWaits();
    caller.activity.whenIdle(this.onClosed);
    // With a simulated clock, the timeout must not pass while a function of the program is still running.
    await (caller.activity.runsProgram ? finished : caller.whileWaiting(() => finished));
  }

  private endWaits(): void {
    this.caller.activity.end(new UnavailableError(CLOSED));
    this.client.endWaits();
    this.hub.close();
  }

  /**
   * Fails everything that is pending, tells the holders of locks to stop, and closes the connections.
   * Locks and held keys stay until they expire.
   */
  close(): void {
    this.client.close();
    this.endWaits();
    this.caller.activity.endLocks();
    this.caller.timers.close();
    this.onClosed();
  }

  /** `await using` calls `close`, not `end`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}

limitArguments<Database, Values<string>>('db', Database.prototype, {
  ready: 1,
  command: 2,
  call: ANY,
  map: 2,
  hash: 2,
  list: 2,
  setOf: 1,
  sortedSet: 1,
  queue: 2,
  every: 4,
  limit: 2,
  transaction: 1,
  lock: 2,
  withLock: 3,
  elect: 3,
  leader: 1,
  watchLeader: 2,
  publish: 2,
  subscribe: 2,
  changes: 2,
  end: 0,
  close: 0,
});

/** Splits a method's last arguments into its optional options and its function. @throws UsageError */
function optionsAndFunction<Options extends object, F extends (held: Held) => unknown>(
  second: Options | F,
  third: F | undefined,
  method: string,
): readonly [Partial<Options>, F] {
  if (typeof second === 'function' && third === undefined) return [{}, second as F];
  checkFunction(third, `the last argument of ${method}`);
  return [(second ?? {}) as Options, third!];
}
