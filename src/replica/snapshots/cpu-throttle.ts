import type { Clock } from '../../platform/clock.ts';

/** The longest time of work without a pause: other processes on this processor don't notice it. */
const STRETCH_MS = 1;
/** By default, a pause is longer than the work before it by this factor. */
const PAUSE_FACTOR = 3;
/** The least time that a slice counts for, because the clock may be coarse. */
const SLICE_MS_MIN = 0.25;

/**
 * Limits long background work to a part of a processor, by default to a quarter: after each stretch of
 * work comes a pause that is three times as long, for processes that share the processor.
 */
export class CpuThrottle {
  private readonly clock: Clock;
  pauseFactor: number;
  private workedMs = 0;
  /** When the next slice may begin. */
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
