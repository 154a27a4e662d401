import { NOBODY, type NodeId } from '../../base/log/ids.ts';
import type { Leader } from '../leader.ts';
import type { TimeoutNow } from '../messages.ts';
import type { Progress } from '../progress.ts';
import { becomeFollower } from '../roles.ts';
import type { RaftState } from '../state.ts';
import { startElection } from './election.ts';

// Leadership transfer (dissertation §3.10). The leader stops accepting proposals, sends the target
// all missing entries, and asks it to start an election. Other nodes vote for it although they have
// just heard the leader.

/**
 * Starts a transfer to `to`, or to the most up-to-date follower that responds if it is null.
 * @param isUnfit whether the host knows a reason why a follower can't lead
 * @returns false if a transfer is in progress, or there is no suitable target.
 */
export function startTransfer(
  leader: Leader,
  nowMs: number,
  to: NodeId | null,
  isUnfit: (follower: NodeId) => boolean = () => false,
): boolean {
  if (leader.transfer !== null) return false;
  const target = to === null ? mostUpToDate(leader, nowMs, isUnfit) : leader.progressOf(to);
  if (target === null || !isEligible(leader.state, target)) return false;
  const deadlineMs = nowMs + leader.state.timing.electionTimeoutMinMs;
  leader.setTransfer({ to: target.peer, deadlineMs, asked: false, waitedMs: 0 });
  continueTransfer(leader);
  return true;
}

/**
 * Whether a follower can take over. It must be a voter that isn't being removed, and not a suspect. A
 * follower that needs a snapshot, or is still loading its data, would take too long.
 */
function isEligible(
  { membership }: RaftState,
  { isLoading, peer, standing, state }: Progress,
): boolean {
  const isReady = state !== 'snapshot' && !isLoading;
  return membership.voters.includes(peer) && standing !== 'suspect' && isReady;
}

function mostUpToDate(
  { followers, state }: Leader,
  nowMs: number,
  isUnfit: (follower: NodeId) => boolean,
): Progress | null {
  let best: Progress | null = null;
  for (const progress of followers) {
    const mayLead =
      isEligible(state, progress) &&
      !isUnfit(progress.peer) &&
      nowMs - progress.lastHeardMs < state.timing.electionTimeoutMinMs;
    if (mayLead && (best === null || progress.matchIndex > best.matchIndex)) best = progress;
  }
  return best;
}

/**
 * Sends TimeoutNow once the target has the whole log. With less it could not win (§5.4.1). All of it
 * must be committed, too: otherwise this node's clients would have to wait for the next leader to commit
 * their commands, and a removed leader would never learn of that.
 */
export function continueTransfer(leader: Leader): void {
  const { state, transfer } = leader;
  if (transfer === null || transfer.asked) return;
  const target = leader.progressOf(transfer.to)!;
  if (target.countedIndex < state.log.lastIndex) return;
  if (state.commitIndex < state.log.lastIndex) return;
  // The target may have restarted since the transfer began, and be loading its data again.
  if (target.isLoading) return;
  leader.setTransfer({ ...transfer, asked: true });
  const { currentTerm: term, id: from } = state;
  state.outbox.send({ kind: 'TimeoutNow', from, to: transfer.to, term });
}

/** Dissertation §3.10: the leader asks this node to start an election. step.ts has checked the term. */
export function handleTimeoutNow(state: RaftState, nowMs: number, request: TimeoutNow): void {
  // A suspect must not campaign. The leader sent this request before this node restarted with a corrupt
  // log.
  if (state.isSuspect) return;
  // A leader that yields doesn't send its log first, so this node may lack the entry that promotes it.
  if (!state.mayCampaign) return;
  // The node already campaigns, or its disk is broken and it can't lead (L10).
  if (state.role !== 'follower' || state.isStorageStalled(nowMs)) return;
  // The leader hasn't heard yet that this node is loading its data, and stays in office.
  if (state.followLoading(nowMs)) return;
  // Ignore the message if a node other than its sender leads this term.
  if (state.leaderOfTerm !== NOBODY && state.leaderOfTerm !== request.from) return;
  startElection(state, nowMs, true);
}

/**
 * Steps down without a successor, because a transfer would have to send the whole log first. With the
 * longest log this node would win again, so it campaigns only after the others have had their chance.
 * A node that has just been deposed does only the latter.
 */
export function yieldLeadership(state: RaftState, nowMs: number): void {
  becomeFollower(state, nowMs, state.currentTerm, 'its links are too slow');
  state.electionTimer.standAside(nowMs);
}
