import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL, LEVEL_WITH, OLDEST_LIVE_LEVEL } from '../../src/base/log/feature-level.ts';
import { slow } from '../amount.ts';
import { writeOldDirectories } from './old-directories.ts';
import { PeerWorld } from './peer-world.ts';
import { show, World } from './world.ts';

describe('peers of different feature levels', () => {
  it('part when the cluster rises above one of them, and meet again after its upgrade', () => {
    const world = new PeerWorld(2);
    const [n1, n2] = [world.node(1), world.node(2)];
    n1.directory.featureLevel = FEATURE_LEVEL;
    world.startAll();
    world.run(100);
    assert.deepEqual(n1.events.take(), ['connected n2 start 1']);
    assert.deepEqual(n2.events.take(), ['connected n1 start 1']);

    n1.directory.clusterLevel = FEATURE_LEVEL;
    n1.peers!.identityChanged();
    n1.send(2, 5);
    world.run(1000);
    assert.deepEqual(n1.events.take(), ['disconnected n2', 'refused n2 BUILD_TOO_OLD']);
    assert.deepEqual(n2.events.take(), ['disconnected n1', 'refused n1 BUILD_TOO_OLD']);
    assert.equal(n2.events.messages.length, 0);
    assert.match(n2.events.notices.join('\n'), /build of n2 supports feature level 15.*upgrade n2/);

    n2.kill();
    n2.directory.featureLevel = FEATURE_LEVEL;
    n2.start();
    world.run(1000);
    assert.deepEqual(n1.events.take(), ['connected n2 start 2']);
    assert.deepEqual(n2.events.take(), ['connected n1 start 1']);
  });

  it('never meet if one is older than the oldest supported release, whatever the log says', () => {
    const world = new PeerWorld(2);
    const [n1, n2] = [world.node(1), world.node(2)];
    n2.directory.featureLevel = OLDEST_LIVE_LEVEL - 1;
    world.startAll();
    world.run(1000);
    for (const { events } of [n1, n2]) {
      assert.match(events.take().join(), /^(refused n\d BUILD_TOO_OLD,?)+$/);
      assert.match(
        events.notices.join(),
        /n2 runs a version before 0\.16.* to 0\.16 first, or stop/,
      );
    }
  });
});

const [OLD, NEW] = [OLDEST_LIVE_LEVEL, FEATURE_LEVEL];
const levels = (world: World) =>
  world.nodes.flatMap(({ replica }) => replica?.view.levelInLog ?? []);

describe('a cluster of different builds', () => {
  it('rises after its last upgrade, and says until then which member it waits for', {
    skip: slow,
  }, () => {
    const world = new World(71, 3);
    const [n1, n2, n3] = world.nodes;
    n2!.featureLevel = NEW + 1;
    n3!.featureLevel = OLD;
    world.startAll();
    world.elect();
    world.run(1000);
    assert.deepEqual(levels(world), [OLD, OLD, OLD]);
    for (const { replica } of world.nodes) {
      const blockers = replica!.view.levelBlockers(NEW);
      assert.deepEqual(blockers, [{ member: n3!.member, featureLevel: OLD }]);
    }
    world.kill(n3!);
    world.run(500);
    assert.deepEqual(n1!.replica!.view.levelBlockers(NEW), [
      { member: n3!.member, featureLevel: null },
    ]);
    n3!.featureLevel = NEW;
    world.start(n3!);
    assert.ok(world.until(() => levels(world).every((level) => level === NEW)));
    const status = JSON.parse(world.client(world.elect()).ask('STATUS').slice(1));
    assert.equal(status.clusterLevel, NEW);
  });

  it('does not start a build that is older than its level', () => {
    const world = new World(72, 3);
    world.startAll();
    world.upgraded();
    world.run(100);
    const n2 = world.node('n2');
    world.kill(n2);
    n2.featureLevel = OLD;
    world.start(n2);
    assert.equal(n2.failure?.code, 'version');
    assert.match(n2.failure.message, /at feature level 16, and this build supports only level 15/);
    assert.match(n2.failure.remedy, /^Install the newer build/);
    n2.featureLevel = NEW;
    world.start(n2);
    assert.equal(n2.replica?.view.clusterLevel, NEW);
  });
});

describe('a majority whose log is below the oldest supported level', () => {
  const COMMANDS = ['SET k v EX 100', 'HSET h f v', 'EVAL return(7) 0', 'MULTI', 'INCR n', 'EXEC'];

  /** Sends the commands to each running node while none leads, and checks their replies. */
  function assertServes(world: World): void {
    assert.equal(world.leader, null);
    const clients = world.nodes.filter(({ replica }) => replica).map((node) => world.client(node));
    for (const client of clients) for (const line of COMMANDS) client.send(...line.split(' '));
    assert.ok(
      world.until(() => clients.every(({ replies }) => replies.length === COMMANDS.length)),
    );
    for (const { replies } of clients)
      assert.match(replies.map(show).join(' '), /^\+OK :\d :7 \+OK \+QUEUED \[:\d\]$/);
    assert.deepEqual(levels(world), [OLD, OLD]);
  }

  it('serves every command if a new member has died before the first election', () => {
    const world = new World(75, 3);
    world.follower = 'standalone';
    world.startAll();
    assert.ok(world.until(() => world.nodes.every(({ replica }) => replica!.view.log !== null)));
    world.kill(world.node('n3'));
    assertServes(world);
    assert.equal(world.leader!.machine.databaseCount, 16);
    world.start(world.node('n3'));
    world.upgraded();
  });

  for (const level of [1, 8, OLD - 1]) {
    it(`serves every command with directories of level ${level}`, { skip: slow }, () => {
      const world = new World(76, 3);
      world.follower = 'standalone';
      writeOldDirectories(world, level);
      for (const name of ['n1', 'n2']) world.start(world.node(name));
      world.run(20);
      assertServes(world);
      assert.equal(world.client(world.leader!).ask('GET', 'old'), '$v');
      assert.equal(world.leader!.machine.databaseCount, level < LEVEL_WITH.databases ? 1 : 16);
    });
  }
});
