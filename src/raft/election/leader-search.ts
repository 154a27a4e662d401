import { NOBODY, type NodeId } from '../../base/log/ids.ts';
import { isResponse, type Message } from '../messages.ts';
import type { RoleState } from '../roles.ts';
import type { RaftState } from '../state.ts';

/** After its start, a node waits this long (in ms) for the other members, which rarely start at the
 *  same moment. */
const START_MS = 10_000;

/** Tells whether a leader may be elected soon, so that the host knows whether clients should wait.
 *  The core's own decisions don't depend on it. */
export class LeaderSearch {
  private readonly state: RaftState;
  /** The time since which no leader is known; Infinity while one is. */
  private leaderlessSinceMs: number;
  /**
   * When this node sent a request for votes or pre-votes that no majority has answered; Infinity if there
   * is none.
   */
  private unansweredSinceMs = Number.POSITIVE_INFINITY;
  /** The peers that have answered the latest request. */
  private readonly answered = new Set<NodeId>();
  /** Clients keep waiting for a leader at least until this time. */
  private waitUntilMs: number;
  private wasLeader = false;
  private stoppedLeadingMs = Number.POSITIVE_INFINITY;
  private foundMs = Number.NEGATIVE_INFINITY;

  constructor(state: RaftState, nowMs: number) {
    this.state = state;
    this.waitUntilMs = nowMs + START_MS;
    this.leaderlessSinceMs = this.waitUntilMs;
  }

  /** When this node last stopped leading; Infinity while it leads, and if it never has. */
  get deposedAtMs(): number {
    return this.stoppedLeadingMs;
  }

  /** When a leader last became known after there had been none. */
  get leaderFoundAtMs(): number {
    return this.foundMs;
  }

  /**
   * Until this time, it is worth waiting for a leader; Infinity while one is known. The wait is short if
   * no majority answers. If one does, it is long enough to retry after a split vote.
   */
  get hopefulUntilMs(): number {
    const { electionTimeoutMinMs, electionTimeoutMaxMs } = this.state.timing;
    const answerMs = (2 / 3) * electionTimeoutMinMs;
    const noneElectedMs = this.leaderlessSinceMs + electionTimeoutMaxMs;
    return Math.min(noneElectedMs, this.unansweredSinceMs) + answerMs;
  }

  /** How many voters this node can reach, including itself, if they are too few to elect a leader.
   *  Null if they are enough, or if that isn't known. */
  get reachableVoters(): number | null {
    return this.unansweredSinceMs === Number.POSITIVE_INFINITY ? null : this.answered.size + 1;
  }

  /** Must be called before the core handles the message. Only an answer proves that messages arrive in
   *  both directions. */
  hear({ kind, from }: Message): void {
    if (this.unansweredSinceMs === Number.POSITIVE_INFINITY) return;
    if (isResponse(kind) || kind === 'ReceiveProgress') this.takeAnswer(from);
  }

  /** Must be called after each input of the core, which may have changed the role or the leader. */
  update(nowMs: number): void {
    const { state } = this;
    const isLeader = state.role === 'leader';
    if (isLeader !== this.wasLeader) {
      this.wasLeader = isLeader;
      this.stoppedLeadingMs = isLeader ? Number.POSITIVE_INFINITY : nowMs;
    }
    if (state.leaderId !== NOBODY) {
      if (this.leaderlessSinceMs !== Number.POSITIVE_INFINITY) this.foundMs = nowMs;
      this.leaderlessSinceMs = Number.POSITIVE_INFINITY;
      this.unansweredSinceMs = Number.POSITIVE_INFINITY;
      this.waitUntilMs = Number.NEGATIVE_INFINITY;
      return;
    }
    if (this.leaderlessSinceMs === Number.POSITIVE_INFINITY) this.leaderlessSinceMs = nowMs;
  }

  /** Like `update`, after a tick. If it has changed the role, the node has campaigned or stepped down. */
  ticked(nowMs: number, before: RoleState): void {
    this.update(nowMs);
    if (this.state.roleState === before) return;
    if (before.kind !== 'leader') {
      this.ask(nowMs);
      return;
    }
    // In most cases too few followers have answered for a minimum election timeout, so it isn't worth
    // waiting for a new leader.
    const sinceMs = nowMs - this.state.timing.electionTimeoutMinMs;
    this.ask(sinceMs);
    for (const { peer, lastHeardMs } of before.followers) {
      if (lastHeardMs >= sinceMs) this.takeAnswer(peer);
    }
  }

  private takeAnswer(from: NodeId): void {
    this.answered.add(from);
    if (!this.state.quorum.isMajority(new Set([...this.answered, this.state.id]))) return;
    this.unansweredSinceMs = Number.POSITIVE_INFINITY;
  }

  private ask(nowMs: number): void {
    this.answered.clear();
    // If an earlier request for votes is still unanswered, the time without an answer counts from that
    // earlier request.
    if (this.unansweredSinceMs !== Number.POSITIVE_INFINITY) return;
    this.unansweredSinceMs = Math.max(nowMs, this.waitUntilMs);
  }
}
