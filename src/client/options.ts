import type { ReadLevel } from '../protocol/read-level.ts';
import type { Address } from './address.ts';
import type { PendingCall } from './calls/answer.ts';
import type { CancelSignal } from './transport.ts';

/** The settings of a low-level client. */
export interface ClientOptions {
  /** Some nodes of the cluster, as `host:port`. The client finds the others by their redirects. */
  readonly nodes: readonly (string | Address)[];
  /**
   * The timeout of a command, in ms, elections included. A pause of the process doesn't count. Default:
   * 2000.
   */
  readonly deadlineMs?: number;
  /**
   * After this time without a reply, in ms, plus the round trip, the client tries another node. It waits
   * half as long for a connection to open. A write that was sent goes to another node only with
   * `exactlyOnce`, or if it certainly wasn't applied. Default: 400.
   */
  readonly attemptMs?: number;
  /**
   * Sends writes in a session, so that they can be retried safely: a write during a failover ends with
   * its result, not with `UnknownOutcomeError`. Off by default, because it costs a busy client and its
   * cluster some speed.
   */
  readonly exactlyOnce?: boolean;
  /**
   * How reads are answered, unless a command says otherwise. Default: as the cluster is set up.
   *
   * - `log`: by the leader, through the log. Linearizable.
   * - `index`: by any node, without a log entry. Linearizable, too.
   * - `stale`: by any node, at once, from a state that may be old.
   */
  readonly reads?: ReadLevel | undefined;
  /** How many commands may be pending. Further ones fail with `UnavailableError`. Default: 65,536. */
  readonly pendingMax?: number;
  /**
   * The limit on the size of all pending commands, in bytes. Further ones fail with `UnavailableError`.
   */
  readonly pendingBytesMax?: number;
  /**
   * Lets a burst of commands take longer than the timeout. The time that a command is queued in the
   * client doesn't count while the cluster answers earlier ones.
   */
  readonly hasPatience?: boolean;
  /** Errors name the command, its key and the node in their message, not only in their fields. */
  readonly detailedErrors?: boolean;
}

/** The options of a single call. */
export interface CommandOptions {
  /**
   * The timeout in ms. After it, the command fails with `UnavailableError` if it wasn't applied, and
   * otherwise with `UnknownOutcomeError`.
   */
  readonly deadlineMs?: number;
  /**
   * Aborting it ends the command: with the signal's reason if nothing was applied, and otherwise with
   * `UnknownOutcomeError`. With a session, a blocking pop that is taking an element still returns it.
   */
  readonly signal?: CancelSignal;
  /** The consistency of this read. It has no effect on writes. */
  readonly reads?: ReadLevel | undefined;
}

/** The options of a command that the library itself sends. */
export interface OwnCommandOptions extends CommandOptions {
  /** Marks a blocking pop whose element doesn't matter. It fails in an outage that outlasts the timeout,
   *  and its signal ends it at once. */
  readonly isWakeUp?: boolean;
  /** Marks a write that keeps a lease. It bypasses all other commands, also those on its keys, and the
   *  limits on pending ones. */
  readonly hasPriority?: boolean;
  /** Marks the periodic read of a client that waits for a lock. It goes to the leader, which is the first
   *  to know of a release. */
  readonly isPoll?: boolean;
  /** Marks a command that takes or releases a lock, so that no release waits for it. */
  readonly isOfLock?: boolean;
  /** Marks a command of a wait for a lock that has no time limit, so that no missing reply ends it. */
  readonly isPersistent?: boolean;
  /** Says that the bytes of the arguments never change, so that they needn't be copied. */
  readonly ownsBytes?: boolean;
  /** Keeps the command in order with the others that have this name, as if that were their only key,
   *  and never lets it overtake one of them. With null, it keeps no order. */
  readonly orderedAs?: string | null;
  /** Called with the command's call when it has begun, and with null when it has ended. */
  readonly onPending?: (call: PendingCall | null) => void;
}
