import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultLimits, type Limits } from '../../../src/base/limits.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { amount, slow } from '../../amount.ts';
import { type SimClient, show, smallLimits, World } from '../../replica/world.ts';
import { seeds } from '../../seeds.ts';

const VALUE_BYTES = 5000;
const valueFor = (name: string) => name.padEnd(VALUE_BYTES, '.');
const namesIn = ({ replies }: SimClient) => replies.map((reply) => show(reply).replace(/\.+$/, ''));
const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

/** Each has one budget that the clients together exceed many times. */
const BUDGETS: Readonly<Record<string, Partial<Limits>>> = {
  'the session': { sessions: { ...defaultLimits.sessions, sessionBytesMax: 40_000 } },
  'all sessions': { sessions: { ...defaultLimits.sessions, bytesMax: 60_000 } },
  'the connection to the leader': { clientPauseOutputBytes: 50_000, clientOutputBytesMax: 170_000 },
  'the pending requests': { pendingRequestsMax: 16 },
};

function start(seed: number, follower: FollowerMode, limits: Partial<Limits>): World {
  const world = new World(seed, 3, { ...smallLimits, ...limits });
  world.follower = follower;
  world.startAll();
  world.elect();
  world.upgraded();
  world.run(200);
  // The leader reads far ahead only on a connection whose replies have been short.
  for (const node of world.followers) {
    pipeline(world, [world.client(node)], () => numbers(600).map(() => ['INCR', 'warm']));
  }
  return world;
}

/** Each client sends all its commands at once. */
function pipeline(
  world: World,
  clients: readonly SimClient[],
  commandsOf: (client: number) => readonly (readonly string[])[],
): void {
  const counts = clients.map((client, i) => {
    const commands = commandsOf(i);
    for (const words of commands) client.send(...words);
    return commands.length;
  });
  world.until(
    () => clients.every(({ closed, replies }, i) => closed || replies.length === counts[i]),
    60_000,
  );
  assert.equal(clients.filter(({ closed }) => closed).length, 0, 'closed connections');
}

for (const [budget, limits] of Object.entries(BUDGETS)) {
  describe(`clients of healthy followers that exceed the budget of ${budget}`, {
    skip: slow,
  }, () => {
    function* worlds(): Generator<[World, SimClient[]]> {
      for (const seed of seeds(amount(2, 4), 0)) {
        const world = start(seed + 1, seed % 2 === 0 ? 'sentinel' : 'proxy', limits);
        // This follower gets the leader's replies before it has applied their entries.
        world.followers[1]!.diskDelayMs = 30;
        yield [world, numbers(24).map((i) => world.client(world.followers[i % 2]!))];
      }
    }

    test('get every element that they pop, in order', () => {
      for (const [world, clients] of worlds()) {
        const all = numbers(clients.length * 12);
        pipeline(world, [world.client(world.leader!)], () =>
          all.map((i) => ['LPUSH', 'q', valueFor(`${i}`)]),
        );
        pipeline(world, clients, () => numbers(12).map(() => ['RPOP', 'q']));
        assert.deepEqual(clients.flatMap(namesIn).sort(), all.map((i) => `$${i}`).sort());
        for (const client of clients) {
          const taken = namesIn(client).map((name) => Number(name.slice(1)));
          assert.deepEqual(
            taken,
            taken.toSorted((a, b) => a - b),
          );
        }
      }
    });

    test('read each value before their next command changes it', () => {
      for (const [world, clients] of worlds()) {
        const keysOf = (client: number) => numbers(4).map((i) => `${client}:${i}`);
        const keys = numbers(clients.length).flatMap(keysOf);
        pipeline(world, [world.client(world.leader!)], () =>
          keys.map((key) => ['SET', key, valueFor(key)]),
        );
        pipeline(world, clients, (i) =>
          keysOf(i).flatMap((key) =>
            ['GET', 'GET', 'STRLEN', 'GETDEL', 'GET'].map((name) => [name, key]),
          ),
        );
        for (const [i, client] of clients.entries()) {
          const expected = keysOf(i).flatMap((key) => [
            `$${key}`,
            `$${key}`,
            `:${VALUE_BYTES}`,
            `$${key}`,
            '(nil)',
          ]);
          assert.deepEqual(namesIn(client), expected);
        }
      }
    });
  });
}

test('commands wait at a follower for as long as those before them are answered', {
  skip: slow,
}, () => {
  const world = start(1, 'proxy', { clientPipelineMax: 4 });
  for (const node of world.nodes) node.diskDelayMs = 40;
  const clients = numbers(50).map(() => world.client(world.followers[0]!));
  const startMs = world.scheduler.nowMs;
  pipeline(world, clients, (i) => numbers(4).map(() => ['INCR', `${i}`]));
  for (const client of clients) assert.deepEqual(namesIn(client), [':1', ':2', ':3', ':4']);
  assert.ok(world.scheduler.nowMs - startMs > 2000);
});

test('a client gets all replies of a pipeline that are computed before it can read any', {
  skip: slow,
}, () => {
  const world = start(1, 'sentinel', {
    clientPauseOutputBytes: 10_000,
    clientOutputBytesMax: 60_000,
  });
  for (const node of [world.leader!, world.followers[0]!]) {
    pipeline(world, [world.client(world.leader!)], () =>
      numbers(40).map((i) => ['RPUSH', 'q', valueFor(`${i}`)]),
    );
    const client = world.client(node);
    pipeline(world, [client], () => numbers(4).map(() => ['LPOP', 'q', '10']));
    assert.deepEqual(namesIn(client).join().match(/\d+/g), numbers(40).map(String));
  }
});

describe('a new cluster that accepts SET accepts every command', () => {
  const conversations = [
    [['RPUSH q a'], [':1']],
    [['SET t v EX 100'], ['+OK']],
    [['BLPOP none 0.01'], ['(nil)']],
    [
      ['WATCH s', 'MULTI', 'SADD s a', 'EXEC'],
      ['+OK', '+OK', '+QUEUED', '[:1]'],
    ],
    [
      ['MULTI', 'HSET h a 1', 'EXEC'],
      ['+OK', '+QUEUED', '[:1]'],
    ],
  ] as const;
  for (const moment of ['before', 'at'] as const) {
    test(`${moment} its first election`, { skip: slow }, () => {
      const world = new World(1, 3);
      world.follower = 'sentinel';
      world.startAll();
      world.run(20);
      const clients = conversations.map((_, i) => world.client(world.nodes[i % 3]!));
      if (moment === 'at') world.until(() => world.leader !== null);
      assert.ok(world.nodes.every(({ replica }) => replica!.view.lastApplied === 0));
      pipeline(world, clients, (i) => conversations[i]![0].map((line) => line.split(' ')));
      assert.deepEqual(
        clients.map(namesIn),
        conversations.map(([, replies]) => replies),
      );
    });
  }
});
