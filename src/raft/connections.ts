import { type Incarnation, indexPlus, NO_INCARNATION, type NodeId } from '../base/ids.ts';
import { loseLeader, repeatCampaign } from './election/election.ts';
import type { RaftState } from './state.ts';

// How the core reacts when a connection to a peer opens or a peer's process ends. Raft is correct without
// these events, but recovers sooner with them than after a timeout.

/** Called when the connection to a peer has opened, and the peer has reported its incarnation (how often
 *  it has been started). */
export function peerConnected(
  state: RaftState,
  nowMs: number,
  peer: NodeId,
  incarnation: Incarnation,
): void {
  const progress = state.peer(peer);
  if (progress === null) return;
  // The leader that this node follows has restarted, so it no longer leads.
  const hasRestarted =
    state.leaderIncarnation !== NO_INCARNATION && incarnation > state.leaderIncarnation;
  if (peer === state.leaderId && hasRestarted) loseLeader(state, nowMs);

  if (state.role !== 'leader') {
    // After a restart, it is unknown again whether the peer's log is corrupt.
    if (incarnation !== progress.incarnation) progress.standing = 'unheard';
    repeatCampaign(state, peer);
  } else if (incarnation === progress.incarnation) {
    // Messages in flight may have been lost with the old connection, so the entries after matchIndex are
    // sent again. If the leader is still probing for where the logs agree, it continues at nextIndex:
    // matchIndex may still be 0, although thousands of entries agree.
    const { matchIndex, nextIndex } = progress;
    const isGuess = progress.state === 'probe';
    progress.becomeProbe(isGuess ? nextIndex : indexPlus(matchIndex, 1));
  } else {
    progress.startAnew(state.log.lastIndex);
  }
  progress.incarnation = incarnation;
}

/** The peer's process has ended. If it was the leader, this node needn't wait for the election
 *  timeout. */
export function peerProcessGone(
  state: RaftState,
  nowMs: number,
  peer: NodeId,
  incarnation: Incarnation,
): void {
  if (state.role !== 'follower' || peer !== state.leaderId) return;
  // Ignore the event if the process that ended is older than the leader's current process.
  if (incarnation < state.leaderIncarnation) return;
  loseLeader(state, nowMs);
}
