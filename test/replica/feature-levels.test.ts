import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { encodeCommand } from '../../src/kv/commands/command.ts';
import { encodeOperation } from '../../src/kv/commands/transaction.ts';
import type { RaftDriver } from '../../src/replica/raft-driver.ts';
import { slow } from '../amount.ts';
import { setCommand } from '../kv/commands.ts';
import { PeerWorld } from './peer-world.ts';
import { World } from './world.ts';

describe('peers of different feature levels', () => {
  it('part when the cluster rises above one of them, and meet again after its upgrade', () => {
    const world = new PeerWorld(2);
    const [n1, n2] = [world.node(1), world.node(2)];
    n1.directory.featureLevel = 2;
    world.startAll();
    world.run(100);
    assert.deepEqual(n1.events.take(), ['connected n2 start 1']);
    assert.deepEqual(n2.events.take(), ['connected n1 start 1']);

    n1.directory.clusterLevel = 2;
    n1.peers!.identityChanged();
    n1.send(2, 5);
    world.run(1000);
    assert.deepEqual(n1.events.take(), ['disconnected n2', 'refused n2 BUILD_TOO_OLD']);
    assert.deepEqual(n2.events.take(), ['disconnected n1', 'refused n1 BUILD_TOO_OLD']);
    assert.equal(n2.events.messages.length, 0);
    assert.match(n2.events.notices.join('\n'), /build of n2 supports feature level 1.*upgrade n2/);

    n2.kill();
    n2.directory.featureLevel = 2;
    n2.start();
    world.run(1000);
    assert.deepEqual(n1.events.take(), ['connected n2 start 2']);
    assert.deepEqual(n2.events.take(), ['connected n1 start 1']);
  });
});

describe('a cluster of different builds', () => {
  const levels = (world: World) => world.nodes.map(({ replica }) => replica!.view.clusterLevel);

  it('rises after its last upgrade, and says until then which member it waits for', {
    skip: slow,
  }, () => {
    const world = new World(71, 3);
    const [n1, n2, n3] = world.nodes;
    n1!.featureLevel = 2;
    n2!.featureLevel = 3;
    n3!.featureLevel = 1;
    world.startAll();
    world.elect();
    world.run(1000);
    assert.deepEqual(levels(world), [1, 1, 1]);
    for (const { replica } of world.nodes) {
      const blockers = replica!.view.levelBlockers(2);
      assert.deepEqual(blockers, [{ member: n3!.member, featureLevel: 1 }]);
    }
    world.kill(n3!);
    world.run(500);
    assert.deepEqual(n1!.replica!.view.levelBlockers(2), [
      { member: n3!.member, featureLevel: null },
    ]);
    n3!.featureLevel = 2;
    world.start(n3!);
    assert.ok(world.until(() => levels(world).every((level) => level === 2)));
    const status = JSON.parse(world.client(world.elect()).ask('STATUS').slice(1));
    assert.equal(status.clusterLevel, 2);
  });

  it('takes no command into its log that was encoded for a higher level', () => {
    const world = new World(73, 3);
    world.node('n3').featureLevel = 1;
    world.startAll();
    const { replica } = world.elect();
    const driver = replica!.view.log as RaftDriver;
    const { lastIndex } = driver.raft.status.log;
    assert.equal(driver.propose(encodeCommand(setCommand('k', 'v'), undefined, 2)), 'outdated');
    assert.equal(driver.propose(encodeCommand(setCommand('k', 'v'))), lastIndex + 1);
  });

  it('refuses a transaction with a command that a member does not know', () => {
    const world = new World(74, 3);
    world.node('n3').featureLevel = 6;
    world.startAll();
    const leader = world.elect();
    assert.ok(world.until(() => levels(world).every((level) => level === 6)));
    const reply = world
      .client(leader)
      .ask('TRANSACTION', '3', 'SET', 'a', '1', '3', 'SADD', 'b', '1');
    assert.match(reply, /^-ERR SADD needs feature level 7: upgrade n3/);
    // Such a record may have waited while the level has fallen, because its entry was truncated.
    const sadd = encodeOperation({ kind: 'sadd', key: bytesOf('b'), members: [bytesOf('1')] });
    const transaction = { kind: 'transaction', guards: [], operations: [sadd] } as const;
    const driver = leader.replica!.view.log as RaftDriver;
    assert.equal(driver.propose(encodeCommand(transaction, undefined, 6)), 'outdated');
  });

  it('does not start a build that is older than its level', () => {
    const world = new World(72, 3);
    for (const node of world.nodes) node.featureLevel = 2;
    world.startAll();
    assert.ok(world.until(() => levels(world).every((level) => level === 2)));
    const n2 = world.node('n2');
    world.kill(n2);
    n2.featureLevel = 1;
    world.start(n2);
    assert.equal(n2.failure?.code, 'version');
    assert.match(n2.failure.message, /at feature level 2, and this build supports only level 1/);
    assert.match(n2.failure.remedy, /^Install the newer build/);
    n2.featureLevel = 2;
    world.start(n2);
    assert.equal(n2.replica?.view.clusterLevel, 2);
  });
});
