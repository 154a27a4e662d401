import { USUAL_WAIT_MAX_MS, USUAL_WAIT_MIN_MS } from '../constants.ts';

/** How much a new measurement changes the average time of a write. */
const SMOOTHING = 1 / 8;

/** The longest wait for a reply that is still normal. A client that closes later has given up. */
export class UsualWait {
  /** The average time from sending a write to its reply; null before the first. */
  private writeMs: number | null = null;

  get ms(): number {
    return Math.min(USUAL_WAIT_MIN_MS + 2 * (this.writeMs ?? 0), USUAL_WAIT_MAX_MS);
  }

  /** Called when any client's write is answered. */
  noteReply(tookMs: number): void {
    const averageMs = this.writeMs ?? tookMs;
    this.writeMs = averageMs + SMOOTHING * (tookMs - averageMs);
  }
}
