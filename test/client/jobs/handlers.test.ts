import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { describe, it } from 'node:test';
import {
  type JobReport,
  PermanentError,
  PostponeError,
  UnavailableError,
  UsageError,
} from '../../../src/api/index.ts';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';
import { allKeys, forever, nowOf, sleep } from './helpers.ts';

const start = worlds();
const quiet = { onProblem: () => {} };

describe('a handler', { skip: slow }, () => {
  it('can fail its job for good, which keeps the stack', async () => {
    const { cluster } = await start();
    const queue = cluster.connect().queue('q');
    queue.work(function sendMail() {
      throw new PermanentError('x'.repeat(9000), { cause: new UnavailableError('down') });
    }, quiet);
    await queue.add(1, { id: 'a' });
    await cluster.advance('3s');
    const { attempts, error, failedAt, stack, state } = (await queue.get('a'))!;
    assert.deepEqual([state, attempts, error], ['failed', 1, 'x'.repeat(1000)]);
    assert.equal(failedAt, (await queue.failed().next()).value!.failedAt);
    assert.match(stack!, /at sendMail.*\nCaused by: \w*Error: down/s);
  });

  it('can postpone its job or run, without an attempt or a write', async () => {
    const { cluster, warnings } = await start();
    const db = cluster.connect();
    assert.throws(() => new PostponeError('soon'), UsageError);
    await db.call('HSET', 'daily:schedule', 'done', 1);
    const queue = db.queue('q', { attempts: 1 });
    await queue.add(1);
    const sinceMs = nowOf(db);
    const runs: string[][] = [[], []];
    const postpone = (seen: string[], attempt: number) => {
      const count = seen.push(`${attempt}@${Math.round((nowOf(db) - sinceMs) / 1000)}`);
      if (count < 5) throw new PostponeError('2s');
    };
    queue.work((_, { attempt, tx }) => [tx.increment('done'), postpone(runs[0]!, attempt)]);
    db.every('daily', '1d', ({ attempt, tx }) => [
      tx.increment('done'),
      postpone(runs[1]!, attempt),
    ]);
    await cluster.advance('10s');
    for (const seen of runs) assert.equal(seen.join(' '), '1@0 1@2 1@4 1@6 1@8');
    assert.deepEqual([await db.get('done'), warnings], ['2', []]);
  });

  it("has the context of its worker, and never another job's", async (t) => {
    const { cluster } = await start();
    const db = cluster.connect();
    const queue = db.queue<number>('q');
    const storage = new AsyncLocalStorage();
    t.after(() => storage.disable());
    for (let n = 0; n < 6; n++) await queue.add(n);
    const seen: unknown[][] = [];
    const handler = async (n: number) => {
      const before = storage.getStore();
      storage.enterWith(n);
      await sleep(db, 10);
      seen.push([before, storage.getStore() === n]);
    };
    storage.run('worker', () => queue.work(handler, { concurrency: 3 }));
    await cluster.advance('1s');
    assert.deepEqual(seen, Array(6).fill(['worker', true]));
  });

  it('is reported on the channel dkvs:job', async (t) => {
    const { cluster } = await start();
    const db = cluster.connect();
    const reports: JobReport[] = [];
    const listener = (report: unknown) => reports.push(report as JobReport);
    subscribe('dkvs:job', listener);
    t.after(() => unsubscribe('dkvs:job', listener));
    const errors = [new PostponeError(0), new UnavailableError('down'), new Error('bug')];
    const queue = db.queue('q', { backoff: 0 });
    queue.work(() => (errors.length > 0 ? Promise.reject(errors.shift()) : sleep(db, 300)), quiet);
    await queue.add('secret', { id: 'a' });
    await cluster.advance('1s');
    const schedule = db.every('tick', 100, () => void schedule.close());
    await cluster.advance('1s');
    assert.deepEqual(
      reports.map((one) =>
        [one.kind, one.name, one.attempt, one.outcome, one.error?.message].join(),
      ),
      [
        'queue,q,1,postponed,',
        'queue,q,1,setback,down',
        'queue,q,1,failed,bug',
        'queue,q,2,finished,',
        'schedule,tick,1,finished,',
      ],
    );
    const { calls, durationMs, id } = reports[3]!;
    assert.deepEqual([id, calls, Math.round(durationMs / 100)], ['a', 1, 3]);
  });

  for (const lease of ['30s', '600ms']) {
    for (const readsFirst of [false, true]) {
      if (readsFirst && lease !== '30s') continue;
      const when = readsFirst ? 'after a read' : 'at once';
      it(`isn't blamed for others that block the process ${when}, with a lease of ${lease}`, async () => {
        const { cluster, warnings } = await start();
        const db = cluster.connect();
        // As in a real process, blocked time counts for leases, but not for the timeouts of calls.
        const { host } = db['caller'];
        const clock = host.leaseClock;
        let blockedMs = 0;
        const leaseClock: typeof clock = {
          now: () => clock.now() + blockedMs,
          timer: (atMs, callback) => clock.timer(atMs - blockedMs, callback),
        };
        Object.assign(host, { leaseClock });
        const queue = db.queue('q', { attempts: 1, lease, timeout: '1s' });
        await Promise.all(Array.from({ length: 20 }, () => queue.add(1)));
        const handler = async () => {
          if (readsFirst) await db.get('key');
          blockedMs += 100;
        };
        queue.work(handler, { concurrency: 20 });
        await cluster.advance('3s');
        assert.deepEqual([blockedMs, warnings, await allKeys(db)], [2000, [], []]);
      });
    }
  }
});

it('queue.get finds a job in each state', { skip: slow }, async () => {
  const { cluster } = await start();
  const db = cluster.connect();
  const queue = db.queue<string>('q', { backoff: '1m' });
  const ids = ['finished', 'delayed', 'running', 'waiting'];
  for (const id of ids) await queue.add(id, { id });
  queue.work((id) => {
    if (id === 'delayed') throw new Error('{"deaths":9,"reserved":true}');
    return id === 'running' && forever();
  }, quiet);
  await cluster.advance('1s');
  const [finished, delayed, running, waiting] = await Promise.all(ids.map((id) => queue.get(id)));
  const plain = (id: string, attempts: number) => {
    const nothing = { dueAt: null, failedAt: null, error: null, stack: null };
    return { id, payload: id, state: id, attempts, ...nothing };
  };
  assert.deepEqual([finished, running, waiting], [null, plain('running', 1), plain('waiting', 0)]);
  const nowMs = 1000 * Number((await db.call<string[]>('TIME'))[0]);
  const { attempts, dueAt, error, stack, state } = delayed!;
  assert.deepEqual([state, attempts, Math.round((dueAt! - nowMs) / 10_000)], ['delayed', 1, 6]);
  assert.ok(stack!.startsWith(`Error: ${error}\n`));
  await assert.rejects(queue.get(''), UsageError);
});
