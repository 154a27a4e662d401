import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { amount, slow } from '../../amount.ts';
import { inTransaction } from '../../kv/generated/requests.ts';
import { seeds } from '../../seeds.ts';
import { type SimClient, show, smallLimits, World } from '../world.ts';
import { liftCeiling } from './lift-ceiling.ts';

// Everything is 128 times smaller than on a real node: disks of 100 MB, and a list of 25 MB.

const KIB = 1024;
const CAPACITY = 800 * KIB;
const ELEMENT = 'x'.repeat(8 * KIB);
const limits = { ...smallLimits, historyBytesMax: 64 * KIB, snapshotLogBytesMin: 512 * KIB };
/** An entry may fill three quarters of a segment, as on a real node. */
const withLongEntries = { ...limits, entryBytesMax: 96 * KIB, batchBytesMax: 104 * KIB };

function withList(seed: number, own = limits) {
  const world = new World(seed, 3, own);
  for (const node of world.nodes) node.disk.capacityBytes = CAPACITY;
  world.startAll();
  const client = world.client(world.elect());
  world.upgraded();
  return { world, client };
}

function push(client: SimClient, elements: number): void {
  for (let i = 1; i <= elements; i++) assert.equal(client.ask('RPUSH', 'list', ELEMENT), `:${i}`);
}

describe('a short command that adds more than the disks can store', () => {
  test('is refused, alone, in a script and in a transaction', { skip: slow }, () => {
    const { world, client } = withList(1);
    push(client, 24);
    const refused = /MISCONF the disks have no room/;
    assert.match(client.ask('COPY', 'list', 'copy'), refused);
    assert.match(client.ask('EVAL', "return redis.call('COPY', 'list', 'copy')", '0'), refused);
    for (const line of ['MULTI', 'SET a 1', 'COPY list copy']) client.ask(...line.split(' '));
    assert.match(client.ask('EXEC'), /^-EXECABORT .*no room/);
    assert.equal(client.ask('DBSIZE'), ':1');
    assert.equal(client.ask('LTRIM', 'list', '0', '9'), '+OK');
    assert.equal(client.ask('COPY', 'list', 'copy'), ':1');
    world.run(200);
    assert.equal(new Set(world.nodes.map(({ machine }) => machine.hash())).size, 1);
  });

  test('is refused in a pipeline, where each copy would fit', () => {
    const { world, client } = withList(2);
    push(client, 8);
    const before = client.replies.length;
    for (let i = 0; i < 6; i++) client.send('COPY', 'list', `copy${i}`);
    assert.ok(world.until(() => client.replies.length === before + 6));
    const replies = client.replies.slice(before).map((reply) => show(reply).split(' ')[0]);
    assert.deepEqual(replies, [':1', ':1', ...Array(4).fill('-MISCONF')]);
  });
});

describe('a cluster that has too much data for its disks lets DEL through, and recovers', () => {
  for (const seed of seeds(amount(4, 24))) {
    const copies = 1 + (seed % 4);
    test(`seed ${seed}: ${copies} copies`, { skip: slow }, () => {
      const { world, client } = withList(seed);
      liftCeiling(world);
      push(client, 24);
      const keys = Array.from({ length: copies }, (_, at) => `copy${at}`);
      const before = client.replies.length;
      for (const key of keys) client.send('COPY', 'list', key);
      assert.ok(world.until(() => client.replies.length === before + copies));
      /** @returns the first reply of a leader */
      const ask = (...words: string[]) => {
        let reply = '';
        for (let tries = 0; tries < 5 && !/^[+:$]|kept for deletes/.test(reply); tries++) {
          world.until(() => world.leader !== null);
          const other = world.client(world.leader ?? world.nodes[0]!);
          reply = other.ask(...words);
          other.end();
        }
        return reply;
      };
      // Entries that add no data would fill the disks, since no snapshot fits.
      let reply = ':0';
      for (let i = 0; i < 120 && reply === ':0'; i++) reply = ask('PUBLISH', 'news', ELEMENT);
      assert.match(reply, /^-TRYAGAIN .* kept for deletes/);
      assert.equal(ask('READS', 'INDEX', 'LLEN', 'list'), ':24');
      world.run(3000);
      for (const key of keys) assert.equal(ask('DEL', key), ':1', key);
      world.run(3000);
      assert.equal(ask('SET', 'again', '1'), '+OK');
      for (let i = 0; i < 120; i++) assert.equal(ask('PUBLISH', 'news', ELEMENT), ':0');
      assert.equal(ask('LLEN', 'list'), ':24');
      assert.ok(world.nodes.every(({ failure }) => failure === null));
    });
  }
});

describe('messages leave the room for deletes free', { skip: slow }, () => {
  const publish = ['PUBLISH', 'news', ELEMENT];
  const eleven = Array<string[]>(11).fill(publish);
  const [long, shorter] = [inTransaction(eleven), inTransaction(eleven.slice(5))];
  /** Requests that are sent at once, in turns. The shorter ones leave just over half a segment free. */
  const BURSTS = {
    'in transactions': [[long], [shorter]],
    'in transactions with a delete': [[inTransaction([['DEL', 'missing'], ...eleven])]],
    'in pipelines': [eleven, eleven.slice(5)],
  };
  for (const [how, bursts] of Object.entries(BURSTS)) {
    test(how, () => {
      const { world, client } = withList(2, withLongEntries);
      liftCeiling(world);
      const sendAll = (requests: readonly string[][]) => {
        const count = client.replies.length + requests.length;
        for (const request of requests) client.send(...request);
        assert.ok(world.until(() => client.replies.length === count));
        return show(client.replies.at(-1)!);
      };
      const flood = () => Array.from({ length: 12 }, (_, i) => sendAll(bursts[i % bursts.length]!));
      push(client, 24);
      assert.equal(client.ask('COPY', 'list', 'copy'), ':1');
      world.run(100);
      assert.match(flood().at(-1)!, /kept for deletes/);
      assert.equal(client.ask('DEL', 'copy'), ':1');
      world.run(3000);
      assert.equal(client.ask('SET', 'again', '1'), '+OK');
      for (const reply of flood()) assert.doesNotMatch(reply, /^-/);
    });
  }
});
