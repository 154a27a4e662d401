import { NOBODY, type NodeId, type Term } from '../../base/log/ids.ts';
import { raiseFeatureLevel } from '../feature-level.ts';
import type { PreVote, PreVoteResponse, RequestVote, RequestVoteResponse } from '../messages.ts';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from '../roles.ts';
import type { RaftState } from '../state.ts';
import { answerAsSuspect } from '../suspects/suspect.ts';

// Leader election (§5.2, §5.4.1). The rules of Figure 2 come first: the voter's, then the candidate's.
// election-timer.ts decides when they apply.

/** Handles the RequestVote RPC (Figure 2). step.ts has checked the term, and that the campaign isn't one
 *  to ignore. */
export function handleRequestVote(state: RaftState, nowMs: number, request: RequestVote): void {
  if (state.isSuspect) {
    answerAsSuspect(state, request.from);
    return;
  }
  const granted =
    // §5.2: one vote in each term, first come, first served. The same candidate may ask again.
    (state.votedFor === NOBODY || state.votedFor === request.from) &&
    // §5.4.1: the new leader must have all committed entries.
    state.log.isUpToDate(request.lastLogIndex, request.lastLogTerm) &&
    !state.isStorageStalled(nowMs);

  if (granted) {
    if (state.votedFor === NOBODY) state.vote(nowMs, request.from);
    becomeFollower(state, nowMs, state.currentTerm, 'voted for another');
    // Figure 2: a follower that grants its vote restarts its election timer.
    state.electionTimer.reset(nowMs);
  }
  answerRequestVote(state, request.from, granted);
}

function answerRequestVote(state: RaftState, to: NodeId, voteGranted: boolean): void {
  const { currentTerm: term, id: from } = state;
  const response = { kind: 'RequestVoteResponse', from, to, term, voteGranted } as const;
  // §5.2, D1: a granted vote must be on disk before it is sent, and so must the term in any answer.
  const durable = voteGranted
    ? state.durability.isVoteDurable(state.hardState)
    : state.durability.isTermDurable(state.currentTerm);
  if (durable) state.outbox.send(response);
  else state.outbox.promise(response);
}

/** §5.1: a campaign in an earlier term is refused. */
export function refuseEarlierTerm(state: RaftState, to: NodeId): void {
  if (state.isSuspect) answerAsSuspect(state, to);
  else answerRequestVote(state, to, false);
}

/** §5.2: the election timer has run out without a leader being heard or elected. A pre-vote that
 *  succeeds leads to `startElection`. */
export function electionTimeout(state: RaftState, nowMs: number): void {
  const timer = state.electionTimer;
  // Only voters may campaign. A suspect may lack committed entries, and a node whose disk stalls can't
  // make its vote durable (L10).
  const isUnable = !state.mayCampaign || state.isSuspect || state.isStorageStalled(nowMs);
  state.asFollower?.forgetLeader();
  // A campaign is postponed while a slow disk saves a vote, or this node still applies its log.
  if (isUnable) timer.reset(nowMs);
  else if (!timer.postponesCampaign(nowMs)) startPreVote(state, nowMs);
}

/**
 * §5.2: "To begin an election, a follower increments its current term and transitions to candidate
 * state."
 * @param leadershipTransfer the leader has asked for this election (dissertation §3.10).
 */
export function startElection(state: RaftState, nowMs: number, leadershipTransfer: boolean): void {
  becomeCandidate(state, nowMs, leadershipTransfer ? 'leadership transfer' : 'won the pre-vote');
  for (const { id } of state.peers) promiseRequestVote(state, id, leadershipTransfer);
}

function promiseRequestVote(state: RaftState, to: NodeId, leadershipTransfer: boolean): void {
  const { currentTerm: term, id: from, outbox } = state;
  const { lastIndex: lastLogIndex, lastTerm: lastLogTerm } = state.log;
  const kind = 'RequestVote';
  outbox.promise({ kind, from, to, term, lastLogIndex, lastLogTerm, leadershipTransfer });
}

export function handleRequestVoteResponse(
  state: RaftState,
  nowMs: number,
  response: RequestVoteResponse,
): void {
  // step.ts has dropped answers to an earlier candidacy, which have an earlier term.
  const role = state.roleState;
  const canWin =
    role.kind === 'candidate' || (role.kind === 'precandidate' && role.votes.has(state.id));
  if (canWin && response.voteGranted) countVote(state, nowMs, role.votes, response.from);
}

/** A candidate's own vote counts once it is durable, like any other. */
export function countOwnVote(state: RaftState, nowMs: number): void {
  const role = state.roleState;
  if (role.kind !== 'candidate' || !state.durability.isVoteDurable(state.hardState)) return;
  countVote(state, nowMs, role.votes, state.id);
}

/** §5.2: the votes of a majority make a candidate the leader. */
function countVote(state: RaftState, nowMs: number, votes: Set<NodeId>, voter: NodeId): void {
  votes.add(voter);
  if (!state.quorum.isMajority(votes)) return;
  const leader = becomeLeader(state, nowMs);
  leader.startTerm();
  raiseFeatureLevel(leader);
}

// The pre-vote, which comes before `startElection`.

/** Dissertation §9.6: a higher term would depose a healthy leader, so the node first asks whether it
 *  could win an election. A pre-vote changes no state, so it needs no disk and can be repeated. */
