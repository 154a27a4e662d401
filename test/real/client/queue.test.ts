import assert from 'node:assert/strict';
import { it } from 'node:test';
import { connect } from '../../../src/api/index.ts';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { Program } from '../program.ts';

const JOBS = 1000;
const KILLS = 3;
const LIBRARY = new URL('../../../src/api/index.js', import.meta.url).href;

/** Every seventh job fails twice after its write. Each worker has its own idea of the date. */
const workerSource = (cluster: Cluster, skewMs: number) => `
  import { setTimeout as sleep } from 'node:timers/promises';
  const realNow = Date.now;
  Date.now = () => realNow() + ${skewMs};
  const { connect } = await import(${JSON.stringify(LIBRARY)});
  const db = connect(${JSON.stringify(cluster.addresses)}, ${JSON.stringify(cluster.libraryOptions())});
  const queue = db.queue('jobs', { attempts: 1000, backoff: 20, lease: '3s' });
  queue.work(async (n, { attempt, tx }) => {
    tx.increment('counter');
    tx.in(db.setOf('seen')).add(n);
    await sleep(n % 20);
    if (n % 7 === 0 && attempt < 3) throw new Error('no luck');
  }, { concurrency: 20, onProblem: () => {} });`;

it('each job is counted once, through kills of leaders and workers', () =>
  withCluster({}, async (cluster) => {
    const db = connect(cluster.addresses, { ...cluster.libraryOptions(), timeout: '2m' });
    const queue = db.queue<number>('jobs');
    const startWorker = (i: number) => {
      const source = workerSource(cluster, ((i % 3) - 1) * 86_400_000);
      return new Program([process.execPath, '--input-type=module', '--eval', source]);
    };
    const counted = async () => Number(await db.get('counter'));
    const workers = [0, 1, 2].map(startWorker);
    let next = 0;
    try {
      for (let kill = 1; kill <= KILLS; kill++) {
        const [first, end] = [next, Math.round((JOBS * kill) / KILLS)];
        const adding: Promise<unknown>[] = [];
        const addUpTo = (last: number) => {
          for (; next < last; next++) adding.push(queue.add(next, { delay: next % 5 ? 0 : 300 }));
        };
        addUpTo(Math.round((first + 3 * end) / 4));
        await until(
          async () => (await counted()) > first + (end - first) / 10,
          () => 'the workers are busy',
        );
        const leader = await cluster.leader();
        addUpTo(end);
        await Promise.all([workers[kill % 3]!.end('SIGKILL'), cluster.kill(leader)]);
        workers[kill % 3] = startWorker(kill);
        await Promise.all([cluster.start(leader), ...adding]);
      }
      await until(
        async () => Object.values(await queue.counts()).every((count) => count === 0),
        () => 'the queue is empty',
      );
      assert.deepEqual([await counted(), await db.setOf('seen').size()], [JOBS, JOBS]);
      assert.deepEqual(
        (await db.call<string[]>('KEYS', '*')).filter((key) => /^jobs/.test(key)),
        [],
      );
    } finally {
      db.close();
      await Promise.all(workers.map((worker) => worker.end('SIGKILL')));
    }
  }));
