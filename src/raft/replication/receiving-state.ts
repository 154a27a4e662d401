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
}
