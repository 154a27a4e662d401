import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { Cluster as IoredisCluster } from 'ioredis';
import { createClient, WatchError } from 'redis';
import { Prng } from '../../../src/base/prng.ts';
import { World } from '../../replica/world.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { forIoredisCluster } from '../endpoint.ts';
import type { Words } from './generated-commands.ts';
import { RedisServer } from './redis-server.ts';

const SESSIONS = 150;
const COMMANDS = 30;

/** Each is in a hash slot of its own, so that a removal concerns one key. */
const KEYS = ['a', 'b', 'c'];

/** Commands of transactions and others, often in the wrong place. A rejected MULTI is missing: here, the
 *  commands after it are rejected too. */
function anyCommand(random: Prng): Words {
  const pick = <T>(from: readonly T[]): T => from[random.below(from.length)]!;
  const key = pick(KEYS);
  const control = ['MULTI', 'MULTI', 'EXEC', 'EXEC', 'EXEC', 'DISCARD', 'UNWATCH', 'RESET'];
  if (random.below(3) === 0) return [pick(control)];
  return pick<Words>([
    ['WATCH', key],
    ['WATCH', key, pick(KEYS)],
    ['SET', key, pick(['1', 'x', '9223372036854775807'])],
    ['INCR', key],
    ['INCRBY', key, pick(['2', 'x'])],
    ['GET', key],
    ['DEL', key],
    ['MGET', key, 'missing'],
    ['GETDEL', key],
    ['APPEND', key, '1'],
    ['RENAME', key, pick(KEYS)],
    ['EXPIRE', key, '1000'],
    ['PERSIST', key],
    ['PING'],
    ['ECHO', 'x'],
    ['CLIENT', 'GETNAME'],
    pick<Words>([
      ['NOSUCH', 'x'],
      ['GET'],
      ['EXEC', 'now'],

      ['WATCH'],
      ['SET', key],
    ]),
  ]);
}

describe('transactions', () => {
  const skip = missingTool('redis-server');

  it(`get the replies of Redis, in ${SESSIONS} generated sessions of two clients`, {
    skip,
  }, async () => {
    const redis = await RedisServer.startNewest();
    after(() => redis.stop());
    const theirs = [await redis.connect(), await redis.connect()];
    const world = new World(firstSeed, 1);
    world.startAll();
    const leader = world.elect();
    world.run(500);
    const ours = [world.client(leader), world.client(leader)];
    const random = new Prng(firstSeed);
    for (let session = 0; session < SESSIONS; session++) {
      const story: string[] = [];
      const both = async (client: number, words: Words) => {
        ours[client]!.heard = '';
        ours[client]!.ask(...words);
        const [reply] = await theirs[client]!.ask([words]);
        story.push(`${client}: ${words.join(' ')} -> ${JSON.stringify(ours[client]!.heard)}`);
        assert.equal(ours[client]!.heard, reply!.toString('latin1'), story.join('\n'));
      };
      for (const client of [0, 1]) await both(client, ['RESET']);
      await both(0, ['DEL', ...KEYS]);
      for (let i = 0; i < COMMANDS; i++) {
        const client = random.below(4) === 0 ? 1 : 0;
        const words = anyCommand(random);
        await both(client, words);
        // Only here, EXEC runs nothing after a WATCH that was refused.
        if (words[0] === 'WATCH' && ours[client]!.heard?.startsWith('-')) {
          await both(client, ['RESET']);
        }
      }
    }
    for (const link of theirs) link.close();
  });

  it('of ioredis and node-redis work, also with WATCH', () =>
    withCluster({}, async (cluster) => {
      const leader = cluster.atNode(await cluster.leader());
      const ioredis = new IoredisCluster(...forIoredisCluster(cluster.atNodes()));
      assert.deepEqual(await ioredis.multi().set('{a}1', '1').incr('{a}1').exec(), [
        [null, 'OK'],
        [null, 2],
      ]);
      ioredis.disconnect();
      const [client, other] = await Promise.all(
        [0, 1].map(() => createClient(leader.nodeRedis).connect()),
      );
      assert.deepEqual(await client!.multi().set('k', '1').get('k').exec(), ['OK', '1']);
      await client!.watch('k');
      assert.deepEqual(await client!.multi().incr('k').exec(), [2]);
      await client!.watch('k');
      await other!.incr('k');
      await assert.rejects(client!.multi().incr('k').exec(), WatchError);
      client!.destroy();
      other!.destroy();
    }));

  it('of ioredis find the next leader, each as a whole', () =>
    withCluster({}, async (cluster) => {
      const ioredis = new IoredisCluster(...forIoredisCluster(cluster.atNodes()));
      ioredis.on('error', () => {});
      const increment = () => ioredis.multi().incr('{k}1').incr('{k}2').exec();
      assert.deepEqual((await increment())?.at(-1), [null, 1]);
      await killLeader(cluster);
      await until(
        async () => {
          const replies = await increment().catch(() => null);
          return replies?.every(([error]) => error === null) === true;
        },
        () => 'ioredis to find the new leader',
      );
      const [one, two] = await Promise.all([ioredis.get('{k}1'), ioredis.get('{k}2')]);
      assert.equal(one, two);
      ioredis.disconnect();
    }));

  it('are applied whole or not at all when the leader is killed', () =>
    withCluster({}, async (cluster) => {
      const counts = { applied: 0, unknown: 0 };
      let isOver = false;
      const write = async (i: number) => {
        const client = cluster.connect(2000);
        while (!isOver) {
          try {
            await client.transaction([
              ['INCR', 'a'],
              ['SET', `last:${i}`, 'x'],
              ['INCR', 'b'],
            ]);
            counts.applied++;
          } catch (error) {
            if ((error as { code?: string }).code === 'UNKNOWN') counts.unknown++;
          }
        }
        client.close();
      };
      const writers = [0, 1, 2, 3].map(write);
      const more = async () => {
        const before = counts.applied;
        await until(
          () => counts.applied > before + 50,
          () => `transactions: ${JSON.stringify(counts)}`,
        );
      };
      await more();
      await killLeader(cluster);
      await more();
      isOver = true;
      await Promise.all(writers);
      const replies = await cluster.client.transaction([
        ['GET', 'a'],
        ['GET', 'b'],
      ]);
      const [a, b] = replies!.map((reply) =>
        Number(Buffer.from((reply as { bytes: Uint8Array }).bytes)),
      );
      assert.equal(a, b);
      assert.ok(
        a! >= counts.applied && a! <= counts.applied + counts.unknown,
        `${a} of ${JSON.stringify(counts)}`,
      );
    }));
});

async function killLeader(cluster: Cluster): Promise<void> {
  await cluster.kill(await cluster.leader());
}
