import { NOBODY, type NodeId, type Term, term } from '../../base/ids.ts';
import { VOTERS_MAX } from '../configuration.ts';
import { startTerm } from '../leader.ts';
import type { PreVote, PreVoteResponse, RequestVote, RequestVoteResponse } from '../messages.ts';
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from '../roles.ts';
import type { RaftState } from '../state.ts';
import { answerAsSuspect } from '../suspects/suspect.ts';

// Leader election (§5.2, §5.4.1), with a pre-vote before it (dissertation §9.6). patience.ts adapts it
// to slow disks and distant members.

/** §5.2: the election timer has run out without a leader being heard or elected. */
export function electionTimeout(state: RaftState, nowMs: number): void {
  // A suspect may lack committed entries, and a node whose disk stalls can't make its vote durable (L10).
  // Like a learner, such a node doesn't campaign. It only forgets its leader.
  if (!state.mayCampaign || state.isSuspect || state.isStorageStalled(nowMs)) {
    state.leaderId = NOBODY;
    state.armElectionTimer(nowMs);
    return;
  }
  if (state.patience.awaitsElection(nowMs)) {
    state.armElectionTimer(nowMs);
    return;
  }
  if (letsOthersGoFirst(state, nowMs)) return;
  startPreVote(state, nowMs, state.leaderProcessGone ? 'leader process gone' : 'election timeout');
}

/**
 * A node whose data isn't loaded could not serve clients, so the others get one more election
 * timeout. After that it campaigns like them: perhaps only its log has everything that is committed
 * (§5.4.1).
 */
function letsOthersGoFirst(state: RaftState, nowMs: number): boolean {
  const { electionTimeoutMaxMs, electionTimeoutMinMs } = state.timing;
  const untilMs = state.loyalUntilMs + electionTimeoutMaxMs;
  if (nowMs >= untilMs || state.isOnlyVoter || !state.followLoading(nowMs)) return false;
  state.leaderId = NOBODY;
  state.electionDeadlineMs =
    untilMs + state.random.below(electionTimeoutMaxMs - electionTimeoutMinMs);
  return true;
}

/** The leader's process has ended. The node no longer refuses its vote to others (§6), and starts its
 *  campaign before the election timeout. */
export function loseLeader(state: RaftState, nowMs: number): void {
  const lost = state.leaderId;
  state.leaderId = NOBODY;
  state.leaderProcessGone = true;
  const dueMs = nowMs + campaignDelayMs(state, lost);
  if (dueMs < state.electionDeadlineMs) state.electionDeadlineMs = dueMs;
  answerEarlyPreVote(state, nowMs);
}

/**
 * All followers notice this at about the same moment. They campaign one after the other, the
 * highest id first as in `goesFirst`, so most of them hear of a campaign before they start their
 * own.
 */
function campaignDelayMs(state: RaftState, lost: NodeId): number {
  let before = 0;
  for (const { peer } of state.peers) if (peer > state.id && peer !== lost) before++;
  return Math.floor((before * state.timing.processGoneDelayMaxMs) / (VOTERS_MAX - 2));
}

/** A node that noticed the loss earlier has asked for a pre-vote, and was refused because this node
 *  still followed the leader. Granting it now saves that node a heartbeat interval. */
function answerEarlyPreVote(state: RaftState, nowMs: number): void {
  const early = state.earlyPreVote;
  state.earlyPreVote = null;
  if (early === null || nowMs > early.atMs + state.timing.heartbeatMs) return;
  handlePreVote(state, nowMs, early.request);
}

/** §9.6: a higher term would depose a healthy leader, so the node first asks whether it could win
 *  an election. A pre-vote changes no state, so it needs no disk and can be repeated. */
function startPreVote(state: RaftState, nowMs: number, reason: string): void {
  becomePreCandidate(state, nowMs, reason);
  if (state.leaderProcessGone) {
    // Peers that haven't noticed the loss yet will refuse, so retry soon.
    const { heartbeatMs, processGoneDelayMaxMs } = state.timing;
    state.electionDeadlineMs = nowMs + heartbeatMs + state.random.below(processGoneDelayMaxMs + 1);
  }
  state.preVotes.add(state.id);
  for (const progress of state.peers) sendPreVote(state, progress.peer);
  if (state.quorum.hasAll(state.preVotes)) startElection(state, nowMs, false);
}

