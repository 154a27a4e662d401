import { INDEX_ZERO, type Index } from '../../base/ids.ts';
import { Lag } from './lag.ts';

/** What a node remembers about messages that are still in transit (receiving.ts). */
export class ReceivingState {
  /** When this follower last reported progress. */
  reportedMs = Number.NEGATIVE_INFINITY;
  /** How long this leader's entries wait for their commit. */
  readonly commitLag = new Lag();
  /** This leader's commitIndex at the last report. */
  commitIndex: Index = INDEX_ZERO;
  /** The last time at which commits were late, but a majority was receiving what they wait for. */
  majorityMs = Number.NEGATIVE_INFINITY;
  /** The furthest offset that any incomplete snapshot has reached on this follower in this term. */
  private snapshotMark = 0;

  /** A snapshot has arrived up to this offset. @returns whether no earlier attempt got as far */
  advanceSnapshotMark(offset: number): boolean {
    if (offset <= this.snapshotMark) return false;
    this.snapshotMark = offset;
    return true;
  }

  resetSnapshotMark(): void {
    this.snapshotMark = 0;
  }
}
