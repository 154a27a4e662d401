import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Redis, Cluster as RedisCluster } from 'ioredis';
import { missingTool } from '../../tools.ts';
import { sleep, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { forIoredisCluster, forNodeRedisCluster } from '../endpoint.ts';
import { RawLink } from '../raw-link.ts';
import { closableCluster } from './client-drivers.ts';
import { ENTRANCES } from './entrances.ts';
import type { Words } from './generated-commands.ts';
import { RedisServer } from './redis-server.ts';

/** What one client waits with, and what another one does meanwhile. */
const scenes: readonly (readonly [waiting: string, ...meanwhile: string[]])[] = [
  ['BLPOP a b 0', 'RPUSH b x y'],
  ['BRPOP a b 0', 'RPUSH b x y'],
  ['BLMPOP 0 2 a b LEFT COUNT 5', 'RPUSH b x y'],
  ['BLMOVE a b LEFT RIGHT 0', 'RPUSH b 1', 'RPUSH a x y'],
  ['BLMOVE a b LEFT RIGHT 0', 'SET b v', 'RPUSH a x'],
  ['BRPOPLPUSH a a 0', 'RPUSH a x y'],
  ['BZPOPMIN a b 0', 'ZADD b 2.5 x 1 y'],
  ['BZPOPMAX a b 0', 'ZADD b 2.5 x 1 y'],
  ['BZMPOP 0 2 a b MAX COUNT 5', 'ZADD b 2.5 x 1 y'],
  ['BLPOP a 0', 'SET a v', 'DEL a', 'ZADD a 1 m', 'DEL a', 'RPUSH b x', 'RENAME b a'],
  ['BLPOP a 0.05'],
  ['BLMOVE a b LEFT RIGHT 0.05'],
  ['BZMPOP 0.05 1 a MIN'],
  ['XREAD BLOCK 0 STREAMS a b $ $', 'XADD b 1-1 f v'],
  ['XREAD BLOCK 20 STREAMS a $'],
  ['XREADGROUP GROUP g c BLOCK 0 STREAMS s >', 'XADD s 1-1 f v'],
  ['XREADGROUP GROUP g c BLOCK 20 STREAMS s >'],
  ['XREADGROUP GROUP g c BLOCK 0 STREAMS s 0'],
  ['BLPOP a x', 'PING'],
  ['BLPOP a -1', 'PING'],
  ['BLMOVE a b LEFT x 1', 'PING'],
  ['XREAD BLOCK -1 STREAMS a $', 'PING'],
];
const PREPARATION = ['FLUSHALL', 'XGROUP CREATE s g $ MKSTREAM'];
const KEYS = ['a', 'b', 's'];

const words = (line: string): Words => line.split(' ');

/** Plays a scene. @returns the reply to the waiting client, and what is left */
async function play(
  [waiting, ...meanwhile]: readonly [string, ...string[]],
  open: () => Promise<RawLink>,
  hasBlocked: (other: RawLink) => Promise<boolean>,
): Promise<readonly string[]> {
  const [client, other] = [await open(), await open()];
  await other.ask(PREPARATION.map(words));
  const reply = client.ask([words(waiting)]);
  if (meanwhile.length > 0 && meanwhile[0] !== 'PING') {
    await until(
      () => hasBlocked(other),
      () => waiting,
    );
  }
  for (const line of meanwhile) await other.ask([words(line)]);
  const [heard] = await reply;
  const left = await other.ask(KEYS.map((key) => ['EXISTS', key]));
  client.close();
  other.close();
  return [heard!, ...left].map(String);
}

const isBlocked = async (link: RawLink): Promise<boolean> => {
  const [info] = await link.ask([['INFO', 'clients']]);
  return /blocked_clients:1\r/.test(String(info));
};

describe('clients that wait', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ withGateway: true, flags: () => ['--allow-flushall'] });
    await cluster.levelRaised();
  });
  after(() => cluster.close());

  for (const { title, endpointOf } of ENTRANCES) {
    it(`get what redis-server gives them, byte for byte, ${title}`, {
      skip: missingTool('redis-server'),
    }, async () => {
      const redis = await RedisServer.startNewest();
      const at = endpointOf(cluster, await cluster.leader(), 'admin');
      const openHere = async () => new RawLink(await at.dial());
      try {
        for (const scene of scenes) {
          const [ours, theirs] = [
            await play(scene, openHere, isBlocked),
            await play(scene, () => redis.connect(), isBlocked),
          ];
          assert.deepEqual(ours, theirs, scene.join(' · '));
        }
      } finally {
        await redis.stop();
      }
    });
  }

  it('go on when their leader is killed, and get each element once', async () => {
    const nodes = cluster.atNodes();
    const pushed = new Set<string>();
    const taken: string[] = [];
    /** A connection that breaks may have lost an element. */
    let broken = 0;
    let isOver = false;
    // Without a delay, it sends no element twice.
    const open = () => {
      const client = new RedisCluster(...forIoredisCluster(nodes, { retryDelayOnFailover: 0 }));
      client.on('error', () => {});
      return client;
    };
    const workers = Array.from({ length: 4 }, open);
    const other = closableCluster(forNodeRedisCluster(nodes));
    other.on('error', () => {});
    await other.connect();
    const takes: readonly (() => Promise<unknown>)[] = [
      ...workers.map((worker) => () => worker.blpop('queue', 1)),
      () => other.sendCommand('queue', false, ['BLPOP', 'queue', '1']),
    ];
    const work = takes.map(async (take) => {
      while (!isOver) {
        const reply = await take().catch(() => {
          broken++;
          return sleep(20);
        });
        if (Array.isArray(reply)) taken.push(String(reply[1]));
      }
    });
    const producer = open();
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 100; i++) {
        const element = `${round}.${i}`;
        const isPushed = await producer.rpush('queue', element).then(
          () => true,
          // ioredis fails each command at once while it looks for the new leader.
          () => sleep(20).then(() => false),
        );
        if (isPushed) pushed.add(element);
        if (i !== 50) continue;
        const leader = await cluster.leader();
        await cluster.kill(leader);
        await cluster.start(leader);
      }
    }
    const plain = new Redis(cluster.atNode(await cluster.leader()).ioredis);
    await until(
      async () => (await plain.exists('queue')) === 0,
      () => 'the queue is never empty',
    );
    isOver = true;
    await Promise.all(work);
    for (const client of [...workers, producer, plain]) client.disconnect();
    other.destroy();
    const missing = [...pushed].filter((element) => !taken.includes(element));
    assert.ok(missing.length <= broken, `lost: ${missing.join(' ')}, ${broken} broken connections`);
    assert.deepEqual(
      taken.filter((element, i) => taken.indexOf(element) !== i),
      [],
      'taken twice',
    );
    assert.ok(taken.length > 200);
  });
});
