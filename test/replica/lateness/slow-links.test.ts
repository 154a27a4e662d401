import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { defaultTiming } from '../../../src/raft/timing.ts';
import { slow } from '../../amount.ts';
import { DistantWorld, KIB, link, MIB } from '../distant-world.ts';
import type { Node, SimClient } from '../world.ts';

/** On this link, a `LARGE` value takes 4.2 s: longer than every timeout of a node. */
const NARROW = link(30, 1);
const LARGE = 512 * KIB;

function write(world: DistantWorld, node: Node, bytes = LARGE): SimClient {
  const client = world.client(node);
  client.send('SET', 'large', new Uint8Array(bytes));
  return client;
}

describe('L16: a large write causes no election', { skip: slow }, () => {
  for (const [bytes, roundTripMs, megabits, nodes, withinMs] of [
    [256 * KIB, 80, 1000, 3, 500],
    [4 * MIB, 30, 50, 3, 900],
    [4 * MIB, 30, 10, 3, 3600],
    [4 * MIB, 250, 1000, 5, 2600],
    [LARGE, 100, 0.25, 5, 17_500],
  ] as const) {
    test(`${bytes / KIB} KiB, ${roundTripMs} ms, ${megabits} Mbit/s, ${nodes} nodes`, () => {
      const world = new DistantWorld(link(roundTripMs, megabits), nodes, { valueBytesMax: bytes });
      const client = write(world, world.leader!, bytes);
      const tookMs = world.time(() => assert.deepEqual(world.repliesOf(client), ['+OK']));
      assert.deepEqual(world.roleChanges, []);
      assert.ok(tookMs > defaultTiming.electionTimeoutMinMs && tookMs < withinMs, `${tookMs} ms`);
    });
  }
});

describe('deadlines pause while a majority is receiving', { skip: slow }, () => {
  test('for reads and writes after a large entry, on every node', () => {
    const world = new DistantWorld(NARROW);
    write(world, world.leader!);
    world.run(100);
    const clients = world.nodes.map((node) => {
      const [reader, writer] = [world.client(node), world.client(node)];
      reader.send('READS', 'INDEX');
      reader.send('GET', 'missing');
      writer.send('SET', 'small', '1');
      return { reader, writer };
    });
    for (const { reader, writer } of clients) {
      assert.deepEqual(world.repliesOf(reader, 2), ['+OK', '(nil)']);
      assert.deepEqual(world.repliesOf(writer), ['+OK']);
    }
  });

  for (const role of ['leader', 'follower']) {
    test(`for more large writes through a ${role} than its limits hold`, () => {
      const world = new DistantWorld(NARROW, 3, {
        inflightBytesMax: MIB,
        pendingRequestsMax: 3,
        uncommittedBytesMax: MIB,
      });
      const node = role === 'leader' ? world.leader! : world.followers[0]!;
      const clients = [1, 2, 3, 4].map(() => write(world, node));
      for (const client of clients) assert.deepEqual(world.repliesOf(client), ['+OK']);
      assert.deepEqual(world.roleChanges, []);
    });
  }

  test('for many short writes that fill the link, and a read after them', () => {
    const world = new DistantWorld(NARROW);
    const writers = Array.from({ length: 128 }, () => write(world, world.leader!, LARGE / 128));
    world.run(100);
    const reader = world.client(world.followers[0]!);
    reader.ask('READS', 'INDEX');
    assert.ok(world.time(() => assert.equal(reader.ask('GET', 'missing'), '(nil)')) > 3000);
    for (const writer of writers) assert.deepEqual(world.repliesOf(writer), ['+OK']);
    assert.deepEqual(world.roleChanges, []);
  });

  test('for a change of the members', () => {
    const world = new DistantWorld(link(30, 0.25));
    write(world, world.leader!);
    world.run(100);
    const client = world.client(world.leader!);
    client.send('MEMBER', 'ADD', 'n4', 'n4:7001');
    assert.doesNotMatch(world.repliesOf(client)[0]!, /^-/);
  });

  test('for a new leader that has to send the large entry of its predecessor', () => {
    const world = new DistantWorld(NARROW);
    const [leader, near] = [world.leader!, world.followers[0]!];
    world.network.shape(leader.member.host, [near.member.host], link(30, 1000));
    world.repliesOf(write(world, leader));
    world.kill(leader);
    world.until(() => world.leader === near);
    const client = write(world, near, 1);
    assert.ok(world.time(() => assert.deepEqual(world.repliesOf(client), ['+OK'])) > 3000);
  });

  test('but not for reads at a slow follower that the majority does without', () => {
    const world = new DistantWorld(NARROW);
    const [near, far] = world.followers as [Node, Node];
    world.network.shape(world.leader!.member.host, [near.member.host], link(30, 1000));
    world.repliesOf(write(world, world.leader!));
    const reader = world.client(far);
    reader.ask('READS', 'INDEX');
    assert.ok(world.time(() => assert.match(reader.ask('GET', 'missing'), /^-/)) < 1100);
  });

  test('for a follower that the majority needs, and that has to catch up first', () => {
    const world = new DistantWorld(NARROW);
    const [late, other] = world.followers as [Node, Node];
    world.kill(late);
    world.repliesOf(write(world, world.leader!));
    world.start(late);
    world.run(500);
    world.kill(other);
    const client = write(world, world.leader!, 1);
    assert.ok(world.time(() => assert.deepEqual(world.repliesOf(client), ['+OK'])) > 3000);
  });

  test('but not for an entry that waits for disks while later ones arrive', () => {
    const world = new DistantWorld(NARROW);
    for (const node of world.followers) node.diskDelayMs = 60_000;
    const client = write(world, world.leader!, 1);
    world.run(20);
    write(world, world.leader!);
    assert.ok(world.time(() => assert.match(world.repliesOf(client)[0]!, /^-UNKNOWN/)) < 2000);
  });
});

