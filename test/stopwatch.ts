import assert from 'node:assert/strict';
import { checksTimes } from './amount.ts';

/** A timer is never early, so each tick stands for at least this time. */
const TICK_MS = 5;

/**
 * Asserts that something was quick enough. A busy machine can break any such limit, so `npm test` and the
 * gate run the test without it. The stage `timing` checks it, with the machine to itself.
 */
export function assertInTime(ms: number, limitMs: number): void {
  assert.ok(!checksTimes || ms < limitMs, `${Math.round(ms - limitMs)} ms too late`);
}

/** Marks a test that races a short real deadline: `{ skip: timed }`. It runs where limits are checked. */
export const timed: string | false =
  !checksTimes && 'needs a quiet machine; the stage `timing` runs them';

/** Measures how long something takes. It counts only time in which this process could work. */
export class Stopwatch {
  private ticks = 0;
  private readonly timer = setInterval(() => this.ticks++, TICK_MS).unref();

  /** Stops, and checks the time since the start with `assertInTime`. */
  stopWithin(limitMs: number): void {
    clearInterval(this.timer);
    assertInTime(this.ticks * TICK_MS, limitMs);
  }
}
