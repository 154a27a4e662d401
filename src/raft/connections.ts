import { type Incarnation, indexPlus, NO_INCARNATION, type NodeId } from '../base/log/ids.ts';
import { loseLeader, repeatCampaign } from './election/election.ts';
import type { RaftState } from './state.ts';

// How the core reacts when a connection to a peer opens or a peer's process ends. Raft is correct without
// these events, but recovers sooner with them than after a timeout.

export function peerConnected(
  state: RaftState,
  nowMs: number,
  id: NodeId,
  incarnation: Incarnation,
): void {
  const peer = state.peer(id);
  if (peer === null) return;
  const follower = state.asFollower;
  if (follower?.leaderId === id && follower.leaderIncarnation !== NO_INCARNATION) {
    // The leader has restarted, so it no longer leads.
    if (incarnation > follower.leaderIncarnation) loseLeader(state, nowMs);
  }

  const progress = state.progressOf(id);
  if (progress === null) repeatCampaign(state, id);
  else if (incarnation !== peer.incarnation) progress.startAnew(state.log.lastIndex);
  else {
    // Messages in flight may have been lost with the old connection, so the entries after matchIndex are
    // sent again. If the leader is still probing for where the logs agree, it continues at nextIndex:
    // matchIndex may still be 0, although thousands of entries agree.
    const { matchIndex, nextIndex } = progress;
    const isGuess = progress.state === 'probe';
    progress.becomeProbe(isGuess ? nextIndex : indexPlus(matchIndex, 1));
  }
  peer.runsAs(incarnation);
}

export function peerProcessGone(
  state: RaftState,
  nowMs: number,
  peer: NodeId,
  incarnation: Incarnation,
): void {
  const follower = state.asFollower;
  if (follower?.leaderId !== peer) return;
  // Ignore the event if the process that ended is older than the leader's current process.
  if (incarnation >= follower.leaderIncarnation) loseLeader(state, nowMs);
}
