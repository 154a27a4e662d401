import type { Clock } from '../../platform/clock.ts';
import { SILENT_MS } from '../constants.ts';

/** A probe is overdue after this time on a good network. TCP can retransmit twice within it. */
const OVERDUE_MS = 600;
/** A probe is overdue only after this multiple of the longest recent delay. TCP doubles its timeout after
 *  each lost packet, so three losses in a row take seven times as long as one. */
const DELAYS_TOLERATED = 8;
const DELAY_MEMORY_MS = 30_000;

/** Measures for how long a node has been silent since a probe, and learns how long is normal. */
export class Silence {
  /** The length of the current silence. Time in which the gateway itself was paused doesn't count. */
  ms = 0;
  private readonly clock: Pick<Clock, 'now'>;
  /** When the silence began; null while no probe is unanswered. */
  private sinceMs: number | null = null;
  /** The longest recent silence that has ended by itself, and when it ended. */
  private delayMs = 0;
  private delayedAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>) {
    this.clock = clock;
  }

  get isOverdue(): boolean {
    return this.ms >= Math.max(OVERDUE_MS, Math.min(DELAYS_TOLERATED * this.delayMs, SILENT_MS));
  }

  /** Called when a probe is sent. */
  begin(): void {
    this.sinceMs = this.clock.now();
  }

  /** Called for each sign of life. */
  heard(): void {
    if (this.sinceMs === null) return;
    const nowMs = this.clock.now();
    const lastedMs = nowMs - this.sinceMs;
    const delayMs = Math.min(lastedMs, SILENT_MS / DELAYS_TOLERATED);
    const isLongest = delayMs >= this.delayMs || nowMs - this.delayedAtMs > DELAY_MEMORY_MS;
    // A longer silence was an outage, and says nothing about the network.
    if (isLongest && lastedMs < SILENT_MS) {
      this.delayMs = delayMs;
      this.delayedAtMs = nowMs;
    }
    this.sinceMs = nowMs;
    this.ms = 0;
  }

  /** Called when the probe is answered, or has failed. */
  end(): void {
    this.sinceMs = null;
    this.ms = 0;
  }

  tick(elapsedMs: number): void {
    if (this.sinceMs !== null) this.ms += elapsedMs;
  }
}
