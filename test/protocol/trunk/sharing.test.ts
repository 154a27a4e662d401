import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { WINDOW_BYTES } from '../../../src/protocol/trunk/frames.ts';
import { slow } from '../../amount.ts';
import { Recorder } from '../../conformance/network.ts';
import { lengthOf, TrunkWorld } from './trunk-world.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

test('late replies to a closed link do not reach a different link', () => {
  const world = new TrunkWorld().listen();
  const [[closed, closedEnd], [old, oldEnd]] = [world.pair(), world.pair()];
  oldEnd.stream.write(bytesOf('mine'));
  closedEnd.stream.write(bytesOf('late'));
  closed.stream.destroy();
  const [fresh] = world.pair();
  world.run(10);
  assert.deepEqual([old.text, fresh.text, fresh.closed], ['mine', '', []]);
});

describe('a paused link', () => {
  test('blocks no other link, and paused links hold at most the offered memory plus their windows', () => {
    const offerBytes = 256 * KIB;
    const world = new TrunkWorld(1, 8 * offerBytes).listen();
    const stuck = Array.from({ length: 20 }, () => world.pair());
    const piece = new Uint8Array(offerBytes);
    for (const [gateway, node] of stuck) {
      gateway.stream.pause();
      node.stream.write(piece);
      world.run(20);
    }
    const heldBytes = stuck.reduce((sum, [{ stream }]) => sum + stream.heldBytes!, 0);
    const windowsBytes = stuck.length * WINDOW_BYTES;
    assert.ok(heldBytes > windowsBytes && heldBytes <= windowsBytes + offerBytes, `${heldBytes}`);
    const [reader, writer] = world.pair();
    writer.stream.write(piece);
    world.msUntil(() => lengthOf(reader) === piece.length, 50);
  });

  test('returns its borrowed memory when it closes', () => {
    const world = new TrunkWorld(1, 2 * MIB).listen();
    const held = Array.from({ length: 5 }, () => {
      const [gateway, node] = world.pair();
      gateway.stream.pause();
      node.stream.write(new Uint8Array(200 * KIB));
      world.run(20);
      const { heldBytes } = gateway.stream;
      gateway.stream.destroy();
      return heldBytes;
    });
    assert.deepEqual(held, Array(5).fill(80 * KIB));
  });

  for (const closer of ['link', 'trunk'] as const) {
    test(`can still read input that had arrived completely when the other side closed the ${closer}`, () => {
      const world = new TrunkWorld().listen();
      const [gateway, node] = world.pair();
      gateway.stream.pause();
      node.stream.write(bytesOf('last words'));
      node.stream.end();
      if (closer === 'link') node.stream.destroy();
      else world.links.trunks.close();
      world.run(100);
      assert.deepEqual([gateway.text, gateway.closed], ['', []]);
      gateway.stream.resume();
      world.run(1);
      assert.deepEqual([gateway.text, gateway.ended, gateway.closed], ['last words', 1, ['reset']]);
    });
  }
});

describe('a long transfer', { skip: slow }, () => {
  for (const megabitsPerSecond of [1, 20]) {
    test(`at ${megabitsPerSecond} Mbit/s delays a short write by less than half a second`, () => {
      const world = new TrunkWorld().listen();
      world.tcp.shapeAll(['gateway', 'node'], { megabitsPerSecond, roundTripMs: 20 });
      const [[long], [short, node]] = [world.pair(), world.pair()];
      long.stream.write(new Uint8Array(8 * MIB));
      world.run(1000);
      for (let sent = 1; sent <= 5; sent++) {
        short.stream.write(bytesOf('x'));
        world.msUntil(() => lengthOf(node) === sent, 500);
      }
      assert.ok(long.stream.bufferedBytes > 0);
    });
  }

  test('takes turns with one that begins later', () => {
    const world = new TrunkWorld().listen();
    const [[first, firstEnd], [second, secondEnd]] = [world.pair(), world.pair()];
    first.stream.write(new Uint8Array(16 * MIB));
    second.stream.write(new Uint8Array(MIB));
    world.msUntil(() => lengthOf(secondEnd) === MIB);
    assert.ok(lengthOf(firstEnd) < 1.1 * MIB, `${lengthOf(firstEnd)}`);
  });

  for (const roundTripMs of [20, 80]) {
    test(`at a distance of ${roundTripMs} ms is as fast as in a connection of its own`, () => {
      const world = new TrunkWorld().listen();
      Object.assign(world.tcp.options, { windowBytes: 6 * MIB });
      world.tcp.shapeAll(['gateway', 'node'], { megabitsPerSecond: 1000, roundTripMs });
      const [dialer, acceptor] = [new Recorder(), new Recorder()];
      const plain = { host: 'node', port: 2 };
      world.node.network.listen(plain, () => acceptor, assert.ifError);
      dialer.stream = world.gateway.network.connect(plain, dialer);
      world.msUntil(() => dialer.opened === 1);
      const [ownMs, linkMs] = [[dialer, acceptor], world.pair()].map(([from, to]) => {
        const { nowMs } = world.scheduler;
        for (let count = 1; count <= 3; count++) {
          from!.stream.write(new Uint8Array(4 * MIB));
          world.msUntil(() => lengthOf(to!) === count * 4 * MIB);
          world.run(roundTripMs);
        }
        return world.scheduler.nowMs - nowMs;
      });
      assert.ok(linkMs! < 1.05 * ownMs!, `${linkMs} ms against ${ownMs} ms`);
    });
  }

  test("doesn't mistake the long event loop turns of a busy node for a slow network", () => {
    const world = new TrunkWorld().listen();
    Object.assign(world.tcp.options, { windowBytes: 6 * MIB });
    const [gateway, node] = world.pair();
    gateway.stream.write(new Uint8Array(MIB));
    world.run(100);
    gateway.stream.write(new Uint8Array(32 * MIB));
    const { process } = world.tcp.host('node')!;
    for (let turns = 0; turns < 20; turns++) {
      process.pause();
      world.run(400);
      process.resume();
      world.run(0.01);
    }
    assert.equal(lengthOf(node), 33 * MIB);
  });
});
