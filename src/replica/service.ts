import type { Entry } from '../base/log/entry.ts';
import type { Index, NodeId, Term } from '../base/log/ids.ts';
import type { SnapshotInfo } from '../base/log/snapshot.ts';
import type { PeriodicPass } from '../base/periodic.ts';
import type { Reply } from '../base/replies/reply.ts';
import type { Address } from '../platform/network.ts';
import type { ReceivedMessage } from '../protocol/peer/member-report.ts';
import type { ErrorStatus } from '../protocol/status.ts';
import type { Effects } from '../raft/effects.ts';
import type { Raft } from '../raft/raft.ts';
import type { GrowthLimit } from './space/growth-limit.ts';

/** The log of a node that may vote. */
export interface ReplicaLog {
  readonly raft: Raft;
  readonly snapshots: {
    readonly isTaking: boolean;
    /** Takes a snapshot that covers this index, once it is applied. */
    want(index: Index): void;
  };
  readonly growth: GrowthLimit;
  readonly yielding: { yieldIfLinksAreSlow(transferee: NodeId | null, nowMs: number): boolean };
  readonly deadlinePause: { readonly progressAtMs: number; readonly ownWorkAtMs: number };
  /**
   * Appends a command to the log of this leader; the next turn sends it to the followers.
   * @param record unsealed (base/log/entry.ts)
   * @returns the index of the entry, or why nothing was appended. 'outdated': the record was encoded for
   *   a feature level that the cluster no longer has, because another leader has truncated its entry.
   */
  propose(record: Uint8Array, nowMs?: number): ReturnType<Raft['propose']> | 'outdated';
  now(): number;
  /** The current time for a read that has no log entry, in ms since 1970. */
  timeMs(nowMs: number): number;
  /** See `LogTime.ofLeader`. */
  leaderTimeMs(nowMs: number): number;
  /** A read waits for a key to expire, so a leader appends the entry for that without a pause. */
  hurryExpiry(): void;
}

/** A row of service/unserved/causes.ts, with its sentence for this node. */
export type Cause = Readonly<{ name: string; text: string }>;

/** @param error null, or the operating system's code for why the node can't listen at `address` */
export type Listening = (error: string | null, address: Address) => void;

/**
 * The component that serves the clients of a replica (service/client-service.ts). The replica tells it
 * what happens to the log, and gives it a part of each turn (replica.ts).
 */
export interface Service {
  /** The address that clients connect to. */
  readonly address: Address;
  /** The number of connected clients. */
  readonly clients: number;
  /** The errors that they have got. */
  readonly errors: ErrorStatus;
  /** Whether this node should become the leader, because it has the password that closes the cluster. */
  readonly needsToLead: boolean;
  /** What the node still holds for clients that have left. */
  leftovers(): readonly string[];
  /** Why this node can't take writes, or stand in for another voter; null if it can. */
  whyCantServe(duty: 'writes' | 'votes'): Cause | null;
  listen(address: Address, done: Listening): void;
  stopListening(): void;
  /** Called once, when this node may vote and has a log to append to. */
  started(): void;
  /** Closes all client connections for good. */
  close(): void;

  // The parts of a turn, in this order.

  /** Runs the commands that were deferred to the next turn. */
  beginTurn(): void;
  /** The service's rows of the periodic work. */
  timeouts(pass: PeriodicPass): void;
  /** Called after the turn has applied committed entries. */
  work(nowMs: number): void;
  /** Retries the commands that wait for space in the log. */
  wakeWaiters(): void;
  /** Sends the replies. */
  endTurn(): void;

  /** Whether a client is waiting for something that any event may bring about, so that every event must
   *  start a turn. */
  readonly wantsTurn: boolean;

  /** Called while a large command blocks this node. The leader isn't to blame for that time. */
  stalled(nowMs: number): void;
  /** Called regularly during any long work, which must not be taken for a pause of the process. */
  stillBusy(nowMs: number): void;

  // Events of the log.

  leaderMayHaveChanged(): void;
  heard(message: ReceivedMessage, nowMs: number): void;
  /** The leader of `term`, perhaps this node, has committed everything up to `index`. */
  committed(term: Term, index: Index): void;
  /** Called just before these effects go to the followers and the disk. */
  sending(effects: Effects): void;
  /** Called when more of the log has become durable on this node. */
  stored(nowMs: number): void;
  /** Called before the state machine applies the entries of this turn.
   *  @returns the last entry that this turn may apply; null for no limit */
  applying(): Index | null;
  /** Whether a client of this node may be waiting for the entry's reply. A read that no client waits for
   *  is skipped (kv/skipped-reads.ts). */
  awaits(entry: Entry): boolean;
  applied(entry: Entry, reply: Reply): void;
  /** The state was replaced by that of a snapshot. */
  installed(info: SnapshotInfo): void;

  // Shutdown.

  /** The number of requests that are not answered yet. */
  readonly unanswered: number;
  /** When the last request arrived. */
  readonly lastRequestMs: number;
  /** Refuses the requests that are not appended yet. */
  refuseWaiting(reason: string): void;
}
