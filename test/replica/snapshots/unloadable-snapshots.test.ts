import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { StateVerifier } from '../../../src/kv/snapshot/state-verifier.ts';
import { slow } from '../../amount.ts';
import { changeWithoutStoring } from '../../kv/half-change.ts';
import { type Node, smallLimits, World } from '../world.ts';

const limits = { ...smallLimits, snapshotLogBytesMin: 128 * 1024, snapshotLogFactor: 0 };

const filesOf = (node: Node, start: string) =>
  [...node.disk.image().keys()].filter((name) => name.startsWith(start));
const snapshotsOf = (node: Node) => filesOf(node, 'snapshot-0');

/** A cluster in which a command has left half of a change on every node. */
function afterBug(seed: number): World {
  const world = new World(seed, 3, limits);
  world.startAll();
  const client = world.client(world.elect());
  world.upgraded();
  client.ask('SET', 'precious', 'data');
  client.ask('RPUSH', 'jobs', ...Array.from({ length: 100 }, (_, at) => `job-number-${at}`));
  world.run(200);
  for (const { machine } of world.nodes) changeWithoutStoring(machine, 'jobs', 'replace');
  return world;
}

/** Makes the log 160 KB longer, enough for one snapshot. */
function write(world: World): void {
  const client = world.client(world.elect());
  for (let i = 0; i < 20; i++) assert.equal(client.ask('SET', 'more', 'x'.repeat(8300)), '+OK');
  world.run(200);
}

function restartAll(world: World): void {
  for (const node of world.nodes) world.kill(node);
  world.startAll();
}

describe('a snapshot that would not load', () => {
  test('replaces no log, and the node names the key', { skip: slow }, () => {
    const world = afterBug(1);
    for (let times = 0; times < 4; times++) write(world);
    for (const node of world.nodes) {
      assert.deepEqual(filesOf(node, 'snapshot'), []);
      const lines = node.logs.filter(({ event }) => event === 'snapshot-unloadable');
      assert.equal(lines.length, 1, 'the node pauses before it tries again');
      assert.match(lines[0]!.message, /at the key "jobs".*keeps its log/);
    }
    restartAll(world);
    assert.equal(world.client(world.elect()).ask('GET', 'precious'), '$data');
  });

  test('reaches no follower, and snapshots go on when the key is deleted', { skip: slow }, () => {
    const world = afterBug(2);
    const [absent] = world.followers as [Node];
    world.kill(absent);
    for (let times = 0; times < 4; times++) write(world);
    world.start(absent);
    const { lastIndex } = world.leader!.replica!.view;
    assert.ok(world.until(() => absent.replica!.view.lastApplied >= lastIndex));
    assert.ok(!absent.logs.some(({ event }) => /^snapshot-re(fused|ceived)$/.test(event)));
    assert.equal(world.client(world.leader!).ask('DEL', 'jobs'), ':1');
    write(world);
    world.run(6000);
    write(world);
    for (const node of world.nodes) assert.ok(snapshotsOf(node).length > 0);
  });
});

describe('a start with snapshots that an older build has not verified', () => {
  function withSnapshots(t: TestContext, count: number): World {
    const world = afterBug(3);
    t.mock.method(StateVerifier.prototype, 'add', () => {});
    t.mock.getter(StateVerifier.prototype, 'defect', () => null);
    for (let times = 0; times < count; times++) write(world);
    t.mock.restoreAll();
    for (const node of world.nodes) assert.equal(snapshotsOf(node).length, Math.min(2, count));
    return world;
  }

  test('uses the log if that is complete', { skip: slow }, (t) => {
    const world = withSnapshots(t, 1);
    restartAll(world);
    assert.equal(world.client(world.elect()).ask('GET', 'precious'), '$data');
  });

  test('otherwise refuses, and changes no file', { skip: slow }, (t) => {
    const world = withSnapshots(t, 3);
    const [node] = world.nodes as [Node];
    world.kill(node);
    const before = node.disk.image();
    world.start(node);
    assert.match(node.failure!.message, /the snapshot doesn't load/);
    assert.match(node.failure!.remedy, /dkvs recover/);
    assert.deepEqual(node.disk.image(), before);
  });
});