/**
 * §5.2: "To begin an election, a follower increments its current term and transitions to candidate
 * state."
 * @param leadershipTransfer the leader has asked for this election (§3.10).
 */
export function startElection(state: RaftState, nowMs: number, leadershipTransfer: boolean): void {
  becomeCandidate(state, nowMs, leadershipTransfer ? 'leadership transfer' : 'won the pre-vote');
  for (const progress of state.peers) promiseRequestVote(state, progress.peer, leadershipTransfer);
}

/** The connection to a peer is open again. The request may have been lost with the old one. */
export function repeatCampaign(state: RaftState, peer: NodeId): void {
  if (state.role === 'precandidate' && !state.preVotes.has(peer)) sendPreVote(state, peer);
  if (state.role === 'candidate' && !state.votes.has(peer)) promiseRequestVote(state, peer, false);
}

export function handlePreVote(state: RaftState, nowMs: number, request: PreVote): void {
  if (state.isSuspect) {
    answerAsSuspect(state, request.from);
    return;
  }
  if (state.patience.awaitsElection(nowMs)) {
    // The refusal names the durable term, so it needn't wait for the slow disk. Without an answer, the
    // sender would tell its clients that this node can't be reached.
    state.outbox.send(preVoteResponse(state, request, state.durability.durable.currentTerm, false));
    return;
  }
  // §9.6: grant only if there was no heartbeat "for at least a baseline election timeout".
  const isLoyal = state.isLoyal(nowMs);
  if (isLoyal && state.role !== 'leader') state.earlyPreVote = { request, atMs: nowMs };
  const granted =
    // If the sender's term is behind, the refusal tells it the current one.
    request.term > state.currentTerm &&
    // §5.4.1: with a less up-to-date log, the sender could not win the election either.
    state.log.isUpToDate(request.lastLogIndex, request.lastLogTerm) &&
    !isLoyal &&
    !state.isStorageStalled(nowMs) &&
    !goesFirst(state, nowMs, request);

  if (granted) {
    // Let the other node be elected first, or the vote would be split. The delay is short, so a
    // node that never wins can't hold up the others.
    const untilMs = nowMs + state.timing.processGoneDelayMaxMs;
    if (state.electionDeadlineMs < untilMs) state.electionDeadlineMs = untilMs;
  }
  const named = granted ? request.term : state.currentTerm;
  const response = preVoteResponse(state, request, named, granted);
  // A refusal names our term, which must be durable first (S3). A grant needn't wait: it only repeats the
  // proposed term, which no node has entered.
  if (granted || state.durability.isTermDurable(state.currentTerm)) state.outbox.send(response);
  else state.outbox.promise(response);
}

function preVoteResponse(
  state: RaftState,
  request: PreVote,
  named: Term,
  voteGranted: boolean,
): PreVoteResponse {
  return { kind: 'PreVoteResponse', from: state.id, to: request.from, term: named, voteGranted };
}

/**
 * Whether this node campaigns before its rival. Two nodes that grant each other pre-votes would split the
 * vote. So the one with the better log goes first, or the one with the higher id if the logs are equal.
 * This applies only briefly, because that node may be unable to win. With a distant rival, it applies
 * until the rival's answer arrives.
 */
function goesFirst(state: RaftState, nowMs: number, rival: PreVote): boolean {
  // The caller has checked that the rival's log is at least as up-to-date as ours.
  const sameLog =
    rival.lastLogTerm === state.log.lastTerm && rival.lastLogIndex === state.log.lastIndex;
  if (!sameLog || state.loading.isActive) return false;
  if (state.patience.goesBefore(nowMs, rival.from)) return true;
  if (state.role !== 'precandidate' || rival.term !== state.currentTerm + 1) return false;
  const { electionTimeoutMaxMs, processGoneDelayMaxMs } = state.timing;
  const awaitsRival = state.peer(rival.from) !== null && !state.preVoteAnswers.has(rival.from);
  const momentMs = awaitsRival ? electionTimeoutMaxMs : processGoneDelayMaxMs;
  return nowMs < state.preVoteSinceMs + momentMs && state.id > rival.from;
}

