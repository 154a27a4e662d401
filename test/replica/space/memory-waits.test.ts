import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { SnapshotPace } from '../../../src/replica/snapshots/snapshot-pace.ts';
import { SimMemory } from '../../../src/sim/platform/memory.ts';
import { slow } from '../../amount.ts';
import { type Node, show, smallLimits, World } from '../world.ts';

const MIB = 2 ** 20;
const VALUE = 'v'.repeat(16_000);
const KEYS = 500;

const count = (node: Node, event: string) =>
  node.logs.filter((line) => line.event === event).length;

function start(size = 1) {
  const world = new World(1, size, smallLimits);
  const memories = world.nodes.map((node) => {
    const memory = new SimMemory(() => (node.replica === null ? 0 : node.machine.dataBytes));
    node.memory = memory;
    return memory;
  });
  world.startAll();
  const node = world.elect();
  world.upgraded();
  const limitTo = (bytes: number) => {
    for (const memory of memories) memory.limit = bytes;
    world.run(2000);
  };
  return { world, node, client: world.client(node), limitTo };
}

describe('a snapshot of a full node', () => {
  for (const [name, fill, change] of [
    ['copies', ['SET'], (key: string) => ['EXPIRE', key, '1000']],
    ['old blocks', ['HSET', 'hash'], (key: string) => ['HSET', 'hash', key, 'w']],
  ] as const) {
    it(`finishes although small commands make it hold ${name}`, { skip: slow }, () => {
      const { world, node, client, limitTo } = start();
      for (let at = 0; at < KEYS; at++) client.ask(...fill, `k${at}`, VALUE);
      limitTo(16 * MIB);
      node.diskDelayMs = 20;
      world.client(node).send('BACKUP', 'BEGIN');
      world.until(() => node.disk.image().has('snapshot-next'));
      const writers = Array.from({ length: 50 }, () => world.client(node));
      for (let at = 0; at < KEYS; at++) writers[at % 50]!.send(...change(`k${KEYS - 1 - at}`));
      const answered = () => writers.reduce((sum, { replies }) => sum + replies.length, 0);
      for (let before = 0; before < KEYS; before = answered())
        world.until(() => answered() > before, 1000);
      world.until(() => count(node, 'snapshot') === 1);
      assert.equal(count(node, 'snapshot-postponed'), 0);
    });
  }

  it('has a deleted hash collected as soon as it no longer needs it', { skip: slow }, (t) => {
    const { world, node, client, limitTo } = start();
    for (let at = 0; at < KEYS; at++) client.ask('HSET', 'hash', `k${at}`, VALUE);
    limitTo(16 * MIB);
    node.diskDelayMs = 20;
    world.client(node).send('BACKUP', 'BEGIN');
    world.until(() => node.disk.image().has('snapshot-next'));
    client.ask('DEL', 'hash');
    const { mock } = t.mock.method(node.memory!, 'collectGarbage');
    world.until(() => count(node, 'snapshot') === 1);
    assert.equal(mock.calls.filter(({ arguments: [kind] }) => kind === 'full').length, 1);
  });

  it('delays entries on a slow disk, but lets no request time out', { skip: slow }, () => {
    const { world, node, client, limitTo } = start();
    for (let at = 0; at < KEYS; at++) client.ask('SET', `k${at}`, VALUE);
    limitTo(16 * MIB);
    node.diskDelayMs = 150;
    world.client(node).send('BACKUP', 'BEGIN');
    world.until(() => node.disk.image().has('snapshot-next'));
    const writers = Array.from({ length: KEYS }, () => world.client(node));
    for (const [at, writer] of writers.entries()) writer.send('EXPIRE', `k${at}`, '1000');
    world.until(() => writers.every(({ replies }) => replies.length === 1), 20_000);
    assert.deepEqual(new Set(writers.map(({ replies }) => show(replies[0]!))), new Set([':1']));
    assert.equal(count(node, 'snapshot-postponed'), 0);
  });

  it('keeps pacing entries through a pause of its disk, but not through a stall', () => {
    const state = { copiedBytes: MIB, retainedBytes: 0 };
    const memory = { lendableBytes: 0, headroomBytes: 0, oldDataBytesMax: MIB };
    const pace = new SnapshotPace(state as never, { memoryBytes: 0 } as never, memory as never);
    pace.walked(1, 0);
    const delaysAt = (nowMs: number) => {
      pace.review(nowMs);
      return pace.delaysEntries;
    };
    assert.deepEqual([0, 400, 401, 801, 802].map(delaysAt), [true, false, true, false, true]);
    assert.deepEqual([2000, 2001].map(delaysAt), [false, false]);
  });

  it('delays no entry for a burst of copies that the process has the memory for', () => {
    const delays = (copiedMib: number, headroomMib: number) => {
      const state = { copiedBytes: copiedMib * MIB, retainedBytes: 0 };
      const memory = {
        lendableBytes: 0,
        headroomBytes: headroomMib * MIB,
        oldDataBytesMax: 8 * MIB,
      };
      const pace = new SnapshotPace(state as never, { memoryBytes: 0 } as never, memory as never);
      pace.walked(1, 0);
      pace.review(0);
      return pace.delaysEntries;
    };
    assert.deepEqual([delays(8, 20), delays(8, 5), delays(17, 20)], [false, true, true]);
  });

  it('allows one entry beyond a burst of copies, and no more', () => {
    const limitsMib: number[] = [];
    const state = { copiedBytes: 0, limitCopies: (bytes: number) => limitsMib.push(bytes / MIB) };
    for (const headroomBytes of [0, 8 * MIB, 20 * MIB]) {
      const memory = { lendableBytes: 0, headroomBytes, oldDataBytesMax: 8 * MIB };
      new SnapshotPace(state as never, {} as never, memory as never).fitsIntoMemory(4 * MIB);
    }
    assert.deepEqual(limitsMib, [16, 16, 24]);
  });

  it('is a problem while huge entries keep ending it', { skip: slow }, () => {
    const { world, node, client, limitTo } = start();
    for (let at = 0; at < KEYS; at++) client.ask('SET', `k${at}`, VALUE);
    limitTo(16 * MIB);
    node.diskDelayMs = 20;
    world.client(node).send('BACKUP', 'BEGIN');
    while (count(node, 'snapshot-postponed') < 3) {
      assert.equal(count(node, 'snapshot'), 0);
      world.until(() => node.replica!.view.log!.snapshots.isTaking);
      client.ask('EVAL', `for i=1,${KEYS} do redis.call('EXPIRE','k'..i,1000) end`, '0');
      world.run(100);
    }
    assert.match(client.ask('STATUS'), /snapshots-failing/);
    world.until(() => count(node, 'snapshot') === 1);
    assert.doesNotMatch(client.ask('STATUS'), /snapshots-failing/);
  });
});

