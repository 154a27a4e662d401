import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { ROOT } from '../../structure/sources.ts';
import { mayMiss } from '../../tools.ts';
import { Cluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { DKVS, Program } from '../program.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';

/** `npm run packages -- --install` puts BullMQ there. */
const cwd = join(ROOT, 'build', 'packages');
const skip =
  !existsSync(join(cwd, 'node_modules', 'bullmq')) &&
  mayMiss('bullmq', 'npm run packages -- --install was not run');

const preamble = (at: Endpoint) => `
  import assert from 'node:assert/strict';
  import { FlowProducer, Queue, Worker } from 'bullmq';
  import Redis from 'ioredis';
  const connection = ${JSON.stringify(at.ioredis)};
  const redis = new Redis(connection);
  const queue = new Queue('q', { connection });
  /** Runs a worker until it has completed this many jobs. */
  const work = (count, options) => new Promise((resolve, reject) => {
    new Worker('q', async () => {}, { connection, ...options })
      .on('completed', () => --count === 0 && resolve())
      .on('failed', (_, error) => reject(error))
      .on('error', reject);
  });`;

/** Runs a program that uses BullMQ with one node, which has the default limits and the smallest heap. */
async function runWithNode(entrance: Entrance, source: string): Promise<void> {
  const [node, script] = DKVS;
  const cluster = await Cluster.start({
    ...entrance.options,
    size: 1,
    program: () => [node, '--max-old-space-size=256', script],
  });
  let program: Program | null = null;
  try {
    await cluster.levelRaised();
    const whole = `${preamble(entrance.endpointOf(cluster, 'n1', 'admin'))} ${source} process.exit(0);`;
    program = new Program([node, '--input-type=module', '-e', whole], { cwd });
    assert.equal(await program.ended(), 0);
  } finally {
    await program?.end('SIGKILL');
    await cluster.close();
  }
}

function testLimits(entrance: Entrance): void {
  const run = (source: string) => runWithNode(entrance, source);

  it('adds a job of 4 MB, a bulk of 1,000 jobs of 4 kB, and a flow of 5,000 children', () =>
    run(`
      const { id } = await queue.add('large', 'x'.repeat(4e6));
      assert.equal((await queue.getJob(id)).data.length, 4e6);
      await queue.addBulk(Array(1000).fill({ name: 'bulk', data: 'x'.repeat(4000) }));
      const children = Array(5000).fill({ name: 'child', queueName: 'q', data: 'x'.repeat(1000) });
      await new FlowProducer({ connection }).add({ name: 'parent', queueName: 'q', children });
      assert.equal(await queue.getWaitingCount(), 6001);`));

  it('trims 60,000 finished jobs at once', () =>
    run(`
      const finish = \`for i = ARGV[1] + 1, ARGV[1] + 10000 do
        redis.call('HSET', 'bull:q:old' .. i, 'name', 'mail', 'data', '{}', 'finishedOn', i)
        redis.call('ZADD', 'bull:q:completed', i, 'old' .. i) end\`;
      for (let from = 0; from < 60_000; from += 10_000) await redis.eval(finish, 0, from);
      await queue.add('mail', {}, { removeOnComplete: 1000 });
      await work(1, { lockDuration: 600_000 });
      assert.equal(await queue.getCompletedCount(), 1000);`));

  it('empties the queue that has filled maxmemory', () =>
    run(`
      await redis.config('SET', 'maxmemory', '100kb');
      let jobs = 0;
      await assert.rejects(async () => {
        for (; ; jobs++) await queue.add('mail', 'x'.repeat(500), { removeOnComplete: true });
      }, /OOM/);
      await work(jobs, { concurrency: 10, skipStalledCheck: true });
      assert.equal(await queue.getWaitingCount(), 0);`));
}

for (const entrance of ENTRANCES)
  describe(`BullMQ at the limits, ${entrance.title}`, { skip }, () => testLimits(entrance));