export function handlePreVoteResponse(
  state: RaftState,
  nowMs: number,
  response: PreVoteResponse,
): void {
  state.preVoteAnswers.add(response.from);
  // If the refusal named a later term, step.ts has adopted it.
  if (!response.voteGranted) return;
  // A late answer: the node is no longer a pre-candidate, or asked in another term.
  if (state.role !== 'precandidate' || response.term !== state.currentTerm + 1) return;

  state.preVotes.add(response.from);
  if (state.quorum.hasAll(state.preVotes)) startElection(state, nowMs, false);
}

/** Figure 2, RequestVote RPC. step.ts has checked the term and called `ignoresCampaign`. */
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
    if (state.votedFor === NOBODY) castVote(state, nowMs, request.from);
    becomeFollower(state, nowMs, state.currentTerm, 'voted for another');
    // Figure 2: a follower that grants its vote restarts its election timer.
    state.armElectionTimer(nowMs);
  }
  answerRequestVote(state, request.from, granted);
}

/** §6, dissertation §4.2.3: a node that has just heard the leader disregards a campaign, unless the
 *  leader has asked for it. */
export function ignoresCampaign(state: RaftState, nowMs: number, request: RequestVote): boolean {
  return !request.leadershipTransfer && state.isLoyal(nowMs);
}

export function handleRequestVoteResponse(
  state: RaftState,
  nowMs: number,
  response: RequestVoteResponse,
): void {
  // step.ts has dropped answers to an earlier candidacy, which have an earlier term.
  if (!isStanding(state) || !response.voteGranted) return;
  state.votes.add(response.from);
  becomeLeaderIfWon(state, nowMs);
}

/** Whether this node can still win its term. After its timeout, a candidate asks for pre-votes, which
 *  change neither its term nor its log. So a vote that arrives then counts like an earlier one. */
function isStanding({ id, role, votes }: RaftState): boolean {
  return role === 'candidate' || (role === 'precandidate' && votes.has(id));
}

/** A candidate's own vote counts once it is durable, like any other. */
export function countOwnVote(state: RaftState, nowMs: number): void {
  if (state.role !== 'candidate' || !state.durability.isVoteDurable(state.hardState)) return;
  state.votes.add(state.id);
  becomeLeaderIfWon(state, nowMs);
}

function becomeLeaderIfWon(state: RaftState, nowMs: number): void {
  if (!state.quorum.hasAll(state.votes)) return;
  becomeLeader(state, nowMs);
  startTerm(state);
}

/** §5.1: a campaign in an earlier term is refused. */
export function refuseEarlierTerm(state: RaftState, to: NodeId): void {
  if (state.isSuspect) answerAsSuspect(state, to);
  else answerRequestVote(state, to, false);
}

function answerRequestVote(state: RaftState, to: NodeId, voteGranted: boolean): void {
  const response: RequestVoteResponse = {
    kind: 'RequestVoteResponse',
    from: state.id,
    to,
    term: state.currentTerm,
    voteGranted,
    clockMs: 0,
  };
  // §5.2, D1: a grant promises the vote, and every answer promises the term. Both must be durable.
  const durable = voteGranted
    ? state.durability.isVoteDurable(state.hardState)
    : state.durability.isTermDurable(state.currentTerm);
  if (durable) state.outbox.send(response);
  else state.outbox.promise(response);
}

function castVote(state: RaftState, nowMs: number, candidate: NodeId): void {
  state.hardState = { ...state.hardState, votedFor: candidate };
  state.patience.voted(nowMs);
  state.trace?.({ kind: 'vote', node: state.id, term: state.currentTerm, candidate });
}

function sendPreVote(state: RaftState, to: NodeId): void {
  const nextTerm: Term = term(state.currentTerm + 1);
  state.outbox.send({
    kind: 'PreVote',
    from: state.id,
    to,
    term: nextTerm,
    lastLogIndex: state.log.lastIndex,
    lastLogTerm: state.log.lastTerm,
  });
}

function promiseRequestVote(state: RaftState, to: NodeId, leadershipTransfer: boolean): void {
  state.outbox.promise({
    kind: 'RequestVote',
    from: state.id,
    to,
    term: state.currentTerm,
    lastLogIndex: state.log.lastIndex,
    lastLogTerm: state.log.lastTerm,
    leadershipTransfer,
  });
}
