import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import { StateVerifier } from '../../../src/kv/snapshot/state-verifier.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { flipValue } from '../../../src/sim/faults/memory-flip.ts';
import { SimDisk } from '../../../src/sim/platform/disk.ts';
import { inspect } from '../../../src/storage/recovery/inspect.ts';
import { readSnapshotSync } from '../../../src/storage/snapshot/snapshot-reader.ts';
import { slow } from '../../amount.ts';
import { type Node, smallLimits, World } from '../world.ts';

const limits = {
  ...smallLimits,
  diskCheckMs: 5000,
  snapshotLogBytesMin: 128 * 1024,
  snapshotLogFactor: 0,
};

/** The files that a start of this node would find corrupt now, and older snapshots that are. */
function corruptFiles(node: Node): readonly string[] {
  const copy = SimDisk.of(node.disk.image(), (callback) => callback());
  const log = [...inspect(copy)].flatMap((item) =>
    item.kind === 'corrupt' ? item.corruption.file : [],
  );
  const isCorrupt = (name: string) => typeof readSnapshotSync(copy, name) === 'string';
  return [...log, ...filesOf(node, 'snapshot-0').filter(isCorrupt)];
}

/** A node with several segments and two snapshots. */
function worldWithFiles(seed: number, size: number): World {
  const world = new World(seed, size, limits);
  world.startAll();
  world.elect();
  world.upgraded();
  fill(world, 40);
  return world;
}

/** Writes 300 KB to so many keys. */
function fill(world: World, keys: number): void {
  const client = world.client(world.leader!);
  for (let i = 0; i < 300; i++) client.send('SET', `key${i % keys}`, `${i}`.padEnd(900, '.'));
  assert.ok(world.until(() => client.replies.length === 300, 60_000));
  world.run(1000);
}

const filesOf = (node: Node, start: string) =>
  [...node.disk.image().keys()].filter((name) => name.startsWith(start));

function flip(node: Node, name: string, at: number): void {
  const byte = node.disk.image().get(name)![at]!;
  node.disk.damage(name, at, Uint8Array.of(byte ^ 4));
}

/** Older builds don't verify the snapshots that they write. */
function skipVerification({ mock }: TestContext): void {
  mock.method(StateVerifier.prototype, 'add', () => {});
  mock.getter(StateVerifier.prototype, 'defect', () => null);
}

const checkedAt = (node: Node) => node.replica!.view.stats.log.diskCheck.finishedAtMs;

