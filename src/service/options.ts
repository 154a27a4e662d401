import type { Reply } from '../base/replies/reply.ts';
import type { Passwords } from '../platform/passwords.ts';
import type { ReadLevel } from '../protocol/read-level.ts';
import type { Failure } from '../replica/failure.ts';
import type { ReplicaOptions } from '../replica/options.ts';
import type { Probe } from '../replica/probe.ts';
import type { Request } from './requests/request.ts';

/**
 * `redirect`: answers with the address of the leader, and forwards only commands without a key.
 * `proxy`: forwards all commands to the leader, for clients that understand neither MOVED nor
 * REDIRECT.
 * `standalone`: forwards as `proxy` does, and describes itself as a single master.
 * `sentinel`: forwards as `proxy` does, and the node acts as a Redis Sentinel (sentinel/sentinel.ts).
 * Clients that have sent `CLIENT CAPA redirect` are redirected in all modes, until they ask for
 * `forward`.
 */
export type FollowerMode = 'redirect' | 'proxy' | 'standalone' | 'sentinel';

/** How long a request waits at most, in ms. */
export interface RequestTiming {
  /**
   * The longest wait of a request for a leader and for space in its log. Then the reply is
   * CLUSTERDOWN or TRYAGAIN, since nothing was appended. It comes earlier if no leader can be
   * expected.
   */
  readonly electionWaitMs: number;
  /**
   * The longest time from the arrival of a request until its entry is applied. Then the reply is
   * UNKNOWN. Must be greater than `electionWaitMs`.
   */
  readonly outcomeWaitMs: number;
  /**
   * How long a deposed leader waits to hear from its successor, whose log decides the outcome of the
   * pending entries. The wait goes on while an election can succeed, and restarts with each applied
   * entry.
   */
  readonly deposedWaitMs: number;
  /** The longest time from the arrival of a write until its answer, if the client can't be told UNKNOWN.
   *  Then its connection is closed (unserved/table.ts). */
  readonly lateWaitMs: number;
}

export const defaultRequestTiming: RequestTiming = {
  electionWaitMs: 1000,
  outcomeWaitMs: 1800,
  deposedWaitMs: 400,
  lateWaitMs: 10_000,
};

/** A `Probe` that also observes reads without a log entry. */
export interface NodeProbe extends Probe {
  /** Called when a read without a log entry begins to wait until this node's state is recent enough. */
  readBegan(read: Request): void;
  /** Called when such a read, or a postponed one, has been answered from the current state. */
  readAnswered(read: Request, reply: Reply): void;
}

/** The settings of a node: those of its replica, and how it serves clients. */
export interface NodeOptions extends ReplicaOptions {
  readonly passwords: Passwords;
  /** How many sockets of clients the process may open; no limit by default. */
  readonly socketsMax?: number;
  /** Whether clients may connect with TLS, which takes more memory. */
  readonly hasTls?: boolean;
  /** Closes an unprotected cluster (access/first-administrator.ts); null or absent: no user is
   *  created. */
  readonly adminPassword?: Uint8Array | null;
  /** The name of the administrator, as a byte string. Default: admin. */
  readonly adminUser?: string;
  /** Stops a node without `adminPassword` if its cluster is unprotected. Absent if that is allowed. */
  readonly failureWithoutUsers?: Failure | undefined;
  /** With either of those two: called once, when the node has loaded its users and continues. */
  readonly onUsersChecked?: () => void;
  readonly requestTiming: RequestTiming;
  /** What this node does with replicated commands while it doesn't lead. Default: redirect. */
  readonly follower?: FollowerMode;
  /** The master names that SENTINEL MASTERS lists. Default: mymaster. */
  readonly sentinelMasters?: readonly string[];
  /** A second port, which is only a Sentinel (caller/client-profile.ts). Default: 0, for none. */
  readonly sentinelPort?: number;
  /** The read level for clients that don't ask for one. Default: log. */
  readonly reads?: ReadLevel;
  /** The simulator's observer; null on a real node. */
  readonly probe: NodeProbe | null;
}

/** Whether a follower forwards commands with keys, too. */
export const forwardsAll = ({ follower = 'redirect' }: NodeOptions): boolean =>
  follower !== 'redirect';
