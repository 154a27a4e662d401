import type { Index, NodeId, WalSequence } from '../base/log/ids.ts';
import type { Persist } from '../base/log/persist.ts';
import type { SnapshotInfo } from '../base/log/snapshot.ts';
import type {
  AppendEntriesResponse,
  InstallSnapshotResponse,
  Message,
  PreVoteResponse,
  ReadRoundResponse,
  RequestVote,
  RequestVoteResponse,
  SuspectResponse,
} from './messages.ts';

/** Messages that promise nothing, or only what is already durable. */
export type FreeMessage = Exclude<Message, RequestVote>;

/** Messages that promise a term, a vote or entries that aren't durable yet, and so must wait for the
 *  disk. Figure 2: persistent state is "updated on stable storage before responding to RPCs". */
export type PromiseMessage =
  | RequestVote
  | RequestVoteResponse
  | AppendEntriesResponse
  | PreVoteResponse
  | SuspectResponse
  | InstallSnapshotResponse
  | ReadRoundResponse;

/** A follower needs entries that are no longer in memory. The host reads them from disk and calls
 *  `raft.entriesRead`. There is at most one such request for each follower. */
export interface ReadEntries {
  readonly follower: NodeId;
  readonly from: Index;
  readonly to: Index;
  /** Reading stops after the entry that reaches this size. At least one entry is read. */
  readonly bytesMax: number;
}

/** A follower needs a chunk of a snapshot. The host reads it and calls `raft.snapshotRead`. There
 *  is at most one such request at a time, which limits memory. */
export interface ReadSnapshot {
  readonly follower: NodeId;
  readonly snapshot: SnapshotInfo;
  readonly offset: number;
  /** The most bytes to read. The host returns only whole blocks of the file, and verifies them. */
  readonly bytesMax: number;
}

/**
 * The leader has sent a chunk of a snapshot. An empty chunk only asks how much of the snapshot has
 * arrived. The host keeps one incomplete snapshot at a time. It appends the bytes if they follow what it
 * has, and drops them otherwise. Then it calls `raft.chunkTaken`, or `raft.snapshotReceived` once the
 * snapshot is complete, verified and durable.
 */
export interface ReceivedChunk {
  readonly from: NodeId;
  readonly snapshot: SnapshotInfo;
  readonly offset: number;
  /** Whether the leader's commits wait for this node. */
  readonly isAwaited: boolean;
  /** The bytes of the chunk. The host owns them from now on. */
  readonly bytes: Uint8Array;
}

/** What the host must do after a turn of inputs. `raft.takeEffects` returns it. */
export interface Effects {
  /** Messages that the host sends at once, without waiting for the disk. */
  readonly messages: readonly FreeMessage[];
  readonly persist: Persist | null;
  /** Messages that the host sends once everything up to `promisesAfter` is durable. */
  readonly promises: readonly PromiseMessage[];
  readonly promisesAfter: WalSequence;
  /** The host applies entries up to this index. It never decreases, and includes the entries that
   *  `install` covers. */
  readonly commitIndex: Index;
  readonly reads: readonly ReadEntries[];
  readonly snapshotReads: readonly ReadSnapshot[];
  readonly chunks: readonly ReceivedChunk[];
  /** A received snapshot that the host must restore before it applies any later entry; null if there is
   *  none. `persist` replaces the log with this snapshot. */
  readonly install: SnapshotInfo | null;
}
