import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { defaultLimits } from '../../src/base/limits.ts';
import { Chains } from '../../src/client/calls/chains.ts';
import { ChainedCommand } from '../../src/client/requests/chain.ts';
import { amount, slow } from '../amount.ts';
import { smallLimits, World } from '../replica/world.ts';
import { seeds } from '../seeds.ts';
import { refuseAtRandom } from './refuse-at-random.ts';
import { type Called, WorldClient } from './world-client.ts';

function start(seed: number, limits = { ...smallLimits, sessions: defaultLimits.sessions }) {
  const world = new World(seed, 3, limits);
  world.startAll();
  world.elect();
  world.upgraded();
  const client = new WorldClient(world, { exactlyOnce: true, hasPatience: true, reads: 'index' });
  client.client.warn = assert.fail;
  client.ask('SET', 'other', '1');
  return { world, client };
}

const texts = (calls: readonly Called[]) => calls.map(({ text }) => text);

/** An INCR with too many keys for a chain. */
const wideIncrement = (key: string) => [
  ...['EVAL', "return redis.call('INCR', KEYS[1])", '20', key],
  ...Array.from({ length: 19 }, (_, i) => `${key}${i}`),
];

/**
 * Calls INCR and GET by turns.
 * @param wideEvery lets a wide INCR follow an ordinary one this often
 * @returns the calls, and the replies that they must get
 */
function pairs(client: WorldClient, key: string, count: number, from = 0, wideEvery = Number.NaN) {
  const calls: Called[] = [];
  const expected: string[] = [];
  for (let n = from + 1; n <= from + count; n++) {
    calls.push(client.call(...(n % wideEvery === 0 ? wideIncrement(key) : ['INCR', key])));
    expected.push(`:${n}`);
    if ((n + 1) % wideEvery === 0) continue;
    calls.push(client.call('GET', key));
    expected.push(`$${n}`);
  }
  return { calls, expected };
}

function countChained(t: TestContext): () => number {
  const { mock } = t.mock.method(Chains.prototype, 'ended');
  return () => mock.callCount();
}

