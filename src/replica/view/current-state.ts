import { INDEX_ZERO, type Index, TERM_ZERO, type Term } from '../../base/log/ids.ts';
import type { Raft } from '../../raft/raft.ts';
import type { LeaderStatus } from '../../raft/status.ts';

/** The longest that a message between members is assumed to take. */
const MESSAGE_MS = 100;

/** Tells whether this node has applied everything that was committed by a given time. Logins depend on
 *  that, because a user may be new, or have a new password. */
export class CurrentState {
  /** Whether committed entries wait until this node has stored them. Its state gets stale while they
   *  do. */
  awaitsDisk = false;
  private readonly raft: Raft;
  /** The term and commit index in the leader's last message. */
  private term: Term = TERM_ZERO;
  private commitIndex: Index = INDEX_ZERO;
  private heardMs = 0;
  /** The last time at which this node had applied all committed entries; null if that is unknown. */
  private freshMs: number | null = null;
  /** This node as the leader, until `leaderChanged` finds that it has stepped down. */
  private led: LeaderStatus | null = null;

  constructor(raft: Raft) {
    this.raft = raft;
  }

  /** Records the term and commit index of an AppendEntries that has arrived. */
  heard(term: Term, commitIndex: Index, nowMs: number): void {
    if (term < this.term) return;
    this.followFreshness();
    this.term = term;
    this.commitIndex = commitIndex;
    this.heardMs = nowMs;
  }

  /** A leader that has stepped down was current when a majority last answered it. */
  leaderChanged(nowMs: number): void {
    if (this.led !== null) this.leadFreshness(this.led, nowMs);
    this.led = this.raft.status.asLeader;
  }

  /** False while this node is a new leader that has not yet applied an entry of its own term. Until then
   *  it may lack what its predecessors have committed (§8). */
  get isSettled(): boolean {
    const { appliedIndex, asLeader: leader } = this.raft.status;
    return leader === null || appliedIndex >= leader.termStart;
  }

  /**
   * The maximum age of the state in ms: this long ago, it had everything that was committed. On a
   * follower, add the latency of the leader's last message. Null: unknown since the start.
   */
  ageMs(nowMs: number): number | null {
    const leader = this.raft.status.asLeader;
    if (leader !== null) this.leadFreshness(leader, nowMs);
    else this.followFreshness();
    return this.freshMs === null ? null : Math.max(0, nowMs - this.freshMs);
  }

  /** Updates when the state was last known to be current, from a leader's contact with a majority. */
  private leadFreshness(leader: LeaderStatus, nowMs: number): void {
    const { appliedIndex } = this.raft.status;
    if (appliedIndex < leader.termStart || this.awaitsDisk) return;
    this.freshMs = leader.reached(nowMs, (peer) => peer.lastAnswerMs);
  }

  /** Updates when the state was last known to be current, from the leader's last message. Must be called
   *  before the next message replaces that one. */
  private followFreshness(): void {
    const { commitIndex, heardMs, raft, term } = this;
    if (raft.status.role === 'leader') return;
    const { appliedIndex, log } = raft.status;
    if (heardMs === 0 || appliedIndex < commitIndex || commitIndex < log.base.index) return;
    // The commit index counts only if its entry has the term of the leader's message, because this node
    // may have led since it heard that message.
    if (log.termAt(commitIndex) === term) this.freshMs = Math.max(heardMs, this.freshMs ?? heardMs);
  }

  /** Whether this node has applied everything that was committed by this time. */
  includes(timeMs: number): boolean {
    const sinceMs = timeMs + MESSAGE_MS;
    const { appliedIndex, asLeader: leader, currentTerm, log } = this.raft.status;
    if (leader !== null) {
      const heardMs = leader.reached(Number.POSITIVE_INFINITY, (peer) => peer.lastAnswerMs);
      return this.isSettled && heardMs >= sinceMs;
    }
    const { commitIndex, heardMs, term } = this;
    if (term !== currentTerm || heardMs < sinceMs || appliedIndex < commitIndex) return false;
    // If the entry at `commitIndex` has an older term, the leader is new, and doesn't know yet what is
    // committed.
    return commitIndex >= log.base.index && log.termAt(commitIndex) === term;
  }
}
