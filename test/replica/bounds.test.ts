import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { slow } from '../amount.ts';
import { type SimClient, show, smallLimits, World } from './world.ts';

const count = (client: SimClient, form: RegExp): number =>
  client.replies.filter((reply) => form.test(show(reply))).length;

/** Commands in one piece, as a pipelining client sends them. */
function pipeline(times: number, ...args: readonly string[]): Uint8Array {
  const one = encodeRequest(args);
  const all = new Uint8Array(one.length * times);
  for (let i = 0; i < times; i++) all.set(one, i * one.length);
  return all;
}

/** Has taken so many short replies that it may have as many commands unanswered as any client. */
function trusted(world: World, client: SimClient): SimClient {
  const before = client.replies.length;
  client.raw(pipeline(5000, 'GET', 'none'));
  assert.ok(world.until(() => client.replies.length === before + 5000, 20_000));
  client.replies.length = before;
  return client;
}

describe('limits', () => {
  test('a node with too many waiting requests lets a client that pipelines wait', {
    skip: slow,
  }, () => {
    const world = new World(1, 3, { ...smallLimits, pendingRequestsMax: 8 });
    world.startAll();
    const leader = world.elect();
    const client = trusted(world, world.client(leader));
    client.ask('PING');
    for (const other of world.followers) world.network.cut(leader.member.host, other.member.host);
    client.raw(pipeline(20, 'INCR', 'n'));
    world.run(50);
    assert.equal(leader.replica!.service.unanswered, 4, 'the other half is for other clients');
    world.network.healAll();
    assert.ok(world.until(() => client.replies.length === 21));
    assert.equal(count(client, /^:\d+$/), 20);
    assert.equal(client.ask('GET', 'n'), '$20');
  });

  test('requests wait while the leader has too much that is not committed', { skip: slow }, () => {
    const world = new World(2, 3, { ...smallLimits, uncommittedBytesMax: 4000 });
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const client = trusted(world, world.client(leader));
    client.ask('PING');
    const before = leader.replica!.view.lastIndex;
    for (const other of world.followers) world.network.cut(leader.member.host, other.member.host);
    client.raw(pipeline(10, 'SET', 'k', 'x'.repeat(1000)));
    world.run(50);
    assert.equal(leader.replica!.view.lastIndex - before, 3);
    world.network.healAll();
    assert.ok(world.until(() => client.replies.length === 11));
    assert.equal(count(client, /^\+OK$/), 10);
  });

  for (const follower of ['redirect', 'proxy'] as const) {
    test(`a leader whose disk hangs appends no more than its limit (${follower})`, {
      skip: slow,
    }, () => {
      const world = new World(8, 3, { ...smallLimits, uncommittedBytesMax: 4000 });
      world.follower = follower;
      world.startAll();
      const leader = world.elect();
      const client = trusted(world, world.client(leader));
      leader.diskDelayMs = 3000;
      client.raw(pipeline(60, 'SET', 'k', 'x'.repeat(1000)));
      world.run(900);
      const taken = count(client, /^\+OK$/);
      assert.equal(client.replies.length, taken, 'the others wait');
      assert.ok(taken >= 30 && taken < 40, `the followers have committed ${taken}`);
      world.run(200);
      assert.equal(
        count(client, /^-TRYAGAIN log is full: the disks can't keep up .*; nothing was applied/),
        60 - taken,
      );
      leader.diskDelayMs = 0;
      world.run(3000);
      const now = world.client(world.elect());
      assert.equal(now.ask('SET', 'k', 'there is room again'), '+OK');
    });
  }

  test('a waiting request is appended as soon as the leader’s own disk makes room', () => {
    const limits = { ...smallLimits, logWindowBytesMax: 0, uncommittedBytesMax: 4000 };
    const world = new World(8, 3, limits);
    world.startAll();
    const leader = world.elect();
    const client = world.client(leader);
    leader.diskDelayMs = 5;
    client.raw(pipeline(60, 'SET', 'k', 'x'.repeat(1000)));
    // Four at a time, so some 100 ms: not one heartbeat for every four.
    assert.ok(world.until(() => client.replies.length === 60, 200));
    assert.equal(count(client, /^\+OK$/), 60);
  });

  test('a node stops running the commands of a client that reads no replies, and others are not affected', {
    skip: slow,
  }, () => {
    const limits = { ...smallLimits, clientPauseOutputBytes: 32 * 1024, clientPipelineMax: 64 };
    const world = new World(3, 3, limits);
    world.startAll();
    const leader = world.elect();
    const slow = world.client(leader);
    assert.equal(slow.ask('SET', 'big', 'x'.repeat(10_000)), '+OK');
    const before = leader.replica!.view.lastIndex;
    slow.pause();
    slow.raw(pipeline(2000, 'GET', 'big'));
    world.run(1000);
    const taken = leader.replica!.view.lastIndex - before;
    // The network's own window of 256 KiB holds 26 replies, what the node buffers a few more.
    assert.ok(taken < 200, `${taken} commands were taken from a client that reads no answer`);
    assert.equal(world.client(leader).ask('PING'), '+PONG');
    slow.resume();
    assert.ok(world.until(() => slow.replies.length === 2001, 20_000));
  });

  test('a client that reads no long replies can not fill the log with requests for them', {
    skip: slow,
  }, () => {
    const world = new World(7, 3, { ...smallLimits, clientPauseOutputBytes: 64 * 1024 });
    world.startAll();
    const leader = world.elect();
    const [silent, reader] = [world.client(leader), world.client(leader)];
    assert.equal(silent.ask('SET', 'big', 'x'.repeat(10_000)), '+OK');
    const before = leader.replica!.view.lastIndex;
    silent.pause();
    silent.raw(pipeline(2000, 'GET', 'big'));
    world.run(500);
    const taken = leader.replica!.view.lastIndex - before;
    // 26 of them are on their way through the network.
    assert.ok(taken >= 26 && taken <= 40, `${taken} commands were taken`);
    reader.raw(pipeline(2000, 'GET', 'big'));
    assert.ok(
      world.until(() => reader.replies.length === 2000, 20_000),
      'a client that reads is served',
    );
  });

  test('a client that pipelines long commands leaves room in the log for others', {
    skip: slow,
  }, () => {
    const limits = { ...smallLimits, clientPipelineBytesMax: 64 * 1024 };
    const world = new World(6, 3, limits);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    const [greedy, other] = [world.client(leader), world.client(leader)];
    other.ask('PING');
    for (const follower of world.followers) {
      world.network.cut(leader.member.host, follower.member.host);
    }
    const before = leader.replica!.view.lastIndex;
    greedy.raw(pipeline(100, 'SET', 'k', 'x'.repeat(10_000)));
    world.run(50);
    assert.equal(leader.replica!.view.lastIndex - before, 7, 'a 64 KiB of them, and no more');
    world.network.healAll();
    assert.ok(world.until(() => greedy.replies.length === 100));
    assert.equal(count(greedy, /^\+OK$/), 100);
  });

  test('a client is disconnected when one turn gives it too much unread output', {
    skip: slow,
  }, () => {
    const bounds = { clientPauseOutputBytes: 128 * 1024, clientOutputBytesMax: 256 * 1024 };
    const ofAll = { clientStrangersBytesMax: 256 * 1024, clientsBytesMax: 512 * 1024 };
    const limits = { ...smallLimits, ...bounds, ...ofAll };
    const world = new World(5, 3, limits);
    world.startAll();
    const leader = world.elect();
    const greedy = trusted(world, world.client(leader));
    assert.equal(greedy.ask('SET', 'big', 'x'.repeat(10_000)), '+OK');
    const reader = trusted(world, world.client(leader));
    for (const client of [greedy, reader]) client.pause();
    // A read can be postponed, but a write can't.
    reader.raw(pipeline(1000, 'GET', 'big'));
    world.run(1000);
    assert.equal(leader.replica!.view.stats.clients, 2);
    reader.abandon();
    greedy.raw(pipeline(1000, 'GETEX', 'big', 'PERSIST'));
    assert.ok(world.until(() => leader.replica!.view.stats.clients === 0, 2000));
    assert.ok(leader.logs.some(({ event }) => event === 'client-memory'));
    assert.equal(world.client(leader).ask('PING'), '+PONG');
  });

  test('a flood of commands causes no election, and all are answered', { skip: slow }, () => {
    const world = new World(4, 3);
    world.startAll();
    const leader = world.elect();
    const { term } = leader.replica!.view;
    const clients = Array.from({ length: 8 }, () => world.client(leader));
    for (const client of clients) client.raw(pipeline(1000, 'INCR', 'n'));
    assert.ok(world.until(() => clients.every((client) => client.replies.length === 1000), 60_000));
    assert.equal(leader.replica!.view.term, term);
    assert.equal(world.client(leader).ask('GET', 'n'), '$8000');
  });
});