describe('reads and writes of one key by turns', { skip: slow }, () => {
  test('need few round trips, also on several keys', () => {
    const { world, client } = start(1);
    let sinceMs = world.scheduler.nowMs;
    for (let i = 0; i < 30; i++) client.ask('INCR', 'serial');
    const serialMs = world.scheduler.nowMs - sinceMs;
    sinceMs = world.scheduler.nowMs;
    const all = ['a', 'b', 'c'].map((key) => pairs(client, key, 200));
    client.finish();
    for (const { calls, expected } of all) assert.deepEqual(texts(calls), expected);
    assert.ok(world.scheduler.nowMs - sinceMs < serialMs);
  });

  test('leave one reply in the room that gateways use', () => {
    const { world, client } = start(2);
    pairs(client, 'n', 200);
    client.finish();
    world.run(100);
    const orderedBytes = world.leader!.machine.gatewayReplyBytes;
    assert.ok(orderedBytes > 0 && orderedBytes < 200, `${orderedBytes} bytes`);
  });

  test('stay out of the log if the replies are long, the reads may be heavy, or no write follows', (t) => {
    const { client } = start(3, defaultLimits);
    const chained = countChained(t);
    client.ask('SET', 'long', 'x'.repeat(40_000));
    for (let i = 0; i < 20; i++) {
      client.call('GET', 'long');
      client.call('APPEND', 'long', 'x');
    }
    for (let i = 0; i < 20; i++) {
      client.call('HGETALL', 'hash');
      client.call('HINCRBY', 'hash', 'n', '1');
    }
    client.call('SET', 'short', '1');
    for (let i = 0; i < 100; i++) client.call('GET', 'short');
    client.finish();
    assert.equal(chained(), 0);
  });

  test('get the errors of their own commands', (t) => {
    const { client } = start(4);
    const chained = countChained(t);
    for (const wrong of ['LLEN n', 'LPOP n', 'GET n extra', 'SET n']) {
      client.ask('SET', 'n', '0');
      const expectedError = client.ask(...wrong.split(' '));
      const before = pairs(client, 'n', 20);
      const failed = client.call(...wrong.split(' '));
      const after = pairs(client, 'n', 20, 20);
      client.finish();
      assert.equal(failed.text, expectedError);
      for (const { calls, expected } of [before, after]) assert.deepEqual(texts(calls), expected);
    }
    assert.ok(chained() > 160);
  });

  test('never delete a long value unread, wherever the connection breaks', (t) => {
    const chained = countChained(t);
    const long = 'x'.repeat(1_500_000);
    for (let answered = 0; answered < 12; answered += 3) {
      const { world, client } = start(5, defaultLimits);
      client.ask('HSET', 'h', 'short', 'x', 'long', long);
      const calls = [...Array(5).fill('short'), 'long', 'long'].flatMap((field) => [
        client.call('HGET', 'h', field),
        client.call('HDEL', 'h', field === 'long' ? field : 'none'),
      ]);
      world.until(() => calls[answered]!.text !== null, 5000);
      world.run(answered % 2);
      world.network.resetAll('library');
      client.finish();
      assert.ok(calls.at(-4)!.text === `$${long}`, calls.at(-4)!.text!.slice(0, 100));
      assert.deepEqual(texts(calls.slice(-3)), [':1', '(nil)', ':0']);
    }
    assert.ok(chained() > 0);
  });

  test('wait for each other below feature level 16, whose sessions may drop a reply', (t) => {
    const chained = countChained(t);
    const world = new World(6, 3);
    for (const node of world.nodes) node.featureLevel = 15;
    world.startAll();
    world.elect();
    world.upgraded();
    const client = new WorldClient(world, { exactlyOnce: true });
    const { calls, expected } = pairs(client, 'n', 20);
    client.finish();
    assert.deepEqual([texts(calls), chained()], [expected, 0]);
  });

  for (const outageMs of [0, 4000]) {
    test(`all succeed once through a follower, if the leader dies and ${outageMs} ms have no majority`, (t) => {
      const chained = countChained(t);
      for (const seed of seeds(amount(8, 24))) {
        const world = new World(seed, 3);
        world.follower = 'proxy';
        world.startAll();
        world.elect();
        world.upgraded();
        const [leader, follower, other] = [world.leader!, ...world.followers] as const;
        for (const { member } of [leader, other!]) world.network.cut('library', member.host);
        const client = new WorldClient(world, { exactlyOnce: true, nodes: [follower!.member] });
        client.ask('SET', 'other', '1');
        const { calls, expected } = pairs(client, 'n', 30);
        world.until(() => calls[2 + (seed % 2)]!.text !== null);
        world.run(world.scheduler.random.float() * 3);
        world.kill(leader);
        if (outageMs > 0) {
          world.kill(other!);
          world.run(outageMs);
          for (const node of [leader, other!]) world.start(node);
        }
        client.finish();
        assert.deepEqual(
          [...texts(calls), client.ask('GET', 'n')],
          [...expected, '$30'],
          `seed ${seed}`,
        );
      }
      assert.ok(chained() > 0);
    });
  }

  test('all succeed in order when single commands are refused, and links and leaders fail', (t) => {
    let refused = 0;
    for (const seed of seeds(amount(10, 60))) {
      const { world, client } = start(seed);
      const { random } = world.scheduler;
      const refusals = refuseAtRandom(t, () => random.chance(0.01), ChainedCommand);
      for (let round = 0; round < 4; round++) {
        const all = ['a', 'b'].map((key) => pairs(client, key, 50, 50 * round, 20));
        const awaited = all[0]!.calls[random.below(60)]!;
        world.until(() => awaited.text !== null, 5000);
        world.run(random.float() * 4);
        const leader = world.leader!;
        const fault = random.below(4);
        if (fault === 0) world.kill(leader);
        else if (fault === 1) world.network.resetAll('library');
        else if (fault === 2)
          for (const { host } of world.members) world.network.cut(leader.member.host, host);
        client.finish();
        for (const { calls, expected } of all)
          assert.deepEqual(texts(calls), expected, `seed ${seed}`);
        world.network.healAll();
        if (fault === 0) world.start(leader);
        world.run(500);
        world.elect();
      }
      refused += refusals.count();
      refusals.restore();
    }
    assert.ok(refused > 0);
  });
});
