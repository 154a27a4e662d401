import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../amount.ts';
import { type Node, type SimClient, show, World } from './world.ts';

function startWorld(seed: number): { world: World; leader: Node; follower: Node } {
  const world = new World(seed, 3);
  world.startAll();
  const leader = world.elect();
  world.run(200);
  return { world, leader, follower: world.followers[0]! };
}

const lastReply = (client: SimClient): string => show(client.replies.at(-1)!);

describe('every answer is true', () => {
  test('a follower answers REDIRECT to clients that understand it, and MOVED to others', () => {
    const { world, leader, follower } = startWorld(1);
    const address = `${leader.member.host}:7001`;
    const client = world.client(follower);
    assert.equal(client.ask('SET', 'foo', 'bar'), `-MOVED 12182 ${address}`);
    assert.equal(client.ask('CLIENT', 'CAPA', 'redirect'), '+OK');
    assert.equal(client.ask('SET', 'foo', 'bar'), `-REDIRECT ${address}`);
    const person = world.client(follower);
    person.type('GET foo');
    assert.ok(world.until(() => person.replies.length === 1));
    assert.equal(lastReply(person), `-REDIRECT ${address}`);
    assert.equal(client.ask('PING'), '+PONG', 'and answers itself what needs no leader');
  });

  test('CLUSTER SLOTS names the leader first, on every node', () => {
    const { world, leader } = startWorld(2);
    for (const node of world.nodes) {
      const answer = world.client(node).ask('CLUSTER', 'SLOTS');
      assert.ok(answer.startsWith(`[[:0 :16383 [$${leader.member.host} :7001 `), answer);
    }
  });

  test('without a majority, commands that were not appended get CLUSTERDOWN within 2 s', () => {
    const { world, leader } = startWorld(3);
    for (const other of world.followers) world.kill(other);
    assert.ok(
      world.until(() => leader.replica!.view.role !== 'leader', 1000),
      'check-quorum',
    );
    const client = world.client(leader);
    client.ask('CLIENT', 'CAPA', 'redirect');
    const sinceMs = world.scheduler.nowMs;
    assert.match(client.ask('SET', 'a', '1'), /^-CLUSTERDOWN .*nothing was applied/);
    assert.ok(world.scheduler.nowMs - sinceMs <= 2000);
  });

  test('without a majority, commands that were appended get UNKNOWN within 2 s', () => {
    const { world, leader } = startWorld(4);
    const client = world.client(leader);
    client.ask('PING');
    for (const other of world.followers) world.kill(other);
    const sinceMs = world.scheduler.nowMs;
    assert.match(client.ask('SET', 'a', '1'), /^-UNKNOWN /);
    assert.ok(world.scheduler.nowMs - sinceMs <= 2000);
  });

  test('without any room for the log, every node names the reason and none names a leader', {
    skip: slow,
  }, () => {
    const { world, leader } = startWorld(10);
    for (const { disk } of world.nodes) disk.capacityBytes = 1;
    const client = world.client(leader);
    client.ask('CLIENT', 'CAPA', 'redirect');
    const value = 'x'.repeat(15 * 1024);
    // Messages add no data, so they are taken until the log has no space at all. Before that, they
    // wait for a snapshot that would shorten the log, but no longer than until it finds no space.
    const isDown = () => client.ask('PUBLISH', 'a', value).startsWith('-CLUSTERDOWN');
    assert.ok(world.until(isDown, 10_000));
    world.run(3000);
    for (const node of world.nodes) {
      const { name } = node.member;
      const asking = world.client(node);
      asking.ask('CLIENT', 'CAPA', 'redirect');
      assert.match(
        asking.ask('SET', 'a', '1'),
        new RegExp(`^-CLUSTERDOWN ${name} knows of .*; the disk of ${name} is full`),
      );
    }
  });

  test('a deposed leader says that nothing was applied when another entry was committed instead', () => {
    const { world, leader } = startWorld(7);
    const client = world.client(leader);
    client.ask('PING');
    const ours = world.client(leader);
    ours.ask('CLIENT', 'CAPA', 'redirect');
    for (const other of world.followers) world.network.cut(leader.member.host, other.member.host);
    client.send('SET', 'a', 'lost');
    ours.send('SET', 'a', 'lost');
    assert.ok(world.until(() => world.leader !== leader, 1000));
    const next = world.elect();
    world.network.healAll();
    assert.ok(world.until(() => client.replies.length === 2 && ours.replies.length === 2, 2500));
    assert.equal(lastReply(client), `-MOVED 0 ${next.member.host}:7001`);
    assert.match(lastReply(ours), /^-NOTAPPLIED /);
    assert.equal(world.client(next).ask('GET', 'a'), '(nil)');
  });

  test('a deposed leader answers with the result when its entry was committed after all', () => {
    const { world, leader } = startWorld(7);
    const [a, b] = world.followers as [Node, Node];
    const client = world.client(leader);
    client.ask('PING');
    // The entry reaches a, but no acknowledgement comes back; a wins, for its log is longer.
    world.network.cut(leader.member.host, b.member.host);
    world.network.cutOneWay(a.member.host, leader.member.host);
    client.send('INCR', 'n');
    world.run(50);
    assert.equal(a.replica!.view.lastIndex, leader.replica!.view.lastIndex);
    world.network.cut(a.member.host, leader.member.host);
    // The pause lets a win before the deposed leader has to answer that it doesn't know.
    leader.process!.pause();
    assert.ok(world.until(() => a.replica!.view.role === 'leader', 1500));
    world.network.healAll();
    world.network.breakOff(a.member.host, leader.member.host, () => true);
    leader.process!.resume();
    assert.ok(world.until(() => client.replies.length === 2, 2500));
    assert.equal(lastReply(client), ':1');
  });

  test('requests wait for an election instead of failing', () => {
    const { world, leader, follower } = startWorld(7);
    const client = world.client(follower);
    client.ask('CLIENT', 'CAPA', 'redirect');
    world.kill(leader);
    world.run(2);
    const answer = client.ask('SET', 'a', '1');
    assert.match(answer, /^(\+OK|-REDIRECT n\d:7001)$/);
    assert.notEqual(answer, `-REDIRECT ${leader.member.host}:7001`);
  });

  test('a deposed leader in a minority answers neither reads nor writes', () => {
    const { world, leader } = startWorld(8);
    const client = world.client(leader);
    assert.equal(client.ask('SET', 'a', 'old'), '+OK');
    for (const other of world.followers) world.network.cut(leader.member.host, other.member.host);
    client.send('GET', 'a');
    client.send('SET', 'a', 'new');
    world.run(2500);
    for (const reply of client.replies.slice(1))
      assert.match(show(reply), /^-(UNKNOWN|CLUSTERDOWN) /);
    assert.equal(client.replies.length, 3);
  });
});
