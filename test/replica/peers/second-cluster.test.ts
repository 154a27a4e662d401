import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { nodeId } from '../../../src/base/log/ids.ts';
import { introduce, isClaimed, type SelfIdentity } from '../../../src/replica/peers/identity.ts';
import { slow } from '../../amount.ts';
import { add, type Node, World } from '../world.ts';

// The first node of a cluster was started alone. With its old command and an empty directory, it begins
// another cluster.

/** The voters by the log of this node; empty while they change. */
function votersOf({ replica }: Node): string {
  const { raft, voters } = replica!.view;
  return raft!.status.membership.outgoing.length > 0 ? '' : voters.map(({ name }) => name).join();
}

/** A cluster of one that has grown to these members, and holds a=real. */
function grown(seed: number, ...others: readonly string[]): World {
  const world = new World(seed, 1);
  world.startAll();
  const client = world.client(world.elect());
  world.upgraded();
  const names = ['n1'];
  for (const name of others) {
    add(world, client, name);
    names.push(name);
    assert.ok(world.until(() => world.nodes.every((node) => votersOf(node) === names.join())));
  }
  assert.equal(client.ask('SET', 'a', 'real'), '+OK');
  return world;
}

/** All machines lose power, and n1 returns first, with a new disk and its old command. */
function beginAgain(world: World): Node {
  for (const node of world.nodes) world.powerOff(node);
  const one = world.node('n1');
  one.disk.replace(new Map());
  world.start(one);
  assert.ok(world.until(() => one.replica?.view.role === 'leader'));
  assert.equal(world.client(one).ask('SET', 'a', 'second'), '+OK');
  return one;
}

/** It serves clients, and reports that it refuses the others. */
function assertHealthy(world: World, node: Node, value: string): void {
  assert.equal(node.failure, null);
  assert.equal(world.client(node).ask('GET', 'a'), `$${value}`);
  const refusals = node.logs.filter(({ event }) => event === 'peer-notice');
  assert.match(refusals.map(({ message }) => message).join('\n'), /data of two different clusters/);
}

describe('a node that has begun a second cluster beside its own', () => {
  test('stops when it meets members that have a leader, and keeps its data', () => {
    const world = grown(1, 'n2', 'n3');
    const one = beginAgain(world);
    world.run(3000);
    world.start(world.node('n2'));
    world.run(5000);
    assertHealthy(world, one, 'second');
    world.start(world.node('n3'));
    assert.ok(world.until(() => one.failure !== null));
    assert.equal(one.failure!.code, 'second');
    assert.match(one.failure!.remedy, /export --data.* --join, --replace n1 and a new directory/);
    // Again and again, before it leads: a supervisor starts it.
    for (let i = 0; i < 3; i++) {
      world.start(one);
      const client = world.client(one);
      client.send('SET', 'a', 'third');
      assert.ok(world.until(() => one.failure?.code === 'second'));
      assert.deepEqual(client.replies, []);
    }
    assert.equal(world.client(world.elect()).ask('GET', 'a'), '$real');
    for (const name of ['n2', 'n3']) world.kill(world.node(name));
    world.start(one);
    assert.ok(world.until(() => one.replica?.view.role === 'leader'));
    assert.equal(world.client(one).ask('GET', 'a'), '$second');
  });

  test('is not stopped once it has another member', { skip: slow }, () => {
    const world = grown(2, 'n2', 'n3');
    const one = beginAgain(world);
    const four = add(world, world.client(one), 'n4');
    assert.ok(world.until(() => votersOf(four) === 'n1,n4'));
    for (const name of ['n2', 'n3']) world.start(world.node(name));
    world.run(10_000);
    assertHealthy(world, one, 'second');
  });
});

test('a forgotten member does not stop a node that has left its cluster and begun another one', {
  skip: slow,
}, () => {
  const world = grown(3, 'n2', 'n3', 'n4');
  const [one, forgotten] = [world.node('n1'), world.node('n4')];
  world.kill(forgotten);
  const client = world.client(world.elect());
  client.send('MEMBER', 'REMOVE', 'n1');
  assert.ok(world.until(() => one.failure?.code === 'removed'));
  const others = [world.node('n2'), world.node('n3')];
  assert.ok(world.until(() => others.every((node) => votersOf(node) === 'n2,n3,n4')));
  // Followers stay connected with it until they know that the removal is committed.
  world.run(1000);
  one.disk.replace(new Map());
  world.start(one);
  assert.ok(world.until(() => one.replica?.view.role === 'leader'));
  assert.equal(world.client(one).ask('SET', 'a', 'own'), '+OK');
  world.start(forgotten);
  world.run(10_000);
  assertHealthy(world, one, 'own');
  assert.equal(votersOf(forgotten), 'n2,n3,n4', 'it has learned of the removal');
});

test('only a node that may have begun by mistake stops, and only for a cluster with a leader', () => {
  const id = (fill: number) => new Uint8Array(16).fill(fill);
  const self = {
    ...{ nodeId: nodeId(1), name: 'n1', clusterId: id(1), established: true, isAlone: true },
  } as SelfIdentity;
  const member = { nodeId: nodeId(2), name: 'n2', clusterId: id(2), isCurrent: true };
  const one = { id: nodeId(1), name: 'n1' };
  const said = introduce(member as SelfIdentity, one, true);
  assert.equal(isClaimed(self, said), true);
  assert.equal(isClaimed({ ...self, isAlone: false }, said), false, 'restored, or not alone');
  const strange = introduce(member as SelfIdentity, one, false);
  const leaderless = introduce({ ...member, isCurrent: false } as SelfIdentity, one, true);
  for (const other of [
    strange,
    leaderless,
    { ...said, claimsReceiver: false },
    { ...said, toName: 'n7' },
    { ...said, toNode: nodeId(3) },
    { ...said, clusterId: id(0) },
    { ...said, clusterId: id(1) },
  ]) {
    assert.equal(isClaimed(self, other), false);
  }
  const empty = { ...self, clusterId: id(0), established: false };
  assert.equal(isClaimed(empty, leaderless), true, 'it has nothing to lose yet');
});