describe('a running node', () => {
  test('repairs every file in which a bit has changed', { skip: slow }, () => {
    const world = worldWithFiles(101, 3);
    const [node] = world.followers as [Node];
    assert.ok(world.until(() => checkedAt(node) !== null, 60_000));
    const random = new Prng(5);
    // Both snapshots, and old segments. The last segment is still written to.
    for (const [start, at] of [
      ['wal-0', 0],
      ['snapshot-0', 0],
      ['snapshot-0', 1],
      ['wal-0', -2],
      ['wal-0', 1],
    ] as const) {
      fill(world, 40);
      const names = filesOf(node, start).sort();
      assert.ok(names.length > 1, `${names}`);
      const name = names.at(at)!;
      const { length } = node.disk.image().get(name)!;
      flip(node, name, random.below(length));
      assert.deepEqual(corruptFiles(node), [name]);
      const before = checkedAt(node)!;
      const logged = node.logs.length;
      const client = world.client(world.leader!);
      const isWhole = () => corruptFiles(node).length === 0;
      for (let i = 0; !isWhole(); i++) {
        assert.ok(i < 60, `${name} stays corrupt`);
        client.ask('SET', 'more', `${i}`);
        world.run(2000);
      }
      assert.ok(world.until(() => checkedAt(node)! > before, 60_000));
      const events = node.logs.slice(logged).map(({ event }) => event);
      const finding = start === 'wal-0' ? 'log-damaged' : 'snapshot-damaged';
      assert.ok(events.includes(finding), `${name} was removed unnoticed: ${events}`);
    }
    assert.equal(node.failure, null);
    const { stateHash } = node.replica!.view;
    world.kill(node);
    world.start(node);
    assert.ok(!node.replica!.view.suspect);
    assert.ok(world.until(() => node.replica!.view.stateHash === stateHash));
  });

  for (const count of [1, 2]) {
    test(`replaces ${count} deleted snapshots within seconds, without a write`, {
      skip: slow,
    }, () => {
      const world = new World(107, 1, { ...limits, diskCheckMs: 3_600_000 });
      world.startAll();
      world.elect();
      world.upgraded();
      for (let i = 0; i < 2; i++) fill(world, 40);
      const node = world.leader!;
      const names = filesOf(node, 'snapshot-0').sort();
      assert.equal(names.length, 2);
      const logged = node.logs.length;
      for (const name of names.slice(-count)) node.disk.remove(name);
      world.run(3000);
      const events = node.logs.slice(logged).map(({ event }) => event);
      assert.equal(events.filter((event) => event === 'snapshot-missing').length, count);
      assert.ok(!events.includes('snapshot-damaged'));
      assert.equal(node.replica!.view.missingFile, null);
      assert.equal(filesOf(node, 'snapshot-0').length, 3 - count);
      const { stateHash } = node.replica!.view;
      world.kill(node);
      world.start(node);
      assert.ok(world.until(() => node.replica!.view.stateHash === stateHash));
      world.elect();
      fill(world, 40);
      assert.equal(node.failure, null);
    });
  }

  for (const writer of ['this', 'an older']) {
    test(`does not replace a corrupt log with wrong data that ${writer} build writes`, {
      skip: slow,
    }, (t) => {
      const world = worldWithFiles(103, 3);
      const [node] = world.followers as [Node];
      const { context } = node.replica as unknown as { context: { machine: StateMachine } };
      assert.notEqual(flipValue(context.machine, new Prng(1), 'key39'), null);
      if (writer === 'an older') {
        skipVerification(t);
        const client = world.client(world.leader!);
        const before = filesOf(node, 'snapshot-0');
        while (filesOf(node, 'snapshot-0').every((name) => before.includes(name))) {
          assert.equal(client.ask('SET', 'more', '.'.repeat(4000)), '+OK');
        }
        world.run(100);
        t.mock.restoreAll();
      }
      flip(node, filesOf(node, 'wal-0')[0]!, 1000);
      const isNoticed = () => node.logs.some(({ event }) => event === 'log-damaged');
      assert.ok(world.until(isNoticed, 30_000));
      world.client(world.leader!).ask('SET', 'more', 'value');
      world.run(5000);
      const copy = SimDisk.of(node.disk.image(), (callback) => callback());
      const right = filesOf(node, 'snapshot-0').filter((name) => {
        const contents = new StateVerifier();
        readSnapshotSync(copy, name, (payload) => contents.add(payload));
        return contents.defect === null;
      });
      assert.ok(right.length > 0, 'a snapshot with the right data is left');
    });
  }

  test('refuses a snapshot with wrong data from a leader with faulty memory', {
    skip: slow,
  }, (t) => {
    const world = worldWithFiles(102, 3);
    const leader = world.leader!;
    const [node] = world.followers as [Node];
    world.kill(node);
    const { context } = leader.replica as unknown as { context: { machine: StateMachine } };
    assert.notEqual(flipValue(context.machine, new Prng(1), 'key39'), null);
    // The log no longer has what the follower needs.
    skipVerification(t);
    for (let times = 0; times < 3; times++) fill(world, 39);
    t.mock.restoreAll();
    world.start(node);
    const refused = () => node.logs.some(({ event }) => event === 'snapshot-refused');
    assert.ok(world.until(refused, 20_000));
    world.run(5000);
    assert.equal(node.failure, null);
    // Another value repairs the memory of the leader, and its next snapshot is right.
    world.client(leader).ask('SET', 'key39', 'new');
    const { lastIndex } = leader.replica!.view;
    assert.ok(world.until(() => node.replica!.view.lastApplied >= lastIndex, 60_000));
  });
});
