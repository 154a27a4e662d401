import { EntryType, unsealedRecord } from '../base/log/entry.ts';
import type { Index } from '../base/log/ids.ts';
import { type Configuration, encodeConfiguration, VOTERS_MAX } from './configuration.ts';
import { finished, whole, withVote } from './configuration-change.ts';
import { startTransfer } from './election/leadership-transfer.ts';
import type { Leader } from './leader.ts';
import type { Progress } from './progress.ts';
import type { RaftState } from './state.ts';

// How a leader changes the members (§6, dissertation chapter 4), one change at a time.

/**
 * Why a membership change is refused. `starting`: no entry of the leader's term is committed yet.
 * `changing`: the previous change is still in progress.
 */
export type ChangeRefusal = 'not-leader' | 'transferring' | 'starting' | 'changing';

/** Why the members can't change now; null: they can. */
export function changeRefusal(leader: Leader): ChangeRefusal | null {
  const { state } = leader;
  if (leader.transfer !== null) return 'transferring';
  // A new leader must first commit an entry of its own term. Until then, an earlier leader may have
  // committed a configuration without this leader knowing it.
  if (!leader.hasCommittedInTerm) return 'starting';
  const isChanging = state.membership.outgoing.length > 0;
  return isChanging || state.log.configurations.since > state.commitIndex ? 'changing' : null;
}

export function changeMembers(leader: Leader, next: Configuration): Index | ChangeRefusal {
  return changeRefusal(leader) ?? appendConfiguration(leader, next);
}

function appendConfiguration(leader: Leader, next: Configuration): Index {
  return leader.appendEntry(EntryType.Configuration, unsealedRecord(encodeConfiguration(next)));
}

/**
 * Appends the final configuration once the joint one is committed. Must be called after each commit while
 * a change is in progress. A leader that is being removed transfers its leadership first, and the next
 * leader finishes the change. Otherwise the old leader and its clients would be cut off from the cluster.
 */
export function finishChange(leader: Leader): void {
  const { state } = leader;
  const { configuration, since } = state.log.configurations;
  if (configuration === null || since > state.commitIndex) return;
  if (!state.membership.voters.includes(state.id)) return;
  if (state.membership.outgoing.length > 0) appendConfiguration(leader, finished(configuration));
}

/**
 * Called with each heartbeat. Promotes a learner that has caught up, and transfers the leadership if this
 * leader is about to be removed.
 */
export function followUpChange(leader: Leader, nowMs: number): void {
  const { state } = leader;
  const { configuration, since } = state.log.configurations;
  const { voters } = state.membership;
  if (configuration === null || since > state.commitIndex) return;
  if (!voters.includes(state.id)) startTransfer(leader, nowMs, null);
  if (changeRefusal(leader) !== null) return;
  const ready = state.membership.learners.find((id) => {
    const replaced = whole(configuration).replacements.get(id);
    const leaves = replaced !== undefined && voters.includes(replaced);
    const hasPlace = voters.length < VOTERS_MAX || leaves;
    return hasPlace && hasCaughtUp(state, nowMs, leader.progressOf(id)!);
  });
  if (ready !== undefined) appendConfiguration(leader, withVote(configuration, ready));
}

/**
 * Whether a learner is ready to become a voter. If it were promoted earlier, commits could have to wait
 * for it (dissertation §4.2.1), and so could clients if it became the leader.
 */
function hasCaughtUp(
  { commitIndex, timing }: RaftState,
  nowMs: number,
  learner: Progress,
): boolean {
  const { isCatchingUp, isLoading, lastAnswerMs, matchIndex, standing, state } = learner;
  const isThere = standing === 'sound' && nowMs - lastAnswerMs < timing.electionTimeoutMinMs;
  const isClose = state === 'replicate' && !isCatchingUp && matchIndex > 0;
  return isThere && !isLoading && isClose && matchIndex + LAG_MAX >= commitIndex;
}

/** A learner may lack this many entries when it is promoted, because some are always in flight. */
const LAG_MAX = 1000;
