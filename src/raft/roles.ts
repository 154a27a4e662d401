import { assert } from '../base/assert.ts';
import {
  type Incarnation,
  NO_INCARNATION,
  NOBODY,
  type NodeId,
  type Term,
  term,
} from '../base/log/ids.ts';
import { Leader } from './leader.ts';
import type { PreVote } from './messages.ts';
import type { RaftState } from './state.ts';
import type { Role } from './trace.ts';

/** What a node knows only in its present role. Each transition makes a new one, and drops the old. */
export type RoleState = Follower | PreCandidate | Candidate | Leader;

export class Follower {
  readonly kind = 'follower';
  /** NOBODY while no leader is known. */
  leaderId: NodeId = NOBODY;
  /** The leader's process when it was last heard. */
  leaderIncarnation: Incarnation = NO_INCARNATION;
  /** The last pre-vote that was refused because this node had a recent leader. Its sender may have
   *  noticed earlier that the leader's process has ended. */
  earlyPreVote: { readonly request: PreVote; readonly atMs: number } | null = null;

  follow(leader: NodeId, incarnation: Incarnation): void {
    this.leaderId = leader;
    this.leaderIncarnation = incarnation;
  }

  forgetLeader(): void {
    this.follow(NOBODY, NO_INCARNATION);
  }

  keepPreVote(request: PreVote, atMs: number): void {
    this.earlyPreVote = { request, atMs };
  }

  /** The early pre-vote, unless it arrived before `sinceMs`. */
  takePreVote(sinceMs: number): PreVote | null {
    const early = this.earlyPreVote;
    this.earlyPreVote = null;
    return early !== null && early.atMs >= sinceMs ? early.request : null;
  }
}

/** Asks whether it could win an election, before it starts one (dissertation §9.6). */
export class PreCandidate {
  readonly kind = 'precandidate';
  readonly sinceMs: number;
  /** The nodes that have granted the pre-vote, and those that have answered at all. */
  readonly preVotes = new Set<NodeId>();
  readonly answers = new Set<NodeId>();
  /** The votes that it got as a candidate of this term. Asking for pre-votes changes neither its term
   *  nor its log, so late votes can still elect it. */
  readonly votes: Set<NodeId>;

  constructor(sinceMs: number, before: RoleState) {
    this.sinceMs = sinceMs;
    this.votes = 'votes' in before ? before.votes : new Set();
  }
}

export class Candidate {
  readonly kind = 'candidate';
  /** The nodes that have voted for this one. Its own vote counts once it is durable. */
  readonly votes = new Set<NodeId>();
}

/** The transitions of Figure 4, with the pre-vote before the election. A follower becomes a candidate
 *  directly only if its leader asks it to (dissertation §3.10). */
export const legalEdges: Record<Role, Record<Role, boolean>> = {
  follower: { follower: true, precandidate: true, candidate: true, leader: false },
  precandidate: { follower: true, precandidate: true, candidate: true, leader: true },
  candidate: { follower: true, precandidate: true, candidate: false, leader: true },
  leader: { follower: true, precandidate: false, candidate: false, leader: false },
};

/** Steps down, or adopts a later term. A node that follows in this term already stays as it is. */
export function becomeFollower(
  state: RaftState,
  nowMs: number,
  newTerm: Term,
  reason: string,
): Follower {
  if (newTerm > state.currentTerm) state.enterTerm(newTerm);
  const role = state.roleState;
  if (role.kind === 'follower') return role;
  if (role.kind === 'leader') {
    for (const peer of state.peers) peer.noteSuspect(state.isPeerSuspect(peer.id));
  }
  // A leader had no election timer running, and a candidate's was for its own election.
  state.electionTimer.reset(nowMs);
  return state.enterRole(new Follower(), reason);
}

/** Neither the term nor the vote changes. */
export function becomePreCandidate(state: RaftState, nowMs: number, reason: string): PreCandidate {
  state.electionTimer.preVoteBegan(nowMs);
  return state.enterRole(new PreCandidate(nowMs, state.roleState), reason);
}

/** §5.2: a new candidate increments currentTerm, votes for itself, and resets the election timer. */
export function becomeCandidate(state: RaftState, nowMs: number, reason: string): void {
  state.enterTerm(term(state.currentTerm + 1));
  state.enterRole(new Candidate(), reason);
  state.vote(nowMs, state.id);
  state.electionTimer.reset(nowMs);
}

/** §5.2: the candidate has received votes from a majority. */
export function becomeLeader(state: RaftState, nowMs: number): Leader {
  // S3: AppendEntries carry this term and don't wait for the disk.
  assert(
    state.durability.isVoteDurable(state.hardState) && state.votedFor === state.id,
    () => `node ${state.id} won term ${state.currentTerm} before its own vote was durable`,
  );
  state.recognizeLeader(state.id);
  return state.enterRole(new Leader(state, nowMs), 'won the election');
}
