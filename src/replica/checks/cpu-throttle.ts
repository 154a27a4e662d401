import type { Clock } from '../../platform/clock.ts';

/** The longest time that background work runs without a pause. It is too short for other processes on the
 *  same CPU to notice. */
const STRETCH_MS = 1;
/** By default, a pause is longer than the work before it by this factor. */
const PAUSE_FACTOR = 3;
/** A slice of work counts as taking at least this long, because the clock may be too coarse to measure
 *  it. */
const SLICE_MS_MIN = 0.25;

/**
 * Limits background work to a fraction of a CPU, by default a quarter: each stretch of work is followed
 * by a pause that is three times as long.
 */
export class CpuThrottle {
  private readonly clock: Clock;
  pauseFactor: number;
  private workedMs = 0;
  /** When the next slice of work may begin. */
  untilMs = 0;

  constructor(clock: Clock, pauseFactor = PAUSE_FACTOR) {
    this.clock = clock;
    this.pauseFactor = pauseFactor;
  }

  /** Does one slice of the work and measures it. */
  slice(work: () => void): void {
    const fromMs = this.clock.now();
    work();
    const nowMs = this.clock.now();
    this.workedMs += Math.max(SLICE_MS_MIN, nowMs - fromMs);
    if (this.workedMs < STRETCH_MS) return;
    this.untilMs = nowMs + this.pauseFactor * this.workedMs;
    this.workedMs = 0;
  }
}
