import { type ErrorReply, NULL_ARRAY, type Reply } from '../../base/replies/reply.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';

/*
 * What a client gets from a node that can't serve it. The code that refuses a command only makes one of
 * DKVS's errors. `UNSERVED` says what becomes of that error, and docs/reference/errors.md shows the same
 * table. `/health/ready` fails for the first two rows (causes.ts).
 *
 * Two facts shape the table. Programs written for a single Redis exit after an error that Redis never
 * sends, but survive LOADING and a closed connection. And many clients resend their unanswered commands
 * when a connection closes, so a refusal must not cost another command its reply.
 */

/** The columns of the table, by what the client understands. */
export type UnservedColumn =
  /** It knows DKVS's error codes, or is a plain client with `--follower proxy`. */
  | 'codes'
  /** It takes the nodes for a Redis Cluster. */
  | 'cluster'
  /** It takes the nodes for one Redis, behind a load balancer. */
  | 'balancer'
  /** It takes the nodes for Sentinels and their master. */
  | 'sentinel';

export type Answer =
  /** The error as it is. */
  | 'error'
  /** MOVED to the leader or to another voter, if that can help (fallback-redirect.ts). */
  | 'moved'
  /** Redis's error LOADING, with the reason. */
  | 'loading'
  /** The same. The connection ends once it is idle, so that the load balancer chooses again. */
  | 'loadingThenClose'
  /** No further command runs, and the connection ends in place of the error. If a later command has
   *  already run, the error becomes LOADING, so that its reply can follow. */
  | 'close'
  /** No error of Redis says "perhaps applied", so a read is refused, and a write waits for its outcome
   *  (requests/proposals.ts, late-writes.ts). If it finds none, the connection ends, even if later
   *  commands have run. */
  | 'waitThenClose';

const row = (
  cluster: Answer,
  balancer: Answer,
  sentinel: Answer,
): Record<UnservedColumn, Answer> => ({
  codes: 'error',
  cluster,
  balancer,
  sentinel,
});

export const UNSERVED = {
  /** TRYAGAIN: the node is reading its files (loading-port.ts). */
  loading: row('close', 'close', 'close'),
  /** CLUSTERDOWN: the node knows no leader, can't forward to it, or is stopping. */
  noLeader: row('moved', 'loadingThenClose', 'close'),
  /** NOTAPPLIED: another leader has replaced the command's entry. */
  deposed: row('moved', 'loading', 'close'),
  /** TRYAGAIN for a command that sets a connection up: the node doesn't know the users or databases yet.
   *  Redis never refuses these commands with LOADING. */
  catchingUp: row('error', 'close', 'close'),
  /** Any other TRYAGAIN. */
  overloaded: row('error', 'loading', 'close'),
  /** UNKNOWN: the command may have been applied. */
  unknown: row('error', 'waitThenClose', 'waitThenClose'),
} as const;

interface Client {
  readonly unserved: UnservedColumn;
}

/** Whether a new connection would take the client to a node that works. */
export const isBehindBalancer = ({ unserved }: Client): boolean => unserved === 'balancer';

export function isClosedWithoutLeader({ unserved }: Client): boolean {
  const answer = UNSERVED.noLeader[unserved];
  return answer === 'close' || answer === 'loadingThenClose';
}

const SETS_UP: ReadonlySet<string> = new Set(['auth', 'hello', 'select']);

/** @param command the name of the client's latest command */
export function answerTo(reply: ErrorReply, column: UnservedColumn, command = ''): Answer {
  switch (clusterErrorCode(reply)) {
    case 'CLUSTERDOWN':
      return UNSERVED.noLeader[column];
    case 'NOTAPPLIED':
      return UNSERVED.deposed[column];
    case 'TRYAGAIN':
      return (SETS_UP.has(command) ? UNSERVED.catchingUp : UNSERVED.overloaded)[column];
    case 'UNKNOWN':
      return UNSERVED.unknown[column];
    default:
      return 'error';
  }
}

/** The null reply that stands for `noLeader` after WATCH (transactions/transaction-commands.ts). Where
 *  that row ends the connection, so does this reply. */
export const EXEC_WITHOUT_LEADER: Reply = { ...NULL_ARRAY };
