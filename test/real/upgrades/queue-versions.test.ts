import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import {
  type connect,
  type Database,
  PermanentError,
  PostponeError,
} from '../../../src/api/index.ts';
import { OneNode } from '../../client/database/one-node.ts';
import { allKeys, forever } from '../../client/jobs/helpers.ts';
import { LAST_RELEASE } from '../../releases.ts';
import { until } from '../../until.ts';
import { importFromRelease, missingRelease } from '../upgrade-build.ts';

const quiet = { onProblem: () => {} };

describe('the library of the last release beside this one', {
  skip: missingRelease(LAST_RELEASE.commit),
}, () => {
  const node = new OneNode();
  const opened: Database[] = [];
  let released: { connect: typeof connect };
  const versions = {
    old: () => opened[opened.push(released.connect(node.address, { timeout: '30s' })) - 1]!,
    new: () => node.connect(),
  };
  const waitFor = (what: string, condition: () => Promise<boolean>) => until(condition, () => what);

  before(async () => {
    released = await importFromRelease(LAST_RELEASE.commit, ['api/index.ts']);
  });
  after(() => {
    for (const db of opened) db.close();
  });

  it('shares a queue whose jobs fail, conflict and are postponed', async () => {
    const clients = [versions.old(), versions.new()];
    const db = clients[1]!;
    const seenBy = [new Set<number>(), new Set<number>()];
    const workers = clients.map((client, i) =>
      client.queue<number>('both', { attempts: 2, backoff: 1, lease: '5m' }).work(
        async (n, { attempt, tx }) => {
          seenBy[i]!.add(n);
          // Only an old worker can move these jobs on.
          if (client === db && n % 4 === 0) throw new PostponeError(5);
          if (attempt === 1 && n % 3 === 0) throw new Error('no luck');
          tx.set('count', Number(await tx.get('count')) + 1);
        },
        { concurrency: 2, ...quiet },
      ),
    );
    let added = 0;
    while (added < 60 || ![...seenBy[0]!].some((n) => seenBy[1]!.has(n)))
      await clients[added % 2]!.queue('both').add(added++);
    await waitFor('all jobs', async () => (await db.hash('both:queue:jobs').size()) === 0);
    await Promise.all(workers.map((worker) => worker.close()));
    assert.deepEqual([Number(await db.get('count')), await allKeys(db)], [added, ['count']]);
  });

  for (const [first, second] of [
    ['old', 'new'],
    ['new', 'old'],
  ] as const) {
    it(`hands a job and a run from a dead ${first} process to the ${second} one`, async () => {
      const [dying, db] = [versions[first](), versions[second]()];
      const options = { attempts: 2, lease: '1h' };
      const [started, attempts]: [number[], number[]] = [[], []];
      await db.queue(first).add(1, { id: 'a' });
      dying.queue(first, options).work(() => started.push(0) && forever(), quiet);
      dying.every(
        first,
        50,
        { lease: '1h', ...quiet },
        ({ due }) => started.push(due) && forever(),
      );
      await waitFor('both have started', async () => started.length === 2);
      dying.close();
      // The leases end now. Short ones could also end by themselves on a busy machine.
      await db.call('ZADD', `${first}:queue:running`, 1, 'a');
      await db.call('HSET', `${first}:schedule`, 'expires', 1);
      const worker = db.queue(first, options).work((_, { attempt }) => {
        attempts.push(attempt);
        void worker.close();
      });
      const schedule = db.every(first, 50, ({ attempt, due }) => {
        if (started.includes(due)) attempts.push(attempt);
        void schedule.close();
      });
      await Promise.all([worker.ended, schedule.ended]);
      assert.deepEqual(attempts, [2, 2]);
    });
  }

  it("reads and retries the other's failed jobs", async () => {
    const [old, current] = [versions.old(), versions.new()].map((db) =>
      db.queue('bad', { attempts: 1 }),
    );
    await old!.add(1, { id: 'a' });
    for (const [failing, other] of [
      [old!, current!],
      [current!, old!],
    ] as const) {
      const worker = failing.work(() => Promise.reject(new PermanentError('no luck')), quiet);
      await waitFor('the failure', async () => (await other.counts()).failed === 1);
      await worker.close();
      for (const job of [(await other.failed().next()).value, await current!.get('a')])
        assert.deepEqual([job?.attempts, job?.error], [1, 'no luck']);
      assert.equal(await other.retry('a'), true);
    }
  });

  it('shares a schedule, and runs no period twice', async () => {
    const [old, db] = [versions.old(), versions.new()];
    const dues: number[] = [];
    const postponed = new Set<number>();
    let [own, handedOver] = [0, 0];
    const schedules = [
      old.every('tick', 20, { lease: '5m' }, ({ due }) => {
        dues.push(due);
        if (postponed.has(due)) handedOver++;
      }),
      db.every('tick', 20, { lease: '5m' }, ({ due }) => {
        if (due % 40 === 0 && postponed.add(due)) throw new PostponeError(10);
        dues.push(due);
        own++;
      }),
    ];
    await waitFor('runs of both', async () => own >= 3 && handedOver >= 3);
    await Promise.all(schedules.map((schedule) => schedule.close()));
    assert.ok(
      dues.every((due, i) => i === 0 || due > dues[i - 1]!),
      String(dues),
    );
  });
});