function startPreVote(state: RaftState, nowMs: number): void {
  const reason = state.electionTimer.isLeaderGone ? 'leader process gone' : 'election timeout';
  const { preVotes } = becomePreCandidate(state, nowMs, reason);
  preVotes.add(state.id);
  for (const { id } of state.peers) sendPreVote(state, id);
  if (state.quorum.isMajority(preVotes)) startElection(state, nowMs, false);
}

function sendPreVote(state: RaftState, to: NodeId): void {
  const { lastIndex: lastLogIndex, lastTerm: lastLogTerm } = state.log;
  const term = (state.currentTerm + 1) as Term;
  state.outbox.send({ kind: 'PreVote', from: state.id, to, term, lastLogIndex, lastLogTerm });
}

export function handlePreVote(state: RaftState, nowMs: number, request: PreVote): void {
  if (state.isSuspect) {
    answerAsSuspect(state, request.from);
    return;
  }
  const response = (term: Term, voteGranted: boolean) =>
    ({ kind: 'PreVoteResponse', from: state.id, to: request.from, term, voteGranted }) as const;
  if (state.electionTimer.awaitsElection(nowMs)) {
    // This node is waiting for a slow election, so it refuses the pre-vote. The refusal names the term
    // that is already on disk, so it can be sent at once. Without an answer, the sender would tell its
    // clients that this node can't be reached.
    state.outbox.send(response(state.durability.durable.currentTerm, false));
    return;
  }
  // Dissertation §9.6: grant the pre-vote only if there was no heartbeat "for at least a baseline
  // election timeout".
  const hasRecentLeader = state.hasRecentLeader(nowMs);
  if (hasRecentLeader) state.asFollower?.keepPreVote(request, nowMs);
  const granted =
    // If the sender's term is behind, the refusal tells it the current one.
    request.term > state.currentTerm &&
    // §5.4.1: with a less up-to-date log, the sender could not win the election either.
    state.log.isUpToDate(request.lastLogIndex, request.lastLogTerm) &&
    !hasRecentLeader &&
    !state.isStorageStalled(nowMs) &&
    !goesFirst(state, nowMs, request);

  if (granted) state.electionTimer.preVoteGranted(nowMs);
  // A grant needn't wait for the disk: it only repeats the proposed term, which no node has entered.
  if (granted) state.outbox.send(response(request.term, true));
  else state.respond(response(state.currentTerm, false));
}

export function handlePreVoteResponse(
  state: RaftState,
  nowMs: number,
  response: PreVoteResponse,
): void {
  const role = state.roleState;
  if (role.kind !== 'precandidate') return;
  role.answers.add(response.from);
  // A grant for another term answers an earlier request.
  if (!response.voteGranted || response.term !== state.currentTerm + 1) return;
  role.preVotes.add(response.from);
  if (state.quorum.isMajority(role.preVotes)) startElection(state, nowMs, false);
}

/** §6, dissertation §4.2.3: a node that has just heard the leader disregards a campaign, unless the
 *  leader has asked for it. */
export function ignoresCampaign(state: RaftState, nowMs: number, request: RequestVote): boolean {
  return !request.leadershipTransfer && state.hasRecentLeader(nowMs);
}

// Shorter failovers. These decide when a node wins, not whether it may.

/** The leader's process has ended. The node no longer refuses its vote to others (§6), and starts its
 *  campaign before the election timeout. */
export function loseLeader(state: RaftState, nowMs: number): void {
  const follower = state.asFollower!;
  state.electionTimer.leaderGone(nowMs, follower.leaderId);
  follower.forgetLeader();
  // Granting a pre-vote that was just refused saves its sender a heartbeat interval of waiting.
  const request = follower.takePreVote(nowMs - state.timing.heartbeatMs);
  if (request !== null) handlePreVote(state, nowMs, request);
}

/**
 * Whether this node campaigns before its rival. Two nodes that grant each other pre-votes would split the
 * vote. So the one with the better log goes first, or the one with the higher id if the logs are equal.
 * That priority lasts only briefly, because the preferred node may be unable to win. With a distant
 * rival, it lasts until the rival's answer arrives.
 */
function goesFirst(state: RaftState, nowMs: number, rival: PreVote): boolean {
  // The caller has checked that the rival's log is at least as up-to-date as ours.
  const sameLog =
    rival.lastLogTerm === state.log.lastTerm && rival.lastLogIndex === state.log.lastIndex;
  if (!sameLog || state.loading.isActive) return false;
  const role = state.roleState;
  if (role.kind !== 'precandidate' || rival.term !== state.currentTerm + 1) return false;
  const { electionTimeoutMaxMs, processGoneDelayMaxMs } = state.timing;
  const awaitsRival = state.peer(rival.from) !== null && !role.answers.has(rival.from);
  const momentMs = awaitsRival ? electionTimeoutMaxMs : processGoneDelayMaxMs;
  return nowMs < role.sinceMs + momentMs && state.id > rival.from;
}

/** Resends this node's request for a vote or pre-vote when a connection reopens, because the request may
 *  have been lost with the old connection. */
export function repeatCampaign(state: RaftState, peer: NodeId): void {
  const role = state.roleState;
  if (role.kind === 'precandidate' && !role.preVotes.has(peer)) sendPreVote(state, peer);
  if (role.kind === 'candidate' && !role.votes.has(peer)) promiseRequestVote(state, peer, false);
}
