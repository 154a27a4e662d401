import assert from 'node:assert/strict';
import { stat } from 'node:fs';
import { it } from 'node:test';
import { NodeClock, timeoutMs } from '../../../src/nodejs/time/clock.ts';
import type { Timer } from '../../../src/platform/clock.ts';
import { clockConformance } from '../../conformance/clock.ts';
import { pass, until } from '../host.ts';

const clock = new NodeClock();
clockConformance('node', { clock, until });

/** As on a busy machine, where the process may not run for a while at any point. */
class StallingClock extends NodeClock {
  override timer(atMs: number, callback: () => void): Timer {
    const timer = super.timer(atMs, callback);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 35);
    return timer;
  }
}
clockConformance('node, stalling', { clock: new StallingClock(), until });

it('node: after bytes have arrived, soon comes before a timer that is due', async () => {
  const calls: string[] = [];
  stat('.', () => {
    clock.timer(clock.now() - 1, () => calls.push('timer'));
    clock.soon(() => calls.push('soon'));
  });
  await until(() => calls.length === 2, 'both');
  assert.deepEqual(calls, ['soon', 'timer']);
});

it('node: a timeout is not early, which would take another one, and at most a millisecond late', () => {
  for (let nowMs = 1000; nowMs < 1002; nowMs += 0.07) {
    for (let atMs = nowMs; atMs < nowMs + 3; atMs += 0.11) {
      const dueMs = Math.floor(nowMs) + timeoutMs(atMs, nowMs);
      assert.ok(dueMs >= atMs && dueMs < atMs + 1, `${atMs} at ${nowMs}: ${dueMs}`);
    }
  }
});

it('node: the clock splits waits that are too long for one timeout', async () => {
  const warnings: string[] = [];
  const listen = ({ name }: Error) => warnings.push(name);
  process.on('warning', listen);
  const timer = clock.timer(clock.now() + 2 ** 40, () => assert.fail('early'));
  await pass(20);
  timer.cancel();
  process.off('warning', listen);
  assert.deepEqual(warnings, []);
});
