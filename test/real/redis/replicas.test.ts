import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, afterEach, before, describe, it } from 'node:test';
import { missingTool } from '../../tools.ts';
import { sleep, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { commandsOf } from '../commands-of.ts';
import type { Endpoint } from '../endpoint.ts';
import { closeDrivers, type Driver, ioredisCluster, nodeRedisCluster } from './client-drivers.ts';

/** Clients that send reads to followers, and whether they also send them to the leader. */
const clients: readonly [
  name: string,
  open: (nodes: readonly Endpoint[]) => Driver | Promise<Driver>,
  leaderReads: boolean,
][] = [
  ['ioredis, scaleReads: slave', (nodes) => ioredisCluster(nodes, { scaleReads: 'slave' }), false],
  ['ioredis, scaleReads: all', (nodes) => ioredisCluster(nodes, { scaleReads: 'all' }), true],
  [
    'node-redis, useReplicas',
    (nodes) => nodeRedisCluster(nodes, { useReplicas: true, ...quickRefresh }),
    true,
  ],
];
/** Recommended by docs/from-redis/other-modes.md. */
const quickRefresh = { topologyRefreshOnReconnectionAttemptStrategy: 50 };
const WRITES = 100;

// Even if a test fails.
afterEach(closeDrivers);

describe('Redis clients that read from followers', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start();
  });
  after(() => cluster.close());

  for (const [name, open, leaderReads] of clients) {
    it(`${name}: every follower answers, and sees every earlier write`, async () => {
      const driver = await open(cluster.atNodes());
      const leader = await cluster.leader();
      const counts = () => Promise.all(cluster.names.map((node) => commandsOf(cluster, node)));
      const earlier = await counts();
      for (let i = 0; i < WRITES; i++) {
        await driver.set('k', String(i));
        const values = Array.from({ length: 6 }, () => driver.get('k'));
        assert.deepEqual(await Promise.all(values), Array(6).fill(String(i)));
      }
      const later = await counts();
      for (const [i, node] of cluster.names.entries()) {
        const count = later[i]! - earlier[i]!;
        if (node !== leader) assert.ok(count >= WRITES, `${node} got ${count} commands`);
        else if (!leaderReads) assert.ok(count < 2 * WRITES, `the leader got ${count} commands`);
      }
    });

    it(`${name}: no read is older than an earlier one while nodes die and start`, async () => {
      const driver = await open(cluster.atNodes());
      let written = 0;
      let reads = 0;
      let isOver = false;
      const errors = new Set<string>();
      const repeat = async (action: () => Promise<void>) => {
        while (!isOver) {
          await action().catch((error: Error) => {
            if (error.name === 'AssertionError') throw error;
            errors.add(error.message);
          });
          await sleep(2);
        }
      };
      const key = name.replaceAll(/\W/g, '-');
      const write = async () => {
        const next = written + 1;
        await driver.set(key, String(next));
        written = next;
      };
      const read = async () => {
        const atLeast = written;
        const value = Number(await driver.get(key));
        assert.ok(value >= atLeast, `read ${value} after ${atLeast} was written`);
        reads++;
      };
      const running = Promise.all([repeat(write), repeat(read), repeat(read)]);
      const progress = async () => {
        const [moreReads, moreWrites] = [reads + 50, written + 25];
        await Promise.race([
          running,
          until(
            () => (reads >= moreReads && written >= moreWrites) || null,
            () => `reads and writes; ${[...errors].join(', ')}`,
          ),
        ]);
      };
      await progress();
      for (const isLeader of [false, true]) {
        const leader = await cluster.leader();
        const victim = isLeader ? leader : cluster.others(leader)[0]!;
        await cluster.kill(victim);
        await progress();
        await cluster.start(victim);
        await cluster.caughtUp([victim]);
      }
      await progress();
      isOver = true;
      await running;
    });
  }

  it('redis-cli reads from a follower after READONLY', {
    skip: missingTool('redis-cli'),
  }, async () => {
    await cluster.client.command(['SET', 'greeting', 'hello']);
    const [follower] = cluster.others(await cluster.leader());
    const input = 'GET greeting\nREADONLY\nGET greeting\nSET greeting x\nREADWRITE\nGET greeting\n';
    const output = execFileSync('redis-cli', cluster.atNode(follower!).redisCli, {
      input,
      encoding: 'utf8',
    });
    const lines = output.split('\n').filter((line) => line !== '');
    const moved = /^MOVED \d+ 127\.0\.0\.1:\d+$/;
    assert.equal(lines.length, 6, output);
    for (const i of [0, 3, 5]) assert.match(lines[i]!, moved);
    assert.deepEqual([lines[1], lines[2], lines[4]], ['OK', 'hello', 'OK']);
  });
});
