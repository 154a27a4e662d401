import { assert } from '../base/assert.ts';
import { type Index, indexPlus } from '../base/ids.ts';
import { continueTransfer } from './election/leadership-transfer.ts';
import { finishChange } from './membership-change.ts';
import type { Progress } from './progress.ts';
import type { RaftState } from './state.ts';

// The commit rule: an entry is committed once a majority has synced it and it belongs to the leader's
// current term.

/** Called whenever more entries have become durable, on the leader or on a follower (§5.3, §5.4.2). */
export function advanceCommit(state: RaftState): void {
  // The leader counts its own copy of an entry only once that entry is on its disk.
  const index = state.quorum.reached(state.durability.stableIndex, heldBy) as Index;
  if (index <= state.commitIndex) return;
  // §5.4.2, Figure 8: a later leader may still overwrite an entry of an earlier term that a majority
  // holds. Such entries are committed together with the first one of the current term.
  if (state.log.termAt(index) !== state.currentTerm) return;

  releaseUncommitted(state, index);
  commitTo(state, index);
  if (state.membership.outgoing.length > 0) finishChange(state);
  continueTransfer(state);
}

const heldBy = ({ countedIndex }: Progress): Index => countedIndex;

/** Subtracts newly committed entries from the leader's uncommitted bytes, which makes room for more
 *  proposals (L8). */
function releaseUncommitted(state: RaftState, commitIndex: Index): void {
  let index = Math.max(state.commitIndex + 1, state.termStart) as Index;
  // The newly committed entries are all in memory, because a leader keeps the entries of its own term
  // until they are committed.
  for (; index <= commitIndex; index = indexPlus(index, 1)) {
    state.uncommittedBytes -= state.log.entryAt(index).record.length;
  }
  assert(state.uncommittedBytes >= 0, () => `uncommitted: ${state.uncommittedBytes} bytes`);
}

/** Marks all entries up to `index` as committed. A follower learns that index from its leader or from a
 *  snapshot. */
export function commitTo(state: RaftState, index: Index): void {
  assert(
    index > state.commitIndex && index <= state.log.lastIndex,
    () => `S8, S10: commit ${state.commitIndex} -> ${index}, last ${state.log.lastIndex}`,
  );
  state.commitIndex = index;
  if (state.trace !== null) {
    state.trace({ kind: 'commit', node: state.id, term: state.currentTerm, commitIndex: index });
  }
}
