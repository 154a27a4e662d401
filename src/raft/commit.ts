import type { Index } from '../base/log/ids.ts';
import { continueTransfer } from './election/leadership-transfer.ts';
import type { Leader } from './leader.ts';
import { finishChange } from './membership-change.ts';
import type { Progress } from './progress.ts';

// The commit rule: an entry is committed once a majority has synced it and it belongs to the leader's
// current term.

/** Called whenever more entries have become durable, on the leader or on a follower (§5.3, §5.4.2). */
export function advanceCommit(leader: Leader): void {
  const { state } = leader;
  // The leader counts its own copy of an entry only once that entry is on its disk.
  const index = leader.reached(state.durability.stableIndex, heldBy) as Index;
  if (index <= state.commitIndex) return;
  // §5.4.2, Figure 8: a later leader may still overwrite an entry of an earlier term that a majority
  // holds. Such entries are committed together with the first one of the current term.
  if (state.log.termAt(index) !== state.currentTerm) return;

  leader.commitTo(index);
  // Beyond Figure 2: a change of members or a transfer may wait for this commit.
  if (state.membership.outgoing.length > 0) finishChange(leader);
  continueTransfer(leader);
}

/** The follower's matchIndex, unless it is a suspect. */
const heldBy = ({ countedIndex }: Progress): Index => countedIndex;
