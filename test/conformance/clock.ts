import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Clock } from '../../src/platform/clock.ts';

/** An implementation to test. */
export interface ClockWorld {
  readonly clock: Clock;
  /** Waits until `done` returns true; fails after a few seconds. */
  until(done: () => boolean, what: string): Promise<void>;
}

/** No test waits that long. */
const HOUR_MS = 3_600_000;

/** The tests that every Clock must pass, also if the process stalls between two statements. */
export function clockConformance(name: string, { clock, until }: ClockWorld): void {
  describe(`${name}: the clock's contract`, () => {
    it('never goes back', async () => {
      let last = clock.now();
      let turns = 0;
      const look = () => {
        const nowMs = clock.now();
        assert.ok(nowMs >= last);
        last = nowMs;
        if (++turns < 100) clock.soon(look);
      };
      look();
      await until(() => turns === 100, 'a hundred turns');
    });

    it('knows the date', async () => {
      const [before, startMs] = [clock.wallMs(), clock.now()];
      assert.ok(before > Date.UTC(2020, 0), 'counted from 1970');
      await until(() => clock.now() >= startMs + 20, 'a moment');
      // This assumes that the clock isn't set during the test.
      assert.ok(clock.wallMs() > before);
    });

    it('calls a timer back once, and never early', async () => {
      const calls: number[] = [];
      const due: number[] = [];
      const startMs = clock.now();
      for (let i = 0; i < 40; i++) {
        const atMs = startMs + i * 0.77;
        due.push(atMs);
        clock.timer(atMs, () => {
          assert.ok(clock.now() >= atMs, `${clock.now()} is before ${atMs}`);
          calls.push(i);
        });
      }
      assert.equal(calls.length, 0, 'not from inside the call');
      await until(() => calls.length === due.length, 'forty timers');
      await until(() => clock.now() > startMs + 60, 'a little longer');
      assert.equal(calls.length, due.length);
    });

    it('keeps the order of timers', async () => {
      const calls: string[] = [];
      const nowMs = clock.now();
      const late = clock.timer(nowMs + HOUR_MS, () => calls.push('late'));
      clock.timer(nowMs - 1000, () => calls.push('past'));
      clock.timer(nowMs + 5, () => calls.push('early'));
      assert.deepEqual(calls, []);
      await until(() => calls.length === 2, 'two timers').finally(() => late.cancel());
      assert.deepEqual(calls, ['past', 'early']);
    });

    it('does not call a cancelled timer, and ignores a late cancel', async () => {
      let calls = 0;
      const cancelled = clock.timer(clock.now() + 5, () => calls++);
      const kept = clock.timer(clock.now() + 10, () => calls++);
      cancelled.cancel();
      await until(() => calls > 0, 'a timer');
      kept.cancel();
      cancelled.cancel();
      assert.equal(calls, 1);
    });

    it('waits for more than 2^31 ms', async () => {
      let called = false;
      const monthMs = 30 * 24 * 3600 * 1000;
      const timer = clock.timer(clock.now() + monthMs, () => {
        called = true;
      });
      const untilMs = clock.now() + 20;
      await until(() => clock.now() >= untilMs, 'a moment');
      assert.equal(called, false);
      timer.cancel();
    });

    it('calls soon back later, in order, before any wait', async () => {
      const calls: string[] = [];
      const timer = clock.timer(clock.now() + HOUR_MS, () => calls.push('timer'));
      clock.soon(() => {
        calls.push('first');
        clock.soon(() => calls.push('third'));
      });
      clock.soon(() => calls.push('second'));
      assert.deepEqual(calls, []);
      await until(() => calls.length === 3, 'all of them').finally(() => timer.cancel());
      assert.deepEqual(calls, ['first', 'second', 'third']);
    });
  });
}
