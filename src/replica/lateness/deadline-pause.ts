import { NOBODY, type NodeId } from '../../base/log/ids.ts';
import type { RaftStatus } from '../../raft/status.ts';
import type { Peers } from '../peers/peers.ts';

/** Work that takes less than this endangers no deadline, so it pauses none. */
export const LONG_WORK_MS = 200;
/** A follower counts as busy, or as alive, for this time after it has shown that. */
const RECENT_MS = 500;

/**
 * The deadlines of requests detect faults, so they pause while the log is late because of work:
 *
 * - A majority is receiving a long entry.
 * - The leader runs a long command, or a backlog of committed ones.
 * - A follower that the leader needs for a majority runs a long command.
 *
 * Only the leader knows that. It tells its followers with `Busy` frames, which don't queue after its
 * entries. A follower sends such frames to its leader during a long command.
 *
 * A backlog of reads, or a follower's backlog, delays only what waits for that node's own state. It
 * doesn't show that the log advances, so writes keep their deadlines.
 */
export class DeadlinePause {
  /** The last proof of such work. Deadlines count from this time at the earliest. */
  progressAtMs = Number.NEGATIVE_INFINITY;
  /** When this node, in any role, last ran a long command or a backlog of commands. */
  ownWorkAtMs = Number.NEGATIVE_INFINITY;
  /** Since when every turn has used up its share of work; Infinity if the last one hasn't. */
  private fullSinceMs = Number.POSITIVE_INFINITY;
  /** When each follower has last said that it runs a long command. */
  private readonly busyAtMs = new Map<NodeId, number>();
  private readonly raft: RaftStatus;
  private readonly peers: Peers;

  constructor(raft: RaftStatus, peers: Peers) {
    this.raft = raft;
    this.peers = peers;
  }

  /** This node has proof of work at this time. It counts only on a leader. */
  worked(atMs: number): void {
    if (this.raft.role !== 'leader' || atMs <= this.progressAtMs) return;
    this.progressAtMs = atMs;
    this.peers.sendBusy(null);
  }

  commandIsLong(nowMs: number): void {
    const { leaderId, role } = this.raft;
    this.ownWorkAtMs = nowMs;
    if (role === 'leader') this.worked(nowMs);
    else if (leaderId !== NOBODY) this.peers.sendBusy(leaderId);
  }

  /** A turn has used up its share of work. @param hasEntriesLeft whether committed entries must wait */
  turnWasFull(beganMs: number, nowMs: number, hasEntriesLeft: boolean): void {
    this.fullSinceMs = Math.min(this.fullSinceMs, beganMs);
    if (nowMs - this.fullSinceMs <= LONG_WORK_MS) return;
    this.ownWorkAtMs = nowMs;
    if (hasEntriesLeft) this.worked(nowMs);
  }

  turnHadRoom(): void {
    this.fullSinceMs = Number.POSITIVE_INFINITY;
  }

  heardBusy(from: NodeId, nowMs: number): void {
    if (from === this.raft.leaderId) this.progressAtMs = nowMs;
    else this.followerIsBusy(from, nowMs);
  }

  private followerIsBusy(follower: NodeId, nowMs: number): void {
    const { asLeader: leader, quorum } = this.raft;
    if (leader === null || !quorum.has(follower)) return;
    this.busyAtMs.set(follower, nowMs);
    const sinceMs = nowMs - RECENT_MS;
    const isBusy = (peer: NodeId) => (this.busyAtMs.get(peer) ?? sinceMs) > sinceMs;
    const aliveMs = leader.reached(nowMs, ({ lastHeardMs }) => lastHeardMs);
    const freeMs = leader.reached(nowMs, (one) => (isBusy(one.peer) ? sinceMs : one.lastHeardMs));
    if (aliveMs > sinceMs && freeMs <= sinceMs) this.worked(nowMs);
  }
}
