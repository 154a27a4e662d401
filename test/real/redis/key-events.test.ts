import assert from 'node:assert/strict';
import { after, describe, it } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { bulkIn, itemsOf } from '../../protocol/raw-replies.ts';
import { type SimClient, show, smallLimits, World } from '../../replica/world.ts';
import { firstSeed } from '../../seeds.ts';
import { missingTool } from '../../tools.ts';
import { sleep, until } from '../../until.ts';
import type { RawLink } from '../raw-link.ts';
import type { Words } from './generated-commands.ts';
import { RedisServer } from './redis-server.ts';

const COMMANDS = 1000;

const KEYS = ['a', 'b', 'c'];
const SETTINGS = ['KEA', 'KEAn', 'KEA', 'KEAn', 'E$', 'Kg', 'Kxn', 'KA', 'A', ''];
const PER_SETTING = 100;
/** Published after each command, so that the test knows that it has all events. */
const END = '__keyend__:end';

function anyCommand(random: Prng): Words {
  const pick = <T>(from: readonly T[]): T => from[random.below(from.length)]!;
  const key = pick(KEYS);
  const other = pick(KEYS);
  const condition = pick([[], [], ['NX'], ['XX'], ['GET']]);
  const later = pick([
    ['EX', '100'],
    ['PX', '100000'],
    ['PXAT', '99999999999999'],
  ]);
  return pick<Words>([
    ['SET', key, '1', ...condition],
    ['SET', key, 'x', ...condition, ...later],
    ['SET', key, '2', 'KEEPTTL'],
    ['SETNX', key, '3'],
    ['SETEX', key, '100', '4'],
    ['PSETEX', key, '100000', '5'],
    ['GETSET', key, '6'],
    ['GETDEL', key],
    ['GETEX', key],
    ['GETEX', key, ...later],
    ['GETEX', key, 'PERSIST'],
    ['GETEX', key, 'PXAT', '1'],
    ['MSET', key, '7', other, '8'],
    ['MSETNX', key, '7', other, '8'],
    ['INCR', key],
    ['DECR', key],
    ['INCRBY', key, '5'],
    ['DECRBY', key, '5'],
    ['INCRBYFLOAT', key, '0.5'],
    ['APPEND', key, pick(['', '9'])],
    ['SETRANGE', key, '1', pick(['', 'y'])],
    ['DEL', key, other],
    ['UNLINK', key],
    ['RENAME', key, other],
    ['RENAMENX', key, other],
    ['COPY', key, other],
    ['COPY', key, other, 'REPLACE'],
    ['EXPIRE', key, '100', ...pick([[], ['NX'], ['GT']])],
    ['PEXPIRE', key, pick(['100000', '-1', '0'])],
    ['EXPIREAT', key, pick(['99999999999', '1'])],
    ['PEXPIREAT', key, '99999999999999'],
    ['PERSIST', key],
    ['TOUCH', key],
    ['GET', key],
    ['EVAL', "redis.call('SET', KEYS[1], 1) redis.call('INCR', KEYS[1])", '1', key],
  ]);
}

/** They switch the events on, and cause one that some seeds never draw. */
const FIRST_COMMANDS: readonly Words[] = [
  ['CONFIG', 'SET', 'notify-keyspace-events', 'KEAn'],
  ['SET', 'a', '1'],
  ['MOVE', 'a', '15'],
];

/** One command or transaction that concerns several databases. */
function amongDatabases(random: Prng): readonly Words[] {
  const pick = <T>(from: readonly T[]): T => from[random.below(from.length)]!;
  const database = () => pick(['0', '0', '1', '1', '15']);
  const one = (): Words => {
    const [key, other] = [pick(KEYS), pick(KEYS)];
    const target = random.chance(0.9) ? database() : pick(['16', '-1', 'x']);
    if (random.chance(0.03)) return [pick(['FLUSHDB', 'FLUSHDB', 'FLUSHALL'])];
    return pick<Words>([
      ['SELECT', database()],
      ['MOVE', key, target],
      ['COPY', key, other, 'DB', target, ...pick([[], ['REPLACE']])],
      ['SET', key, `${random.below(100)}`, ...pick([[], ['PXAT', '99999999999999']])],
      pick([
        ['RPUSH', key, 'x'],
        ['HSET', key, other, 'x'],
        ['LPOP', key],
        ['DEL', key],
      ]),
      pick([['DBSIZE'], ['KEYS', key], ['TYPE', key], ['PEXPIRETIME', key], ['MGET', ...KEYS]]),
    ]);
  };
  const script = "redis.call('SELECT', ARGV[1]) return {redis.pcall(unpack(ARGV, 2))}";
  const any = (): Words =>
    random.chance(0.2) ? ['EVAL', script, '0', database(), ...one()] : one();
  if (random.chance(0.7)) return [any()];
  // The watched key exists, because DKVS may also report a missing key as changed by a flush.
  const watching = [['SET', 'a', '1'], ['WATCH', 'a'], ['SELECT', database()], any()];
  return [...pick([[], watching]), ['MULTI'], any(), any(), any(), ['EXEC']];
}

/** The events since the last call, as `channel: text`. */
class Ours {
  private readonly subscriber: SimClient;
  private readonly world: World;