describe('large requests on a node with little memory', () => {
  const request = encodeRequest(['SET', 'one', VALUE]);
  const HEAD_BYTES = 2000;

  /** Eight clients send the start of a request. Only two of them fit. */
  function begin() {
    const started = start();
    started.limitTo(2 * MIB);
    const uploads = Array.from({ length: 8 }, () => {
      const upload = started.world.client(started.node);
      upload.raw(request.subarray(0, HEAD_BYTES));
      started.world.run(10);
      return upload;
    });
    const last = uploads.pop()!;
    last.raw(request.subarray(HEAD_BYTES));
    started.world.run(50);
    assert.equal(last.replies.length, 0);
    return { ...started, uploads, last };
  }

  it('wait for earlier ones, while small commands are served', () => {
    const { world, client, uploads, last } = begin();
    assert.deepEqual([client.ask('SET', 'small', 'v'), last.replies], ['+OK', []]);
    for (const upload of uploads) upload.raw(request.subarray(HEAD_BYTES));
    world.run(100);
    for (const { replies } of [...uploads, last]) assert.deepEqual(replies.map(show), ['+OK']);
  });

  it('pass stalled ones, which can still finish', () => {
    const { world, uploads, last } = begin();
    world.until(() => last.replies.length === 1, 2000);
    for (const upload of uploads) upload.raw(request.subarray(HEAD_BYTES));
    world.until(() => uploads.every(({ replies }) => replies.length === 1), 100);
  });

  it("don't wait for a few slow uploads", () => {
    const { world, node, client, limitTo } = start();
    limitTo(2 * MIB);
    const uploads = [1, 2, 3].map(() => world.client(node));
    for (let at = 0; at < 3 * HEAD_BYTES; at += HEAD_BYTES, world.run(100))
      for (const upload of uploads) upload.raw(request.subarray(at, at + HEAD_BYTES));
    for (const part of [request.subarray(0, HEAD_BYTES), request.subarray(HEAD_BYTES)]) {
      client.raw(part);
      world.run(20);
    }
    assert.deepEqual(client.replies.map(show), ['+OK']);
  });

  it("don't pile up in front of a slow disk", () => {
    const { world, node, limitTo } = start();
    limitTo(MIB / 4);
    node.diskDelayMs = 2000;
    const uploads = Array.from({ length: 8 }, () => world.client(node));
    const before = node.replica!.view.lastIndex;
    for (const part of [request.subarray(0, HEAD_BYTES), request.subarray(HEAD_BYTES)]) {
      for (const upload of uploads) upload.raw(part);
      world.run(10);
    }
    world.run(900);
    const appended = node.replica!.view.lastIndex - before;
    assert.ok(appended >= 2 && appended <= 4, `${appended} requests were read`);
  });

  it('continue when the earlier clients leave', () => {
    const { world, uploads, last } = begin();
    for (const upload of uploads) upload.abandon();
    world.until(() => last.replies.length === 1, 300);
  });
});

it('a node with little memory sends a reply that is longer than its reserve', {
  skip: slow,
}, () => {
  const { client, limitTo } = start();
  client.ask('SET', 'one', VALUE);
  limitTo(MIB);
  const ask = (count: number) => client.ask('MGET', ...Array<string>(count).fill('one'));
  assert.ok(ask(130).length > 1.9 * MIB);
  assert.match(ask(200), /^-ERR the reply would be longer/, 'it exceeds the allowance for work');
});

it("a node that leads again doesn't use the reports of its earlier term", { skip: slow }, () => {
  const { world, node, client, limitTo } = start(3);
  client.ask('SET', 'one', VALUE);
  limitTo(VALUE.length);
  assert.match(client.ask('SET', 'two', 'v'), /^-OOM/);
  const [other] = world.followers as [Node];
  client.ask('TRANSFER', other.member.name);
  limitTo(1024 * MIB);
  for (const one of world.nodes) one.diskDelayMs = 20;
  world.client(other).send('TRANSFER', node.member.name);
  world.until(() => node.replica!.view.role === 'candidate');
  assert.equal(client.ask('SET', 'two', 'v'), '+OK');
});
