import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  type Database,
  type Duration,
  type EveryOptions,
  type PeriodContext,
  UsageError,
} from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { aborted, watch, worlds } from '../test-world.ts';
import { forever, nowOf, sleep } from './helpers.ts';

const start = worlds();
const quiet = { onProblem: () => {} };

type Run = Pick<PeriodContext, 'attempt' | 'due' | 'missed'>;
const runOf = ({ attempt, due, missed }: Run): Run => ({ attempt, due, missed });
const gapsOf = (runs: readonly Run[]) => runs.slice(1).map(({ due }, i) => due - runs[i]!.due);

/**
 * Calls `db.every`, and closes the client after a period has run twice in it. Such a schedule would run
 * without a pause, and the test would take very long to fail.
 */
function every(
  db: Database,
  name: string,
  period: Duration,
  handler: (run: PeriodContext) => unknown,
  options: EveryOptions = {},
) {
  let lastDue = 0;
  return db.every(name, period, options, (run) => {
    if (run.due === lastDue && run.attempt === 1) db.close();
    lastDue = run.due;
    return handler(run);
  });
}

describe('a schedule', () => {
  it('runs on one instance in each period, also through a failover', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const runs: Run[] = [];
    for (let i = 0; i < 3; i++) {
      every(cluster.connect(), 'report', '1m', (run) => {
        runs.push(runOf(run));
        run.tx.increment('reports');
      });
    }
    await cluster.advance('2m');
    cluster.kill('leader');
    await cluster.advance('3m');
    assert.deepEqual(gapsOf(runs), [60_000, 60_000, 60_000, 60_000]);
    assert.ok(
      runs.every(({ attempt, due, missed }) => due % 60_000 === 0 && attempt + missed === 1),
    );
    assert.deepEqual([await cluster.connect().get('reports'), warnings], ['5', []]);
  });

  it("isn't repeated by a restart, and makes up for missed periods with one run", {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const runs: Run[] = [];
    const open = () => every(cluster.connect(), 'report', '10s', (run) => runs.push(runOf(run)));
    const first = open();
    while (runs.length === 0) await cluster.advance('1s');
    await first.close();
    const second = open();
    await cluster.advance('1s');
    await second.close();
    await cluster.advance('40s');
    open();
    await cluster.advance('1s');
    assert.deepEqual([gapsOf(runs), runs[1]!.missed], [[40_000], 3]);
  });

  it('never overlaps, and goes on after an error or a timeout', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    const runs: Run[] = [];
    const handler = async (run: PeriodContext) => {
      const count = runs.push(runOf(run));
      if (count === 1) await sleep(db, 3500);
      if (count === 2) throw new Error('no luck');
      if (count === 3) await forever();
    };
    for (let i = 0; i < 2; i++) every(db, 'report', '1s', handler, { lease: '1s', timeout: 5500 });
    await cluster.advance('13s');
    assert.deepEqual(gapsOf(runs).slice(0, 4), [3000, 1000, 5000, 1000]);
    assert.match(warnings.join('\n'), /^the schedule report: no luck\n.*timed out after 5500 ms$/);
  });

  it('retries a run whose instance has died, but not for ever', { skip: slow }, async () => {
    const { cluster } = await start();
    const runs: Run[] = [];
    const spawn = () => {
      const db = cluster.connect();
      const handler = (run: PeriodContext) => {
        runs.push(runOf(run));
        if (run.due !== runs[0]!.due) return;
        db.close();
        spawn();
      };
      db.every('report', '2s', handler, { lease: '3s', ...quiet });
    };
    spawn();
    await cluster.advance('12s');
    assert.deepEqual(
      runs.slice(0, 4).map(({ attempt, due, missed }) => [attempt, due - runs[0]!.due, missed]),
      [
        [1, 0, 0],
        [2, 0, 0],
        [3, 0, 0],
        [1, 8000, 4],
      ],
    );
  });

  it('gives its run to another instance when its client ends', { skip: slow }, async () => {
    const { cluster, warnings } = await start();
    const [ending, db] = [cluster.connect(), cluster.connect()];
    const runs: Run[] = [];
    every(ending, 'report', '10s', (run) => runs.push(runOf(run)) && aborted(run.signal));
    while (runs.length === 0) await cluster.advance('1s');
    const ended = watch(ending.end());
    await cluster.advance('1s');
    every(db, 'report', '10s', (run) => runs.push(runOf(run)));
    await cluster.advance('1s');
    assert.deepEqual([ended.state, gapsOf(runs), warnings], ['fulfilled', [0], []]);
  });

  it("is a stored format, and doesn't make the time of a test cluster pass", {
    skip: slow,
  }, async () => {
    const { cluster } = await start();
    const db = cluster.connect();
    assert.throws(() => db.every('report', 0, () => {}), UsageError);
    every(db, 'fast', '20ms', () => {});
    every(db, 'report', '1s', forever);
    await cluster.advance('2s');
    const fields = await db.call<string[]>('HKEYS', 'report:schedule');
    assert.deepEqual(fields.sort(), ['attempt', 'done', 'due', 'expires', 'holder']);
    const sinceMs = nowOf(db);
    for (let i = 0; i < 5000; i++) await new Promise(setImmediate);
    assert.ok(nowOf(db) < sinceMs + 2000, `${nowOf(db) - sinceMs} ms have passed`);
  });
});
