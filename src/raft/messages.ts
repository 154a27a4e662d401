import type { Entry } from '../base/log/entry.ts';
import type { Incarnation, Index, NodeId, Term } from '../base/log/ids.ts';
import type { SnapshotInfo } from '../base/log/snapshot.ts';

/** The messages between nodes. */
export type Message =
  | PreVote
  | PreVoteResponse
  | RequestVote
  | RequestVoteResponse
  | AppendEntries
  | AppendEntriesResponse
  | TimeoutNow
  | SuspectResponse
  | Reinstate
  | InstallSnapshot
  | InstallSnapshotResponse
  | ReceiveProgress
  | ReadRound
  | ReadRoundResponse
  | ReadIndex
  | ReadIndexResponse;

export const isResponse = (kind: Message['kind']): boolean => kind.endsWith('Response');

/** The fields that every message starts with. Keeping their order makes access to them fast. */
interface Addressed<Kind extends string> {
  readonly kind: Kind;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** Asks whether the receiver would vote for the sender (dissertation §9.6). No state changes. */
export interface PreVote extends Addressed<'PreVote'> {
  /** The term in which the sender would campaign: its current term + 1. */
  readonly term: Term;
  readonly lastLogIndex: Index;
  readonly lastLogTerm: Term;
}

export interface PreVoteResponse extends Addressed<'PreVoteResponse'> {
  /** If granted, the term of the request. If refused, the responder's current term. */
  readonly term: Term;
  readonly voteGranted: boolean;
}

/** A candidate's request for a vote (§5.2, §5.4.1, Figure 2). */
export interface RequestVote extends Addressed<'RequestVote'> {
  readonly lastLogIndex: Index;
  readonly lastLogTerm: Term;
  /** The leader has asked for this election, so voters ignore that they have just heard it
   *  (dissertation §4.2.3). */
  readonly leadershipTransfer: boolean;
}

export interface RequestVoteResponse extends Addressed<'RequestVoteResponse'> {
  readonly voteGranted: boolean;
}

/** The leader's request to append entries (§5.3, Figure 2). Without entries, it is a heartbeat, which
 *  also checks the log at `prevLogIndex`. */
export interface AppendEntries extends Addressed<'AppendEntries'> {
  readonly prevLogIndex: Index;
  readonly prevLogTerm: Term;
  readonly leaderCommit: Index;
  readonly entries: readonly Entry[];
}

export interface AppendEntriesResponse extends Addressed<'AppendEntriesResponse'> {
  /** Identifies the sender's process. After a restart, the leader can't rely on what the earlier process
   *  has acknowledged. */
  readonly incarnation: Incarnation;
  readonly success: boolean;
  /** On success, the index up to which the sender's log is durable and equals the leader's. On refusal,
   *  the `prevLogIndex` of the request, so that the leader recognizes a late refusal. */
  readonly matchIndex: Index;
  /** On refusal, the largest index at which the two logs may still agree, and the sender's term at that
   *  index (§5.3). The leader retries from there. */
  readonly hintIndex: Index;
  readonly hintTerm: Term;
  /** Whether the sender is still loading its data (loading.ts). Always false from builds that don't
   *  report it. */
  readonly isLoading: boolean;
}

/** Asks the receiver to start an election at once (dissertation §3.10). */
export type TimeoutNow = Addressed<'TimeoutNow'>;

/**
 * How a suspect answers AppendEntries and campaigns (docs/internals/suspect-mode.md). It is a
 * message of its own kind, so it can't be mistaken for a vote or for an acknowledgement that
 * counts. The fields are those of AppendEntriesResponse, from which the leader learns what is
 * missing. In the answer to a campaign they are zero.
 */
export interface SuspectResponse extends Addressed<'SuspectResponse'> {
  /** Identifies the sender's process. Nodes become suspects only at a start, so an
   *  AppendEntriesResponse from the same process was sent later. */
  readonly incarnation: Incarnation;
  readonly success: boolean;
  readonly matchIndex: Index;
  readonly hintIndex: Index;
  readonly hintTerm: Term;
}

/** A leader that has committed an entry of its own term tells a suspect that its log is
 *  repaired. */
export interface Reinstate extends Addressed<'Reinstate'> {
  /** Identifies the receiver's process that answered. A later process may have found new
   *  corruption. */
  readonly incarnation: Incarnation;
  /**
   * The index up to which the suspect's log had to be repaired: the leader's last index when it learned
   * that the receiver is a suspect. The receiver has since acknowledged all entries up to this index.
   */
  readonly wholeIndex: Index;
}

/**
 * §7, Figure 13: a chunk of a snapshot, for a follower that needs entries the log no longer has.
 * Without bytes, it asks how much the follower has received, at the start of a transfer or after a
 * chunk may have been lost.
 */
export interface InstallSnapshot extends Addressed<'InstallSnapshot'> {
  readonly snapshot: SnapshotInfo;
  /** Where the bytes start in the file. */
  readonly offset: number;
  /** Whether commits wait for the receiver. */
  readonly isAwaited: boolean;
  /** The chunk itself, which consists of whole blocks of the snapshot file. */
  readonly bytes: Uint8Array;
}

/**
 * Tells the leader how much of a snapshot the sender has received. It makes no promise of durability. The
 * sender acknowledges the complete snapshot like entries, with an AppendEntriesResponse (or
 * SuspectResponse) for its index.
 */
export interface InstallSnapshotResponse extends Addressed<'InstallSnapshotResponse'> {
  /** Identifies the sender's process. A partly received snapshot doesn't survive a restart. */
  readonly incarnation: Incarnation;
  readonly snapshotIndex: Index;
  readonly snapshotId: number;
  /** The sender has every byte of the snapshot before this offset. */
  readonly offset: number;
  /** The end offset of the chunk that this message answers, so that a late answer is recognized. */
  readonly sentOffset: number;
}

/** What is known of an AppendEntries or InstallSnapshot whose last bytes haven't arrived yet. */
export interface PartialMessage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
  /** The message continues the log after this entry; 0 for a snapshot. */
  readonly prevLogIndex: Index;
  /** The offset in the snapshot's file up to which the chunk has arrived; null for entries. */
  readonly snapshotOffset: number | null;
}

/** Tells the leader that bytes of a `PartialMessage` keep arriving (replication/receiving.ts). It
 *  acknowledges nothing. */
export interface ReceiveProgress extends Addressed<'ReceiveProgress'> {
  readonly incarnation: Incarnation;
  readonly prevLogIndex: Index;
}

/** The leader asks whether the receiver is still in its term (reads.ts). No state changes. */
export interface ReadRound extends Addressed<'ReadRound'> {
  readonly round: number;
}

export interface ReadRoundResponse extends Addressed<'ReadRoundResponse'> {
  /** The term of the request, which is the sender's current term. */
  readonly term: Term;
  readonly round: number;
}

/** A follower asks the leader how much it must have applied to answer its reads. */
export interface ReadIndex extends Addressed<'ReadIndex'> {
  /**
   * Identifies the sender's process. After a restart, the sender numbers its rounds from the start again.
   */
  readonly incarnation: Incarnation;
  readonly round: number;
}

export interface ReadIndexResponse extends Addressed<'ReadIndexResponse'> {
  /** The incarnation and the round are copied from the request. */
  readonly incarnation: Incarnation;
  readonly round: number;
  readonly index: Index;
}
