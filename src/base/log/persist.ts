import type { Entry } from './entry.ts';
import { type Index, NOBODY, type NodeId, type Term, type WalSequence } from './ids.ts';
import type { SnapshotInfo } from './snapshot.ts';

/** The persistent state of Figure 2, without the log. */
export interface HardState {
  readonly currentTerm: Term;
  /** The candidate that this node has voted for in the current term; NOBODY if it hasn't voted. */
  readonly votedFor: NodeId;
  /** The log was corrupt, and may lack entries that this node has acknowledged. The node has no vote
   *  until the leader has repaired its log (docs/internals/suspect-mode.md). */
  readonly suspect: boolean;
}

/** Raises the hard state to at least this term. A vote from an earlier term is dropped. */
export const inTermAtLeast = (state: HardState, term: Term): HardState =>
  state.currentTerm >= term
    ? state
    : { currentTerm: term, votedFor: NOBODY, suspect: state.suspect };

/**
 * What must become durable, in this order: the hard state, then the reset or truncation, then the
 * entries. When it is, the host calls `raft.persisted(sequence)`, which also covers all earlier
 * sequences.
 */
export interface Persist {
  readonly sequence: WalSequence;
  readonly hardState: HardState | null;
  /** A received and verified snapshot that replaces the whole log (§7: "discard the entire log"), or
   *  null. The log then begins after it, and `truncateFrom` is INDEX_ZERO. */
  readonly reset: SnapshotInfo | null;
  /** The log is truncated from this index before the new entries are appended; INDEX_ZERO means no
   *  truncation. */
  readonly truncateFrom: Index;
  readonly entries: readonly Entry[];
  /** The known commit index, so that the next start can apply these entries at once. */
  readonly commitIndex: Index;
}
