import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Limits } from '../../../src/base/limits.ts';
import { NodeHost } from '../../../src/nodejs/process-stats.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

const KIB = 1024;
/** A turn applies one entry, so a client can subscribe while its node still replays the log. */
const slowReplay: Limits = { ...smallLimits, applyBytesPerTurnMax: 1 };

function cluster(size = 3, limits: Limits = smallLimits, seed = 1): World {
  const world = new World(seed, size, limits);
  world.startAll();
  world.elect();
  world.upgraded();
  return world;
}

function subscribed(world: World, node: Node, ...channels: string[]): SimClient {
  const client = world.client(node);
  assert.match(client.ask('SUBSCRIBE', ...channels), /^\[\$subscribe /);
  world.run(10);
  client.replies.length = 0;
  return client;
}

/** The texts of the messages, in order. */
const textsOf = (client: SimClient): string[] =>
  client.replies.map((reply) => /^\[\$message \S+ \$(.*)\]$/.exec(show(reply))?.[1] ?? show(reply));

describe('a subscriber', () => {
  it('gets the messages of all nodes in the order of the log, on any node', () => {
    const world = cluster();
    const clients = world.nodes.map((node) => subscribed(world, node, 'news'));
    const publisher = world.client(world.leader!);
    for (let i = 0; i < 50; i++) publisher.send('PUBLISH', 'news', String(i));
    world.run(500);
    const expected = Array.from({ length: 50 }, (_, i) => String(i));
    for (const client of clients) assert.deepEqual(textsOf(client), expected);
    assert.ok(
      publisher.replies.every((reply) => show(reply) === ':1'),
      'the one at the leader',
    );
  });

  it('gets its own message before the reply to PUBLISH, with RESP3', () => {
    const world = cluster(1);
    const client = world.client(world.leader!);
    client.ask('HELLO', '3');
    client.ask('SUBSCRIBE', 'news');
    client.ask('PSUBSCRIBE', 'n*');
    client.replies.length = 0;
    client.send('SET', 'k', 'v');
    client.send('PUBLISH', 'news', 'a');
    client.send('GET', 'k');
    world.run(100);
    assert.deepEqual(client.replies.map(show), [
      '+OK',
      '>[$message $news $a]',
      '>[$pmessage $n* $news $a]',
      ':2',
      '$v',
    ]);
  });

  it('gets nothing that is older than the start of its node', () => {
    const world = cluster(3, slowReplay);
    const publisher = world.client(world.leader!);
    for (let i = 0; i < 20; i++) publisher.ask('PUBLISH', 'news', `old ${i}`);
    const follower = world.followers[0]!;
    world.kill(follower);
    for (let i = 0; i < 20; i++) publisher.ask('PUBLISH', 'news', `missed ${i}`);
    world.start(follower);
    const client = subscribed(world, follower, 'news');
    publisher.ask('PUBLISH', 'news', 'new');
    world.run(500);
    assert.deepEqual(textsOf(client), ['new']);
  });

  it('gets nothing that is older than the start of all nodes, and everything after it', {
    skip: slow,
  }, () => {
    for (let seed = 1; seed <= 10; seed++) {
      const world = cluster(3, slowReplay, seed);
      const before = world.client(world.leader!);
      for (let i = 0; i < 20; i++) before.ask('PUBLISH', 'news', `old ${i}`);
      for (const node of world.nodes) world.powerOff(node);
      world.startAll();
      const clients = world.nodes.map((node) => subscribed(world, node, 'news'));
      const publisher = world.client(world.elect());
      publisher.ask('PUBLISH', 'news', 'new');
      world.run(500);
      for (const client of clients) assert.deepEqual(textsOf(client), ['new'], `seed ${seed}`);
    }
  });

  it('is accepted without a leader, and disconnected once there is one, without old messages', () => {
    const world = cluster();
    const publisher = world.client(world.leader!);
    for (let i = 0; i < 20; i++) publisher.ask('PUBLISH', 'news', `old ${i}`);
    const [alone, ...others] = world.nodes as [Node, Node, Node];
    for (const node of world.nodes) world.kill(node);
    world.start(alone);
    const startedMs = world.scheduler.nowMs;
    const client = subscribed(world, alone, 'news');
    assert.ok(world.scheduler.nowMs - startedMs >= 900, 'it waits as long as other commands');
    for (const node of others) world.start(node);
    assert.ok(world.until(() => client.closed));
    assert.deepEqual(textsOf(client), []);
  });

  for (const command of ['SUBSCRIBE', 'PSUBSCRIBE', 'SSUBSCRIBE']) {
    it(`is refused if it loses the right while ${command} waits for a leader`, () => {
      const world = cluster();
      const leader = world.leader!;
      const [follower, other] = world.followers as [Node, Node];
      const admin = world.client(leader);
      admin.ask(...'ACL SETUSER ann on >pw +@all &news'.split(' '));
      for (let i = 0; i < 3; i++) admin.ask('SET', 'a', '1');
      world.run(100);
      world.kill(follower);
      admin.ask('ACL', 'SETUSER', 'ann', 'resetchannels');
      for (const node of [leader, other]) world.kill(node);
      world.start(follower);
      const client = world.client(follower);
      assert.equal(client.ask('AUTH', 'ann', 'pw'), '+OK');
      client.replies.length = 0;
      client.send(command, 'news');
      for (const node of [leader, other]) world.start(node);
      assert.ok(world.until(() => client.replies.length > 0));
      const publish = command === 'SSUBSCRIBE' ? 'SPUBLISH' : 'PUBLISH';
      world.client(world.elect()).ask(publish, 'news', 'secret');
      world.run(500);
      assert.match(textsOf(client).join('\n'), /^-NOPERM [^\n]*$/);
    });
  }

  it('is disconnected when its node installs a snapshot, because messages are missing', {
    skip: slow,
  }, () => {
    const world = cluster(3, {
      ...smallLimits,
      valueBytesMax: 2 * KIB,
      entryBytesMax: 8 * KIB,
      batchBytesMax: 16 * KIB,
      segmentBytes: 32 * KIB,
      logWindowBytesMax: 4 * KIB,
      snapshotLogBytesMin: 24 * KIB,
      historyBytesMax: 2 * KIB,
      snapshotChunkBytesMax: 4 * KIB,
    });
    const follower = world.followers[0]!;
    const client = subscribed(world, follower, 'news');
    const leader = world.leader!;
    for (const node of world.nodes) {
      if (node !== follower) world.network.cut(follower.member.host, node.member.host);
    }
    const writer = world.client(leader);
    for (let i = 0; i < 600; i++) writer.ask('SET', `k${i % 20}`, '.'.repeat(200));
    assert.equal(client.closed, false);
    world.network.healAll();
    assert.ok(world.until(() => client.closed, 20_000));
    assert.ok(follower.logs.some(({ event }) => event === 'snapshot-installed'));
    const again = subscribed(world, follower, 'news');
    writer.ask('PUBLISH', 'news', 'new');
    world.run(500);
    assert.deepEqual(textsOf(again), ['new']);
  });

  it('is disconnected if it does not read, and the others are not', { skip: slow }, () => {
    const world = cluster(1, { ...smallLimits, subscriberOutputBytesMax: 200 * KIB });
    const leader = world.leader!;
    const [slow, quick] = [subscribed(world, leader, 'news'), subscribed(world, leader, 'news')];
    slow.pause();
    const publisher = world.client(leader);
    let published = 0;
    while (publisher.ask('PUBLISH', 'news', '.'.repeat(10 * KIB)) === ':2') {
      assert.ok(++published < 200, 'the slow one is disconnected');
    }
    world.run(50);
    assert.ok(published >= 20, `${published} messages fit`);
    assert.equal(quick.closed, false);
    assert.equal(quick.replies.length, published + 1);
    assert.equal(publisher.ask('PUBSUB', 'NUMSUB', 'news'), '[$news :1]');
  });

  it('is disconnected if its pattern takes too long to match', () => {
    const world = cluster(1);
    const leader = world.leader!;
    const client = world.client(leader);
    client.ask('PSUBSCRIBE', `*${'a'.repeat(500)}b`);
    const channel = 'a'.repeat(10_000);
    const other = subscribed(world, leader, channel);
    const publisher = world.client(leader);
    assert.equal(publisher.ask('PUBLISH', 'aab', 'x'), ':0');
    assert.equal(client.closed, false);
    assert.equal(publisher.ask('PUBLISH', channel, 'x'), ':1');
    world.run(10);
    assert.ok(client.closed);
    assert.equal(other.closed, false);
  });
});

describe('a subscription', () => {
  it('ends with its connection and with RESET', () => {
    const world = cluster(1);
    const leader = world.leader!;
    const [gone, reset] = [subscribed(world, leader, 'a', 'b'), subscribed(world, leader, 'a')];
    const client = world.client(leader);
    assert.equal(client.ask('PUBSUB', 'NUMSUB', 'a', 'b'), '[$a :2 $b :1]');
    gone.abandon();
    assert.equal(reset.ask('RESET'), '+RESET');
    world.run(10);
    assert.equal(client.ask('PUBSUB', 'CHANNELS'), '[]');
    assert.equal(client.ask('PUBLISH', 'a', 'x'), ':0');
    assert.equal(reset.ask('GET', 'k'), '(nil)');
  });

  it('is shown by CLIENT LIST and INFO, and selects its client', () => {
    const world = cluster(1);
    const subscriber = subscribed(world, world.leader!, 'a', 'b');
    subscriber.ask('PSUBSCRIBE', 'p*');
    subscriber.ask('SSUBSCRIBE', 's');
    const client = world.client(world.leader!);
    const line = client.ask('CLIENT', 'LIST', 'TYPE', 'PUBSUB');
    assert.match(line, /flags=P db=0 sub=2 psub=1 ssub=1 /);
    assert.doesNotMatch(client.ask('CLIENT', 'LIST', 'TYPE', 'NORMAL'), /flags=P/);
    const stats = /pubsub_channels:2\r\npubsub_patterns:1\r\npubsubshard_channels:1\r\n/;
    assert.match(client.ask('INFO', 'stats'), stats);
    assert.equal(client.ask('CLIENT', 'KILL', 'TYPE', 'PUBSUB'), ':1');
    world.run(10);
    assert.ok(subscriber.closed);
  });

  it('uses memory that is limited for all clients together', { skip: slow }, () => {
    const world = new World(1, 1);
    world.nodes[0]!.host = Object.assign(new NodeHost(), { heapBytesMax: 16_000 * KIB });
    world.startAll();
    const leader = world.elect();
    const [client, other] = [world.client(leader), world.client(leader)];
    let count = 0;
    for (; count < 100_000 && client.replies.at(-1)?.kind !== 'error'; count += 100) {
      client.send('SUBSCRIBE', ...Array.from({ length: 100 }, (_, i) => `channel ${count + i}`));
      world.run(5);
    }
    assert.ok(count > 5000 && count < 11_000, `${count} channels`);
    assert.match(other.ask('SUBSCRIBE', 'channel 0'), /subscribe/);
    assert.equal(world.client(leader).ask('PUBLISH', 'channel 0', 'hello'), ':2');
  });
});
