import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { nodeId } from '../../../src/base/log/ids.ts';
import { reachedByMajority } from '../../../src/raft/quorum.ts';
import { LeaderClock } from '../../../src/replica/time/leader-clock.ts';
import { MemberClocks } from '../../../src/replica/time/member-clocks.ts';
import { fc } from '../../properties.ts';

const HOUR = 3_600_000;
/** True time when the monotonic clock shows 0. */
const BEGAN_MS = 1_790_000_000_000;

/** How far the clock of each member is ahead, in ms; null: unknown. The first one is this node's. */
type Errors = readonly (number | null)[];

/** A leader's clock that begins with this error, and has heard these clocks. */
function clockOf(errorMs: number, errors: Errors, isAfterStart = false): LeaderClock {
  const clocks = new MemberClocks(
    (read) => reachedByMajority(Float64Array.from(errors, (_, i) => read(nodeId(i + 1)))),
    2000,
  );
  for (const [i, error] of errors.entries()) {
    if (error !== null) clocks.heard(nodeId(i + 1), BEGAN_MS + error, 0);
  }
  const clock = new LeaderClock(clocks, BEGAN_MS + errorMs, isAfterStart, 0);
  clock.correct(0);
  return clock;
}

const errorOf = (clock: LeaderClock, nowMs: number) => clock.read(nowMs) - BEGAN_MS - nowMs;

describe('after a start with a log that is an hour old, the time', () => {
  const rows: readonly [what: string, clocks: Errors, expected: number, condition: string][] = [
    ['is that of the only clock', [7], 7, 'ok'],
    ['is the earlier of two clocks', [7, 5, null], 5, 'ok'],
    ['is the middle one of three clocks', [HOUR, -HOUR, 3], 3, 'ok'],
    ['ignores a clock that is ahead', [HOUR, 5, null], 5, 'unsettled'],
    ['ignores two clocks of five that are ahead', [HOUR, HOUR, 5, null, null], 5, 'unsettled'],
    ['is held back by a clock that may be right', [0, -HOUR - 59_000, null], -HOUR, 'unsettled'],
    ['is not held back by a clock behind the log', [0, -HOUR - 61_000, null], 0, 'ok'],
    ['is not held back by two of five', [-2 * HOUR, -2 * HOUR, 3, null, null], 3, 'ok'],
    ['stays if a majority is behind the log', [-2 * HOUR, -2 * HOUR, HOUR], -HOUR, 'ahead'],
    ['stays if only a minority of the clocks is known', [4, null, null], -HOUR, 'unsettled'],
  ];
  for (const [what, clocks, expected, condition] of rows) {
    test(what, () => {
      const clock = clockOf(-HOUR, clocks, true);
      assert.deepEqual([errorOf(clock, 0), clock.condition], [expected, condition]);
    });
  }
});

describe('a leader’s time', () => {
  /** The leader's error, the clocks, and its error at once and after one more second. */
  const rows: readonly [what: string, before: number, clocks: Errors, after: [number, number]][] = [
    ['follows the monotonic clock', 0, [0, 0, 0], [0, 0]],
    ['ignores one clock that is ahead', 0, [0, HOUR, 0], [0, 0]],
    ['ignores one clock that is behind', 0, [0, -HOUR, 0], [0, 0]],
    ['ignores one clock that is behind while a member is away', 0, [0, -HOUR, null], [0, 0]],
    ['ignores one clock that is ahead while a member is away', 0, [HOUR, 0, null], [0, 0]],
    ['ignores one clock ahead and one behind', 0, [HOUR, -HOUR, 0], [0, 0]],
    ['jumps forward if a majority is far ahead', -HOUR, [-HOUR, 0, 3], [0, 0]],
    ['does not jump if only half of the members are ahead', 0, [HOUR, HOUR, 0, 0], [0, 0]],
    ['runs a tenth faster if a majority is a little ahead', -300, [0, 0, 0], [-300, -200]],
    ['runs a little faster for a small error', -20, [0, 0, 0], [-20, 0]],
    ['runs a tenth slower if a majority is behind', HOUR, [0, 0, HOUR], [HOUR, HOUR - 100]],
  ];
  for (const [what, before, clocks, [at0, at1]] of rows) {
    test(what, () => {
      const clock = clockOf(before, clocks);
      assert.equal(errorOf(clock, 0), at0);
      assert.equal(errorOf(clock, 1000), at1);
    });
  }

  test('is no longer corrected when the node has stopped leading', () => {
    const clock = clockOf(HOUR, [0, 0, 0]);
    assert.equal(errorOf(clock, 1000), HOUR - 100);
    assert.equal(errorOf(clock, HOUR), HOUR - 100);
  });

  test('is reached when it was foretold', () => {
    const clock = clockOf(-300, [0, 0, 0]);
    for (const expiry of [BEGAN_MS + 1, BEGAN_MS + 777, BEGAN_MS + 12_345]) {
      const atMs = clock.whenMs(expiry);
      assert.equal(clock.read(atMs), expiry);
      assert.equal(clock.read(atMs - 0.01), expiry - 1);
    }
  });
});

test('with any minority of wrong clocks, the time is never ahead, and right if it is settled', async () => {
  const error = fc.oneof(
    fc.integer({ min: -3 * HOUR, max: HOUR }),
    fc.integer({ min: -2000, max: 2000 }),
  );
  const run = fc.record({
    members: fc.array(fc.record({ error, isSilent: fc.boolean() }), { minLength: 1, maxLength: 7 }),
    lagMs: fc.constantFrom(0, 1000, HOUR),
    isAfterStart: fc.boolean(),
  });
  await fc.assert(
    fc.property(run, ({ members, lagMs, isAfterStart }) => {
      const wrong = Math.floor((members.length - 1) / 2);
      const errors = members.map(({ error, isSilent }, i) =>
        isSilent ? null : i < wrong ? error : 0,
      );
      const clock = clockOf(-lagMs, errors, isAfterStart);
      const errorMs = errorOf(clock, 0);
      assert.ok(
        errorMs <= 0 && errorMs >= (clock.condition === 'ok' ? -500 : -lagMs),
        `${errorMs} ms`,
      );
      if (!errors.includes(null)) assert.equal(clock.condition, 'ok');
    }),
    { numRuns: 1000 },
  );
});
