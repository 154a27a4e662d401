import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Limits } from '../../../src/base/limits.ts';
import { index } from '../../../src/base/log/ids.ts';
import { Prng } from '../../../src/base/prng.ts';
import type { StateMachine } from '../../../src/kv/state-machine.ts';
import { flipValue } from '../../../src/sim/faults/memory-flip.ts';
import { snapshotName } from '../../../src/storage/snapshot/snapshot-file.ts';
import { slow } from '../../amount.ts';
import { contextOf } from '../../kv/context-of.ts';
import { type Node, smallLimits, World } from '../world.ts';

const limits = { ...smallLimits, stateCheckMs: 2000 };

/** The data in the memory of a node. */
const machineOf = (node: Node): StateMachine =>
  (node.replica as unknown as { context: { machine: StateMachine } }).context.machine;

const differingOf = (node: Node) => node.replica?.view.stats.log.checks.differing ?? [];
const agreedOf = (node: Node) => node.replica!.view.stats.log.checks.agreedIndex;

function worldOf(seed: number, size: number, more: Partial<Limits> = {}): World {
  const world = new World(seed, size, { ...limits, ...more });
  world.startAll();
  const client = world.client(world.elect());
  world.upgraded();
  for (let i = 0; i < 50; i++) client.send('SET', `key${i}`, `value ${i}`);
  assert.ok(world.until(() => client.replies.length === 50));
  return world;
}

/** Runs until all nodes have agreed on a check after now. */
function agree(world: World): void {
  const { lastIndex } = world.leader!.replica!.view;
  const haveAgreed = () =>
    world.nodes.every((node) => node.replica !== null && agreedOf(node) > lastIndex);
  assert.ok(world.until(haveAgreed, 20_000));
}

describe('state checks', () => {
  test('a changed value in one memory stops that node, and the next start has the right data', {
    skip: slow,
  }, () => {
    const world = worldOf(91, 3);
    agree(world);
    for (const role of ['follower', 'leader']) {
      const leader = world.elect();
      const victim = role === 'leader' ? leader : world.followers[0]!;
      const others = world.nodes.filter((node) => node !== victim);
      assert.equal(flipValue(machineOf(victim), new Prng(1), 'key7'), 'key7');
      assert.ok(world.until(() => victim.failure !== null, 10_000));
      assert.equal(victim.failure!.code, 'diverged');
      assert.ok(world.until(() => others.every((node) => differingOf(node).length > 0)));
      for (const node of others) assert.deepEqual(differingOf(node), [victim.member.name]);
      assert.equal(world.client(world.elect()).ask('SET', 'after', role), '+OK');
      world.start(victim);
      agree(world);
      for (const node of world.nodes) {
        assert.deepEqual(differingOf(node), []);
        assert.equal(node.failure, null);
        const { machine } = { machine: machineOf(node) };
        assert.equal(machine.hash(), machineOf(world.leader!).hash());
      }
      const copies = [...victim.disk.image().keys()].filter((name) => /^rot-\d+-snap/.test(name));
      assert.ok(copies.length > 0, 'the wrong data is kept');
    }
  });

  test('a node that has applied a command differently uses none of its later snapshots', {
    skip: slow,
  }, () => {
    const world = worldOf(95, 3, { snapshotLogBytesMin: 8 * 1024, snapshotLogFactor: 0 });
    agree(world);
    const [victim] = world.followers as [Node];
    const state = contextOf(machineOf(victim));
    const { set } = state;
    // A bug that only this node has.
    state.set = (key, value) => set.call(state, key, value.subarray(0, 3));
    const client = world.client(world.leader!);
    assert.equal(client.ask('SETRANGE', 'key7', '0', 'longer'), ':7');
    assert.equal(client.ask('SET', 'key7', 'longer', 'XX'), '+OK');
    const { snapshot } = victim.replica!.view.stats;
    for (let i = 0; victim.failure === null; i++) {
      assert.ok(i < 500);
      client.ask('SET', `more${i % 10}`, 'v'.repeat(500));
      world.run(20);
    }
    assert.equal(victim.failure.code, 'diverged');
    const newest = [...victim.disk.image().keys()].filter((name) => name.startsWith('snapshot-'));
    assert.ok(newest.length >= 2 && !newest.includes(snapshotName(snapshot?.index ?? index(0))));
    world.start(victim);
    agree(world);
    assert.equal(machineOf(victim).hash(), machineOf(world.leader!).hash());
    assert.ok(victim.logs.some(({ event }) => event === 'state-replaced'));
  });

  test('a copy of wrong data does not outvote the right data', { skip: slow }, () => {
    const world = worldOf(96, 3, { snapshotLogBytesMin: 8 * 1024, snapshotLogFactor: 0 });
    agree(world);
    const leader = world.leader!;
    const [right, copy] = world.followers as [Node, Node];
    world.kill(copy);
    const state = contextOf(machineOf(leader));
    const { set } = state;
    state.set = (key, value) => set.call(state, key, value.subarray(0, 3));
    const client = world.client(leader);
    assert.equal(client.ask('SET', 'key7', 'longer', 'XX'), '+OK');
    state.set = set;
    // The log no longer has what the copy needs.
    const { length } = client.replies;
    for (let i = 0; i < 600; i++) client.send('SET', `more${i % 10}`, 'v'.repeat(900));
    assert.ok(world.until(() => client.replies.length === length + 600, 20_000));
    world.start(copy);
    const isCopied = () => copy.logs.some(({ event }) => event === 'snapshot-installed');
    assert.ok(world.until(isCopied, 20_000));
    assert.equal(machineOf(copy).hash(), machineOf(leader).hash());
    world.run(15_000);
    assert.equal(right.failure, null);
    assert.ok(differingOf(right).length > 0);
  });

  test('without a majority that agrees, all nodes continue and report the difference', {
    skip: slow,
  }, () => {
    const world = worldOf(92, 3);
    agree(world);
    const leader = world.elect();
    const [down, victim] = world.followers as [Node, Node];
    world.kill(down);
    flipValue(machineOf(victim), new Prng(1), 'key7');
    const names = [leader, victim].map(({ member }) => member.name).sort();
    assert.ok(world.until(() => differingOf(leader).length > 0, 10_000));
    world.run(10_000);
    for (const node of [leader, victim]) {
      assert.deepEqual(differingOf(node), names);
      assert.equal(node.failure, null);
      assert.ok(node.logs.some(({ event }) => event === 'states-differ'));
    }
    assert.equal(world.client(leader).ask('SET', 'still', 'works'), '+OK');
    world.start(down);
    assert.ok(world.until(() => victim.failure !== null, 20_000));
    assert.equal(victim.failure!.code, 'diverged');
  });

  test('a node alone reports its own memory', () => {
    const world = worldOf(93, 1);
    const [node] = world.nodes as [Node];
    agree(world);
    flipValue(machineOf(node), new Prng(1), 'key7');
    assert.ok(world.until(() => differingOf(node).length > 0, 10_000));
    assert.equal(node.failure, null);
    assert.equal(world.client(node).ask('SET', 'key7', 'new'), '+OK');
    assert.ok(world.until(() => differingOf(node).length === 0, 10_000));
  });
});
