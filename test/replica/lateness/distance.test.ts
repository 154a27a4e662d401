import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { statusJson } from '../../../src/replica/view/status-json.ts';
import type { LinkShape } from '../../../src/sim/platform/link.ts';
import { slow } from '../../amount.ts';
import { DistantWorld, KIB, link, MIB } from '../distant-world.ts';
import { add, type Node, World } from '../world.ts';

describe('a request every millisecond waits only for the network', { skip: slow }, () => {
  const ROUND_TRIP_MS = 200;
  for (const [command, role, nodes, roundTrips] of [
    ['INCR', 'leader', 3, 1],
    ['GET', 'leader', 3, 1],
    ['GET', 'follower', 3, 1],
    ['GET', 'follower', 5, 2],
  ] as const) {
    test(`${command} at a ${role} of ${nodes} nodes`, () => {
      const world = new DistantWorld(link(ROUND_TRIP_MS, 1000), nodes);
      const client = world.client(role === 'leader' ? world.leader! : world.followers[0]!);
      client.ask('READS', 'INDEX');
      const sentMs: number[] = [];
      const tookMs: number[] = [];
      client.onChange = () => tookMs.push(world.scheduler.nowMs - sentMs[tookMs.length]!);
      while (sentMs.length < 4000) {
        sentMs.push(world.scheduler.nowMs);
        client.send(command, 'k');
        world.run(1);
      }
      assert.ok(client.replies.every(({ kind }) => kind !== 'error'));
      const worstMs = Math.max(...tookMs.slice(-500));
      assert.ok(
        tookMs.length > 3500 && worstMs < 1.05 * roundTrips * ROUND_TRIP_MS,
        `${worstMs} ms`,
      );
    });
  }
});

test('a distant follower forwards its first command although it connects slowly', {
  skip: slow,
}, () => {
  const world = new World(1, 3);
  world.follower = 'proxy';
  world.secret = new Uint8Array(32).fill(7);
  world.startAll();
  world.elect();
  world.upgraded();
  for (const oneWayMs of [100, 200]) {
    world.network.slowDown(oneWayMs);
    world.run(1000);
  }
  assert.equal(world.client(world.followers[0]!).ask('INCR', 'k'), ':1');
});

/** What the leader's STATUS says about a follower. */
const statusOf = ({ leader }: DistantWorld, { member }: Node) =>
  JSON.parse(statusJson(leader!.replica!.view)).followers.find(
    ({ name }: { name: string }) => name === member.name,
  );

describe('a snapshot for a new member', { skip: slow }, () => {
  function joining(shape: LinkShape, mebibytes: number) {
    const world = new DistantWorld(shape, 1, { historyBytesMax: KIB, snapshotLogBytesMin: MIB });
    const client = world.client(world.leader!);
    for (let i = 0; i < 4 * mebibytes; i++) client.ask('SET', `${i}`, new Uint8Array(256 * KIB));
    client.ask('BACKUP', 'BEGIN');
    world.network.shapeAll(['n1', 'n2'], shape);
    const node = add(world, client, 'n2');
    const sent = (): number => statusOf(world, node).snapshotSentBytes ?? 0;
    const runUntilSent = (bytes: number) => {
      for (let ms = 0; sent() < bytes; ms += 10) {
        assert.ok(ms < 20_000, `only ${sent()} bytes were sent`);
        world.run(10);
      }
    };
    return { world, node, sent, runUntilSent };
  }

  test('reaches 15 MB/s at 200 ms, and STATUS shows its progress', () => {
    const { world, node, runUntilSent } = joining(link(200, 1000), 32);
    runUntilSent(10e6);
    assert.ok(statusOf(world, node).snapshotBytes > 32 * MIB);
    const tookMs = world.time(() => runUntilSent(25e6));
    assert.ok(tookMs < 1000, `${tookMs} ms`);
    world.until(() => node.replica!.view.isCurrent);
    assert.equal(node.machine.hash(), world.leader!.machine.hash());
  });

  test('fills a narrow link, but queues little before it', () => {
    const { world, node, runUntilSent } = joining(link(80, 10), 8);
    runUntilSent(MIB);
    assert.ok(world.leader!.replica!.peers.bufferedBytes(node.member.id) < 600 * KIB);
    const tookMs = world.time(() => runUntilSent(6 * MIB));
    assert.ok(tookMs < 4500, `${tookMs} ms`);
  });

  test('waits for a disk that hangs', () => {
    const { world, node, sent, runUntilSent } = joining(link(10, 100), 8);
    runUntilSent(MIB);
    node.diskDelayMs = 10_000;
    world.run(3000);
    assert.ok(sent() >= MIB && sent() < 2 * MIB, `${sent()} bytes`);
  });
});

describe('STATUS says that a follower is behind', { skip: slow }, () => {
  for (const [bytes, megabits, afterMs] of [
    [4 * MIB, 10, 100],
    [512 * KIB, 1, 1200],
  ] as const) {
    test(`${bytes / KIB} KiB for ${afterMs} ms`, () => {
      const world = new DistantWorld(link(1, 1000), 3, { valueBytesMax: bytes });
      const behind = () => world.followers.map((node) => statusOf(world, node).behind);
      const { host } = world.leader!.member;
      world.network.shape(host, [world.followers[0]!.member.host], link(1, megabits));
      world.client(world.leader!).ask('SET', 'k', new Uint8Array(bytes));
      world.run(afterMs);
      assert.deepEqual(behind(), [true, false]);
      world.run(4000);
      assert.deepEqual(behind(), [false, false]);
    });
  }
});