  constructor(world: World) {
    this.world = world;
    this.subscriber = world.client(world.leader!);
    this.subscriber.ask('PSUBSCRIBE', '__key*__:*');
  }

  take(): string[] {
    this.world.run(5);
    const taken = this.subscriber.replies.splice(0);
    return taken.flatMap((reply) => {
      const parts = /^\[\$pmessage \S+ \$(\S+) \$(.*)\]$/.exec(show(reply));
      return parts === null ? [] : [`${parts[1]}: ${parts[2]}`];
    });
  }
}

class Theirs {
  private readonly subscriber: RawLink;
  private readonly publisher: RawLink;

  /** Messages that came after those that were taken. */
  private readonly heard: Buffer[] = [];

  constructor(subscriber: RawLink, publisher: RawLink) {
    this.subscriber = subscriber;
    this.publisher = publisher;
  }

  async take(): Promise<string[]> {
    await this.publisher.ask([['PUBLISH', END, '']]);
    const events: string[] = [];
    for (;;) {
      this.heard.push(...this.subscriber.takeHeard());
      for (let reply = this.heard.shift(); reply !== undefined; reply = this.heard.shift()) {
        // The confirmation of a subscription has three elements.
        const items = itemsOf(reply);
        if (items.length < 4) continue;
        const [_kind, _pattern, channel, text] = items.map(bulkIn);
        if (channel === END) return events;
        events.push(`${channel}: ${text}`);
      }
      await sleep(0);
    }
  }
}

describe('key events', () => {
  const skip = missingTool('redis-server');

  it('and replies are those of Redis in several databases, through a follower', {
    skip,
  }, async () => {
    const redis = await RedisServer.startNewest({ databases: '16' });
    after(() => redis.stop());
    const theirSubscriber = await redis.connect();
    await theirSubscriber.ask([['PSUBSCRIBE', '__key*__:*']]);
    const theirs = new Theirs(theirSubscriber, await redis.connect());
    const world = new World(firstSeed, 3, { ...smallLimits, allowFlushall: true });
    world.follower = 'proxy';
    world.startAll();
    world.elect();
    world.upgraded();
    const ours = new Ours(world);
    const client = world.client(world.followers[0]!);
    const random = new Prng(firstSeed);
    const story: string[] = [];
    const seen = new Set<string>();
    let hasMoved = false;
    for (let i = 0; i < COMMANDS; i++) {
      const commands = i === 0 ? FIRST_COMMANDS : amongDatabases(random);
      story.push(commands.map((words) => words.join(' ')).join('; '));
      client.heard = '';
      client.replies.length = 0;
      for (const words of commands) client.send(...words);
      world.until(() => client.replies.length === commands.length);
      const expected = [(await redis.ask(commands)).join(''), ...(await theirs.take())];
      assert.deepEqual([client.heard, ...ours.take()], expected, story.slice(-10).join('\n'));
      for (const event of expected) seen.add(event);
      if (i > 0) hasMoved ||= expected.some((event) => event.includes('__:move_to: '));
    }
    assert.ok(seen.has('__keyevent@15__:move_to: a'));
    assert.ok(hasMoved, 'no generated command has moved a key');
  });

  it(`are those of Redis, for ${COMMANDS} generated commands`, { skip }, async () => {
    const redis = await RedisServer.startNewest();
    after(() => redis.stop());
    const theirSubscriber = await redis.connect();
    await theirSubscriber.ask([['PSUBSCRIBE', '__key*__:*']]);
    const theirs = new Theirs(theirSubscriber, await redis.connect());
    const world = new World(firstSeed, 1);
    world.startAll();
    world.elect();
    world.upgraded();
    const ours = new Ours(world);
    const client = world.client(world.leader!);
    const random = new Prng(firstSeed);
    const story: string[] = [];
    const both = async (words: Words, waitMs: number) => {
      story.push(words.join(' '));
      client.ask(...words);
      await redis.ask([words]);
      world.run(waitMs);
      await sleep(waitMs);
      const expected = await theirs.take();
      assert.deepEqual(ours.take(), expected, story.slice(-10).join('\n'));
      return expected;
    };
    let events = 0;
    for (let i = 0; i < COMMANDS; i++) {
      if (i % PER_SETTING === 0) {
        const letters = SETTINGS[(i / PER_SETTING) % SETTINGS.length]!;
        await both(['CONFIG', 'SET', 'notify-keyspace-events', letters], 0);
      }
      events += (await both(anyCommand(random), 0)).length;
    }
    assert.ok(events > COMMANDS / 2, `${events} events`);
    await both(['CONFIG', 'SET', 'notify-keyspace-events', 'Ex'], 0);
    const expiring = ['SET', 'short', 'x', 'PX', '1'];
    client.ask(...expiring);
    world.run(300);
    await redis.ask([expiring]);
    const expected = await until(
      async () => {
        const events = await theirs.take();
        return events.length > 0 && events;
      },
      () => 'an expired key in Redis',
    );
    assert.deepEqual(expected, ['__keyevent@0__:expired: short']);
    assert.deepEqual(ours.take(), expected);
  });
});
