import type { NodeId } from '../../base/log/ids.ts';
import type { RaftStatus } from '../../raft/status.ts';
import type { Peers } from '../peers/peers.ts';

/** Work that takes less than this endangers no deadline, so it pauses none. */
export const LONG_WORK_MS = 200;

/**
 * The deadlines of requests detect faults, so they pause while the log is late because of work: a
 * majority is receiving a long entry, or the leader runs a long command. Only the leader knows that. It
 * tells its followers with `Busy` frames, which don't queue after its entries.
 */
export class DeadlinePause {
  /** The last proof of such work. Deadlines count from this time at the earliest. */
  progressAtMs = Number.NEGATIVE_INFINITY;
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

  heardBusy(from: NodeId, nowMs: number): void {
    if (from === this.raft.leaderId) this.progressAtMs = nowMs;
  }
}