describe('in the middle of a large entry', { skip: slow }, () => {
  function midway(nodes = 3) {
    const world = new DistantWorld(NARROW, nodes);
    const leader = world.leader!;
    const { commitIndex } = leader.replica!.view;
    const client = write(world, leader);
    world.run(2000);
    assert.deepEqual(world.roleChanges, []);
    assert.equal(leader.replica!.view.commitIndex, commitIndex);
    const failoverMs = () =>
      world.time(() => world.until(() => (world.leader ?? leader) !== leader));
    return { world, leader, client, failoverMs, host: leader.member.host };
  }

  test('no state counts as fresh', () => {
    for (const { replica } of midway().world.nodes) assert.ok(replica!.view.stateAgeMs! > 1800);
  });

  test('a killed leader is replaced before the election timeout', () => {
    const { world, leader, failoverMs } = midway();
    world.kill(leader);
    assert.ok(failoverMs() < defaultTiming.electionTimeoutMinMs);
  });

  test('a silent leader is replaced after the election timeout', () => {
    const { world, host, failoverMs } = midway();
    for (const { member } of world.followers) world.network.cut(host, member.host);
    assert.ok(failoverMs() < defaultTiming.electionTimeoutMaxMs + 200);
  });

  test('a leader that only a minority receives steps down, and stops sending', () => {
    const { world, leader, client, host } = midway(5);
    const [receiver, ...others] = world.followers;
    for (const { member } of others) world.network.cut(host, member.host);
    world.until(() => leader.replica!.view.role !== 'leader', 400);
    assert.ok(leader.replica!.peers.bufferedBytes(receiver!.member.id) < KIB);
    assert.ok(world.time(() => assert.match(world.repliesOf(client)[0]!, /^-/)) < 1600);
  });

  test('a lost connection costs one more transfer, not two', () => {
    const { world, client, host } = midway();
    for (const { member } of world.followers) world.network.breakOff(host, member.host, () => true);
    world.run(500);
    client.send('SET', 'next', '1');
    assert.ok(
      world.time(() => assert.deepEqual(world.repliesOf(client, 2), ['+OK', '+OK'])) < 4500,
    );
  });
});
