import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../../src/platform/clock.ts';
import { Latencies } from '../../../src/replica/reports/latencies.ts';

function latenciesAt(clock: { nowMs: number }): Latencies {
  return new Latencies({ now: () => clock.nowMs } as Clock);
}

const isNear = (actual: number, expected: number) =>
  assert.ok(Math.abs(actual / expected - 1) < 0.05, `${actual} instead of ${expected}`);

test('latencies of the last second are right within 5 %', () => {
  const clock = { nowMs: 1e6 };
  const latencies = latenciesAt(clock);
  for (let i = 1; i <= 3000; i++) {
    clock.nowMs += 0.3;
    latencies.answered(clock.nowMs - i / 100);
    latencies.endTurn();
  }
  isNear(latencies.lastSecond!.p50Ms, 15);
  isNear(latencies.lastSecond!.p99Ms, 29.7);
  assert.equal(latencies.count, 3000);
});

test('latencies are forgotten after a second, and count from a microsecond to an hour', () => {
  const clock = { nowMs: 5000 };
  const latencies = latenciesAt(clock);
  assert.equal(latencies.lastSecond, null);
  latencies.answered(clock.nowMs);
  latencies.endTurn();
  assert.ok(latencies.lastSecond!.p50Ms <= 0.002);
  clock.nowMs += 500;
  latencies.answered(clock.nowMs - 3_600_000);
  latencies.answered(clock.nowMs + 1); // never negative
  latencies.endTurn();
  isNear(latencies.lastSecond!.p99Ms, 3_600_000);
  clock.nowMs += 800;
  isNear(latencies.lastSecond!.p99Ms, 3_600_000);
  clock.nowMs += 300;
  assert.equal(latencies.lastSecond, null);
  assert.equal(latencies.count, 3);
});
