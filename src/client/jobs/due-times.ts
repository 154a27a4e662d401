import { UsageError } from '../errors.ts';
import { shown } from '../shown.ts';

/**
 * Returns the first due time of a schedule that is later than `after`, or null if there is none. Times are
 * ms since 1970. The result must depend only on `after`.
 */
export type NextTime = (after: number) => number | { getTime(): number } | null;

/** How many due times are visited one by one. A schedule may have missed millions. */
const STEPS_MAX = 1000;

/** The due times that a function of the program defines. */
export class DueTimes {
  private readonly next: NextTime;

  constructor(next: NextTime) {
    this.next = next;
  }

  /** The first due time after this one; infinite if there is none. @throws UsageError */
  after(timeMs: number): number {
    const result = this.next.call(undefined, timeMs);
    if (result === null) return Number.POSITIVE_INFINITY;
    const nextMs = Math.ceil(typeof result === 'number' ? result : result?.getTime?.());
    if (Number.isSafeInteger(nextMs) && nextMs > timeMs) return nextMs;
    const given = Number.isNaN(nextMs) ? shown(result) : nextMs;
    throw new UsageError(
      `the function for the next time must return a time after ${timeMs}, or null, not ${given}`,
    );
  }

  /** The last due time up to `nowMs`; `doneMs` if there was none since then. */
  latest(doneMs: number, nowMs: number): number {
    const { count, lastMs } = this.walk(doneMs, nowMs);
    if (count < STEPS_MAX) return lastMs;
    // A binary search: `low` is a due time, and there is none after `high` up to now.
    let [low, high] = [lastMs, nowMs];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const nextMs = this.after(middle);
      if (nextMs <= nowMs) low = nextMs;
      else high = middle;
    }
    return low;
  }

  /** How many due times lie between these two, up to `STEPS_MAX`. */
  countBetween(doneMs: number, dueMs: number): number {
    return this.walk(doneMs, dueMs - 1).count;
  }

  private walk(fromMs: number, untilMs: number): { count: number; lastMs: number } {
    let [count, lastMs] = [0, fromMs];
    for (; count < STEPS_MAX; count++) {
      const nextMs = this.after(lastMs);
      if (nextMs > untilMs) break;
      lastMs = nextMs;
    }
    return { count, lastMs };
  }
}
