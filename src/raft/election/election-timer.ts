import { NOBODY, type NodeId } from '../../base/log/ids.ts';
import { VOTERS_MAX } from '../configuration.ts';
import { Deadline } from '../deadline.ts';
import type { RaftState } from '../state.ts';
import { slowMsOf, standAsideMsOf } from '../timing.ts';

/**
 * Decides when a node that doesn't lead starts a campaign. Figure 2 needs only `hasElapsed` and `reset`.
 * The rest changes when a node wins, never whether it may.
 */
export class ElectionTimer {
  /** The process of this term's leader has ended, so this node repeats its campaign quickly. */
  isLeaderGone = false;
  /** When this node's latest vote became durable. */
  voteSavedMs = 0;
  private readonly state: RaftState;
  private readonly deadline = new Deadline();
  /** The leader that was heard last counts as alive until this time. At first it is the node's start. */
  private leaderAliveUntilMs: number;
  /** When this node began to save its vote of this term; Infinity if it isn't saving one. */
  private savingSinceMs = Number.POSITIVE_INFINITY;
  /** Until this time, the other voters of a slow election may still be saving their votes. */
  private othersSaveUntilMs = Number.NEGATIVE_INFINITY;

  constructor(state: RaftState, nowMs: number, onlyVoterDelayMs: number) {
    this.state = state;
    this.leaderAliveUntilMs = nowMs;
    this.reset(nowMs);
    // A node that is the only voter needs no election timeout, because no other node could lead.
    if (state.isOnlyVoter) this.deadline.set(nowMs + onlyVoterDelayMs);
  }

  get dueMs(): number {
    return this.deadline.dueMs;
  }

  hasElapsed(nowMs: number): boolean {
    return this.deadline.check(nowMs, this.state.timing) === 'elapsed';
  }

  /** §5.2: a new random timeout each time, so that split votes are rare and don't repeat. */
  reset(nowMs: number): void {
    const { electionTimeoutMinMs: min, electionTimeoutMaxMs: max } = this.state.timing;
    this.deadline.set(nowMs + min + this.state.random.below(max - min + 1));
  }

  leaderHeard(nowMs: number): void {
    this.isLeaderGone = false;
    this.leaderAliveUntilMs = nowMs + this.state.timing.electionTimeoutMinMs;
    this.reset(nowMs);
  }

  /** §6: whether a leader was heard "within the minimum election timeout". */
  isLeaderRecent(nowMs: number): boolean {
    return nowMs < this.leaderAliveUntilMs;
  }

  termBegan(): void {
    this.isLeaderGone = false;
    this.savingSinceMs = Number.POSITIVE_INFINITY;
    this.othersSaveUntilMs = Number.NEGATIVE_INFINITY;
  }

  // Sooner, if the leader's process has ended.

  /**
   * All followers notice that at about the same moment, so they campaign one after the other, the highest
   * id first. Most of them then hear of a campaign before they start their own.
   */
  leaderGone(nowMs: number, leader: NodeId): void {
    const { id: self, peers, timing } = this.state;
    const before = peers.filter(({ id }) => id > self && id !== leader).length;
    const delayMs = Math.floor((before * timing.processGoneDelayMaxMs) / (VOTERS_MAX - 2));
    this.isLeaderGone = true;
    this.deadline.set(Math.min(this.dueMs, nowMs + delayMs));
  }

  preVoteBegan(nowMs: number): void {
    this.reset(nowMs);
    if (!this.isLeaderGone) return;
    // Peers that haven't noticed yet that the leader is gone will refuse the pre-vote, so retry soon.
    const { random, timing } = this.state;
    this.deadline.set(nowMs + timing.heartbeatMs + random.below(timing.processGoneDelayMaxMs + 1));
  }

  // Later, if another node should win.

  /** This node's own campaign would split the vote. The delay is short, so a node that never wins can't
   *  hold up the others. */
  preVoteGranted(nowMs: number): void {
    this.deadline.set(Math.max(this.dueMs, nowMs + this.state.timing.processGoneDelayMaxMs));
  }

  /** A leader that has yielded would win again, so it waits until the others have had their chance. */
  standAside(nowMs: number): void {
    this.reset(nowMs + standAsideMsOf(this.state.timing));
  }

  /**
   * Whether the timer, which has elapsed, starts again: during a slow election (below), or while this
   * node loads its data and could not serve clients. The others then get one more election timeout to
   * win. After that it campaigns too, as perhaps only its log has all committed entries (§5.4.1).
   */
  postponesCampaign(nowMs: number): boolean {
    if (this.awaitsElection(nowMs)) {
      this.reset(nowMs);
      return true;
    }
    const { state } = this;
    const { electionTimeoutMinMs: min, electionTimeoutMaxMs: max } = state.timing;
    const untilMs = this.leaderAliveUntilMs + max;
    if (nowMs >= untilMs || state.isOnlyVoter || !state.followLoading(nowMs)) return false;
    this.deadline.set(untilMs + state.random.below(max - min));
    return true;
  }

  // Later, if disks are slow: the adaptive election timeout.
  //
  // The candidate saves its vote, then the voters save theirs: four syncs and a round trip. A node that
  // gave up sooner would start another election, which takes just as long. So while a node saves its
  // vote, it neither campaigns nor grants pre-votes. Afterwards it waits as long again, because the
  // disks of the others are probably as slow. Only then does its election timeout begin.
  //
  // Only the current election is measured, so a cluster is as fast as ever once its disks are. A vote
  // that is saved quickly changes nothing, and no follower waits longer for a silent leader.

  voted(nowMs: number): void {
    this.savingSinceMs = nowMs;
  }

  /** Whether this node has voted in a slow election, and still expects it to succeed. */
  awaitsElection(nowMs: number): boolean {
    const { leaderOfTerm, timing } = this.state;
    if (leaderOfTerm !== NOBODY) return false;
    return nowMs - this.savingSinceMs > slowMsOf(timing) || nowMs < this.othersSaveUntilMs;
  }

  /** Must be called whenever the disk has completed a request. */
  persisted(nowMs: number): void {
    if (this.savingSinceMs === Number.POSITIVE_INFINITY) return;
    const { durability, hardState, timing } = this.state;
    if (!durability.isVoteDurable(hardState)) return;
    const wasSlow = this.awaitsElection(nowMs);
    // A voter that needs longer than two stall timeouts for its two syncs counts as stalled.
    const waitMs = Math.min(nowMs - this.savingSinceMs, 2 * timing.storageStallMs);
    this.savingSinceMs = Number.POSITIVE_INFINITY;
    this.voteSavedMs = nowMs;
    if (!wasSlow) return;
    this.othersSaveUntilMs = nowMs + waitMs;
    this.reset(this.othersSaveUntilMs);
  }
}
