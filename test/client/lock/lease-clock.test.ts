import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { performance } from 'node:perf_hooks';
import { it } from 'node:test';
import { SleepingClock } from '../../../src/nodejs/time/sleeping-clock.ts';

it('the clock of leases reads the uptime once a millisecond, and sees a suspension then', (t) => {
  let [awakeMs, uptimeSeconds] = [0, 0];
  t.mock.method(Object.getPrototypeOf(performance), 'now', () => awakeMs);
  const uptime = t.mock.method(os, 'uptime', () => uptimeSeconds);
  syncBuiltinESMExports();
  try {
    const clock = new SleepingClock();
    for (let i = 0; i < 100; i++) clock.now();
    assert.equal(uptime.mock.callCount(), 2);
    [awakeMs, uptimeSeconds] = [1, 60];
    assert.ok(clock.now() >= 59_000);
  } finally {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  }
});

it("the clock of leases doesn't jump without /proc, where the uptime has whole seconds", (t) => {
  let awakeMs = 990;
  t.mock.method(Object.getPrototypeOf(performance), 'now', () => awakeMs);
  t.mock.method(os, 'uptime', () => Math.floor(awakeMs / 1000));
  t.mock.method(fs, 'readFileSync', () => assert.fail('no such file'));
  syncBuiltinESMExports();
  try {
    const clock = new SleepingClock();
    awakeMs += 20;
    assert.equal(clock.now(), 20);
  } finally {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  }
});
