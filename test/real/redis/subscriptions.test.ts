import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { Connection } from '../../../src/gateway/connections/connection.ts';
import { Front } from '../../gateway/generated/front.ts';
import type { SimClient, World } from '../../replica/world.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { sleep } from '../../until.ts';
import type { RawLink } from '../raw-link.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';
import { ReferenceServer } from './reference-server.ts';

const SESSIONS = 60;
const COMMANDS = 40;
const CLIENTS = 3;
const PATIENCE_MS = 60_000;

const CHANNELS = ['a', 'b', 'ab', ''];
const PATTERNS = ['a*', '*b', '[ab]', 'a'];

type Words = readonly string[];

/** @param isQueueing after MULTI. There, PUBLISH runs before SUBSCRIBE, and CLIENT REPLY is an error. */
function anyCommand(random: Prng, isQueueing: boolean): Words {
  const pick = <T>(from: readonly T[]): T => from[random.below(from.length)]!;
  const some = (from: readonly string[]) =>
    Array.from({ length: 1 + random.below(3) }, () => pick(from));
  const publishing: readonly Words[] = [
    ['PUBLISH', pick(CHANNELS), 'text'],
    ['PUBLISH', pick(CHANNELS), ''],
    ['SPUBLISH', pick(CHANNELS), 'sharded'],
  ];
  // In a transaction of a Redis cluster, all keys and shard channels have one hash slot.
  const shardChannel = isQueueing ? 'a' : pick(CHANNELS);
  if (!isQueueing && random.below(3) === 0) return pick(publishing);
  return pick<Words>([
    ['SUBSCRIBE', ...some(CHANNELS)],
    ['SUBSCRIBE', ...some(CHANNELS)],
    ['PSUBSCRIBE', ...some(PATTERNS)],
    ['SSUBSCRIBE', shardChannel],
    ['UNSUBSCRIBE', ...some(CHANNELS)],
    ['PUNSUBSCRIBE', ...some(PATTERNS)],
    ['SUNSUBSCRIBE', shardChannel],
    ['UNSUBSCRIBE'],
    ['PUNSUBSCRIBE'],
    ['SUNSUBSCRIBE'],
    ['PING'],
    ['PING', 'hello'],
    ['GET', 'a'],
    ['ECHO', 'x'],
    ['MULTI'],
    ['MULTI'],
    ['EXEC'],
    ['EXEC'],
    ['EXEC'],
    ['DISCARD'],
    ['PUBSUB', 'NUMPAT'],
    ['PUBSUB', 'CHANNELS'],
    ['PUBSUB', 'SHARDCHANNELS', 'a*'],
    ['PUBSUB', 'CHANNELS', 'a', 'b'],
    ['PUBSUB', 'NUMSUB', ...CHANNELS],
    ['PUBSUB', 'SHARDNUMSUB', 'a', 'none'],
    ['PUBSUB', 'NUMPAT', 'x'],
    ['PUBSUB', 'NOSUCH'],
    ['PUBSUB'],
    ['SUBSCRIBE'],
    ['NOSUCH'],
    isQueueing ? ['PING'] : ['CLIENT', 'REPLY', pick(['ON', 'ON', 'OFF', 'SKIP'])],
  ]);
}

/** A client of both servers. */
class Pair {
  private readonly ours: SimClient;
  private readonly theirs: RawLink;
  /** What the last comparison showed. */
  shown = '';
  isQueueing = false;

  constructor(ours: SimClient, theirs: RawLink) {
    this.ours = ours;
    this.theirs = theirs;
  }

  send(words: Words): void {
    this.ours.heard ??= '';
    this.ours.send(...words.map(bytesOf));
    this.theirs.send([words]);
  }

  /** Raises the number that DKVS has just replied. */
  addToReply(count: number): void {
    this.ours.heard = this.ours.heard!.replace(/(?<=:)\d+(?=\r\n)/, (n) => `${Number(n) + count}`);
  }

