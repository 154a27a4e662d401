import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';
import { Lag } from '../../raft/replication/lag.ts';

/** A slow link delivers steadily. After a longer gap, one of its ends was busy, or nothing was sent. */
const GAP_MAX_MS = 500;
/** An acknowledgement that has waited longer for the follower's disk says nothing about the link. */
const HELD_MAX_US = 1000 * GAP_MAX_MS;

/**
 * Measures how long a leader's entries are in transit to one follower. Time counts only while bytes keep
 * arriving there, which tells a slow link from a slow disk or a busy process.
 */
export class LinkWatch {
  private readonly lag = new Lag();
  private arrivedIndex: Index = INDEX_ZERO;
  private arrivedMs = Number.NEGATIVE_INFINITY;

  /** The follower has the entries up to `index`, and bytes have just arrived there. */
  arrived(index: Index, nowMs: number): void {
    if (nowMs > this.arrivedMs + GAP_MAX_MS) this.lag.reset();
    this.arrivedIndex = index;
    this.arrivedMs = nowMs;
  }

  /** Short messages arrive whole, so only their acknowledgements show them. */
  acknowledged(index: Index, heldUs: number, nowMs: number): void {
    if (index <= this.arrivedIndex) return;
    if (heldUs <= HELD_MAX_US) this.arrived(index, nowMs);
    else this.arrivedIndex = index;
  }

  /** Must be called several times a second. @returns the time in transit */
  sample(sentIndex: number, nowMs: number): number {
    if (nowMs > this.arrivedMs + GAP_MAX_MS) this.lag.reset();
    else this.lag.sample(nowMs, this.arrivedIndex, sentIndex);
    return this.lag.ms;
  }
}
