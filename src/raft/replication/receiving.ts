import type { NodeId } from '../../base/log/ids.ts';
import type { Leader } from '../leader.ts';
import type { PartialMessage, ReceiveProgress } from '../messages.ts';
import { becomeFollower } from '../roles.ts';
import type { RaftState } from '../state.ts';
import { followLeader, stillFollowing } from './append-entries.ts';

// On a slow link, one message can take longer than an election timeout, and heartbeats queue after it.
// So timers measure silence, not the time between whole messages (L16, docs/internals/networks.md).
// Bytes from the leader postpone a follower's election, and the follower's reports of them postpone the
// leader's step-down. Neither commits an entry, confirms a read or makes a state count as fresh.

/** More bytes of an AppendEntries or InstallSnapshot have arrived, but not the last ones. */
export function handlePartialMessage(
  state: RaftState,
  nowMs: number,
  { from: leader, term, prevLogIndex, snapshotOffset }: PartialMessage,
): void {
  const { id: from, incarnation, outbox, receiving } = state;
  if (term < state.currentTerm) return;
  if (term > state.currentTerm) becomeFollower(state, nowMs, term, `saw term ${term}`);
  // The network may still deliver megabytes that a dead process has written.
  if (state.electionTimer.isLeaderGone) return;
  followLeader(state, nowMs, leader);

  // A snapshot that starts over, as on a full disk, may never end. Its bytes only show that both sides
  // are alive.
  const isProgress = snapshotOffset === null || receiving.advanceSnapshotMark(snapshotOffset);
  if (!state.durability.isTermDurable(term)) return;
  if (!receiving.takeReport(nowMs, state.timing.heartbeatMs)) return;
  if (isProgress) {
    outbox.send({ kind: 'ReceiveProgress', from, to: leader, term, incarnation, prevLogIndex });
  } else {
    for (const message of stillFollowing(state)) outbox.send(message);
  }
}

/**
 * A blocked leader can't continue a long message, so its heartbeats are stuck, and it says by another way
 * that it lives. That sign names no term, so it only postpones an election, and makes no node follow.
 */
export function handleBusyLeader(state: RaftState, nowMs: number, peer: NodeId): void {
  if (state.asFollower?.leaderId !== peer) return;
  state.electionTimer.leaderHeard(nowMs);
  if (state.receiving.isReporting(nowMs)) return;
  // Without an answer, the leader would find its followers silent when it reads again.
  for (const message of stillFollowing(state)) state.outbox.send(message);
}

/** Handles a follower's report. step.ts has checked the term. */
export function handleReceiveProgress(
  leader: Leader,
  nowMs: number,
  report: ReceiveProgress,
): void {
  const progress = leader.senderOf(report);
  if (progress !== null) leader.lateCommits.reported(leader, nowMs, progress, report.prevLogIndex);
}
