import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { DueTimes } from '../../../src/client/jobs/due-times.ts';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';

const start = worlds();

/** The seconds 1 and 4 of every ten. */
function uneven(after: number): number {
  const base = after - (after % 10_000);
  return [1000, 4000, 11_000].map((ms) => base + ms).find((ms) => ms > after)!;
}

describe('a function for the next time', () => {
  it('gives the latest due time with few calls, however many were missed', () => {
    for (const base of [10_000, 5_000_000, 1e12]) {
      for (const [now, latest] of [
        [999, -6000],
        [1000, 1000],
        [3999, 1000],
        [4001, 4000],
      ] as const) {
        let calls = 0;
        const times = new DueTimes((after) => ++calls && uneven(after));
        assert.equal(times.latest(0, base + now), base + latest);
        assert.ok(calls < 1050);
      }
    }
  });

  it('must return a later time or null', () => {
    for (const result of [5, 4, undefined, 'soon', new Date(Number.NaN), Promise.resolve(9)]) {
      assert.throws(
        () => new DueTimes(() => result as never).after(5),
        /must return a time after 5/,
      );
    }
  });

  it('runs a schedule once at each time, and makes up for missed ones', {
    skip: slow,
  }, async () => {
    const { cluster, warnings } = await start();
    const runs: { due: number; missed: number }[] = [];
    const open = () =>
      cluster.connect().every(
        's',
        (after) => new Date(uneven(after)),
        (run) => runs.push(run),
      );
    const schedules = [open(), open()];
    while (runs.length < 4) await cluster.advance('500ms');
    await Promise.all(schedules.map((one) => one.close()));
    for (let i = 1; i < 4; i++)
      assert.deepEqual([runs[i]!.due, runs[i]!.missed], [uneven(runs[i - 1]!.due), 0]);
    await cluster.advance('20s');
    open();
    await cluster.advance('500ms');
    assert.deepEqual([runs[4]!.due - runs[3]!.due, runs[4]!.missed, warnings], [20_000, 3, []]);
  });

  it('may run out of times, and is reported once if it is wrong', { skip: slow }, async () => {
    const { cluster, commands, warnings } = await start();
    const db = cluster.connect();
    const onlyMs = 1000 * Number((await db.call<string[]>('TIME'))[0]) + 3000;
    const dues: number[] = [];
    db.every(
      'once',
      (after) => (after < onlyMs ? onlyMs : null),
      ({ due }) => dues.push(due),
    );
    db.every(
      'wrong',
      (after) => after,
      ({ due }) => dues.push(due),
    );
    await cluster.advance('10s');
    assert.deepEqual([dues, warnings.length, commands.length < 40], [[onlyMs], 1, true]);
  });
});
