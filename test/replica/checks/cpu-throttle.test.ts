import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../../src/platform/clock.ts';
import { CpuThrottle } from '../../../src/replica/checks/cpu-throttle.ts';

/** A clock that advances only during work. */
class WorkClock {
  nowMs = 0;

  now(): number {
    return this.nowMs;
  }

  get clock(): Clock {
    return this as unknown as Clock;
  }
}

test('long work takes a quarter of the time, in short stretches', () => {
  const time = new WorkClock();
  const pauses = new CpuThrottle(time.clock);
  let workedMs = 0;
  let longestMs = 0;
  for (let i = 0; i < 1000; i++) {
    const begunMs = time.nowMs;
    do pauses.slice(() => (time.nowMs += 0.3 + (i % 7) / 10));
    while (pauses.untilMs <= time.nowMs);
    const stretchMs = time.nowMs - begunMs;
    workedMs += stretchMs;
    longestMs = Math.max(longestMs, stretchMs);
    time.nowMs = pauses.untilMs;
  }
  assert.ok(Math.abs(workedMs / time.nowMs - 0.25) < 0.01, `${workedMs} of ${time.nowMs} ms`);
  assert.ok(longestMs < 2, `${longestMs} ms at a stretch`);
});

test('work that takes no time by the clock pauses now and then, too', () => {
  const time = new WorkClock();
  const pauses = new CpuThrottle(time.clock);
  for (let i = 0; i < 3; i++) pauses.slice(() => {});
  assert.equal(pauses.untilMs, 0);
  pauses.slice(() => {});
  assert.equal(pauses.untilMs, 3);
});