  /** Switches to RESP3. The servers introduce themselves with different words. */
  async greet(world: World): Promise<void> {
    this.send(['HELLO', '3']);
    world.run(20);
    while (!this.theirs.heard.endsWith('modules\r\n*0\r\n')) await sleep(1);
    this.ours.heard = '';
    this.theirs.takeHeard();
  }

  /** Redis iterates over subscriptions in the order of a hash table, so the bytes may have another
   *  order. */
  async compare(): Promise<boolean> {
    const ours = this.ours.heard ?? '';
    for (let waited = 0; this.theirs.heard.length < ours.length && waited < PATIENCE_MS; waited++) {
      await sleep(1);
    }
    const theirs = this.theirs.heard;
    this.ours.heard = '';
    this.theirs.takeHeard();
    this.shown = `here  ${JSON.stringify(ours)}\nredis ${JSON.stringify(theirs)}`;
    return ours === theirs || sorted(ours) === sorted(theirs);
  }

  close(): void {
    this.ours.abandon();
    this.theirs.close();
  }
}

const sorted = (text: string): string => [...text].sort().join('');

/** The receivers that a PUBLISH omits according to the manual: those that stay at a follower. A gateway
 *  adds them itself, unless it only relays the publisher's bytes. */
function omittedReceivers(world: World, client: number, [name, channel]: Words): number {
  if (!(world instanceof Front) || !name!.endsWith('PUBLISH')) return 0;
  const { connections } = world.gateway as unknown as { connections: Set<Connection> };
  const { activity, context, link } = [...connections].slice(-CLIENTS)[client]!;
  if (activity !== 'relayed') return 0;
  return context.pinned.receiversOf(channel!, name === 'SPUBLISH', link!.node);
}

function compareSessions(entrance: Entrance): void {
  const skip = missingTool('redis-server');

  it(`get the bytes of Redis, in ${SESSIONS} generated sessions of ${CLIENTS} clients`, {
    skip,
  }, async () => {
    const redis = await ReferenceServer.start();
    after(() => redis.close());
    const setup = await redis.connect();
    await setup.askText(['CLUSTER', 'ADDSLOTSRANGE', '0', '16383']);
    const get = ['GET', 'missing'];
    while ((await setup.askText(get)).startsWith('-CLUSTERDOWN')) await sleep(10);
    const { world, connect } = entrance.simulate(firstSeed);
    const random = new Prng(firstSeed);
    for (let session = 0; session < SESSIONS; session++) {
      const pairs: Pair[] = [];
      const story: string[] = [];
      const both = async (client: number, words: Words) => {
        const pair = pairs[client]!;
        pair.send(words);
        world.run(20);
        pair.addToReply(omittedReceivers(world, client, words));
        // After CLIENT REPLY OFF, no reply shows that Redis has run the command, and the next one, from
        // another connection, could overtake it. Redis answers this PING only after all earlier input.
        await setup.askText(['PING']);
        story.push(`${client}: ${words.join(' ')}`);
        for (const [i, other] of pairs.entries()) {
          assert.ok(await other.compare(), `${story.join('\n')}\nclient ${i}:\n${other.shown}`);
        }
        if (words[0] === 'MULTI') pair.isQueueing = true;
        if (words[0] === 'EXEC' || words[0] === 'DISCARD') pair.isQueueing = false;
      };
      for (let client = 0; client < CLIENTS; client++) {
        pairs.push(new Pair(connect(), await redis.connect()));
        // `omittedReceivers` finds a client by the order in which the gateway has accepted them.
        world.run(20);
        if (random.below(2) === 0) {
          story.push(`${client}: HELLO 3`);
          await pairs[client]!.greet(world);
        }
      }
      for (let i = 0; i < COMMANDS; i++) {
        const client = random.below(CLIENTS);
        await both(client, anyCommand(random, pairs[client]!.isQueueing));
      }
      for (const pair of pairs) pair.close();
      world.run(20);
    }
    setup.close();
  });
}

for (const entrance of ENTRANCES)
  describe(`subscriptions ${entrance.title}`, () => compareSessions(entrance));
