import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { EMPTY_BYTES } from '../../../src/base/bytes/bytes.ts';
import type { Limits } from '../../../src/base/limits.ts';
import type { Cells } from '../../../src/kv/memory/cells.ts';
import type { ReplicatedState } from '../../../src/kv/replicated-state.ts';
import { DATA_SHARE_MIN } from '../../../src/ledger/accounts.ts';
import { NodeMemory } from '../../../src/nodejs/memory/memory.ts';
import { Raft } from '../../../src/raft/raft.ts';
import type { ReplicaContext } from '../../../src/replica/replica-context.ts';
import { SnapshotInstaller } from '../../../src/replica/snapshots/snapshot-installer.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../world.ts';

const KIB = 1024;

/** Snapshots every few dozen entries, segments of a few batches. */
const limits: Limits = {
  ...smallLimits,
  keyBytesMax: 64,
  valueBytesMax: 2 * KIB,
  entryBytesMax: 8 * KIB,
  batchBytesMax: 16 * KIB,
  segmentBytes: 32 * KIB,
  logWindowBytesMax: 4 * KIB,
  snapshotLogBytesMin: 24 * KIB,
  snapshotLogFactor: 1,
  historyBytesMax: 2 * KIB,
  snapshotChunkBytesMax: 4 * KIB,
};

const logged = (node: Node, event: string) => node.logs.filter((line) => line.event === event);
const filesOf = (node: Node, prefix: string) =>
  node.disk.list().filter((name) => name.startsWith(prefix));

function diskBytes(node: Node): number {
  let bytes = 0;
  for (const contents of node.disk.image().values()) bytes += contents.length;
  return bytes;
}

/** Overwrites the same keys again and again, with values that tell which round they are of. */
function overwrite(client: SimClient, rounds: number, keys: number, tag = 'r'): void {
  for (let round = 0; round < rounds; round++) {
    for (let key = 0; key < keys; key++) {
      assert.equal(client.ask('SET', `k${key}`, `${tag}${round}`.padEnd(200, '.')), '+OK');
    }
  }
}

function agree(world: World): void {
  const up = world.nodes.filter(({ replica }) => replica !== null);
  const isSame = () => {
    const [first, ...others] = up.map(({ replica }) => replica!.view);
    return others.every(
      ({ lastApplied, stateHash, stats }) =>
        lastApplied === first!.lastApplied &&
        stateHash === first!.stateHash &&
        stats.revision === first!.stats.revision,
    );
  };
  assert.ok(world.until(isSame), 'all nodes come to the same state');
}

function started(size = 3, seed = 31): { world: World; leader: Node; client: SimClient } {
  const world = new World(seed, size, limits);
  world.startAll();
  const leader = world.elect();
  return { world, leader, client: world.client(leader) };
}

describe('the log while the same keys are overwritten again and again', () => {
  test('is truncated after automatic snapshots, so that the disk does not fill', {
    skip: slow,
  }, () => {
    const { world, client } = started();
    overwrite(client, 10, 20);
    world.run(500);
    const early = world.nodes.map(diskBytes);
    overwrite(client, 40, 20);
    world.run(500);
    for (const [i, node] of world.nodes.entries()) {
      assert.ok(logged(node, 'snapshot').length >= 5, `${node.member.name} takes snapshots`);
      assert.equal(filesOf(node, 'snapshot-').length, 2, 'two generations are kept');
      assert.ok(!filesOf(node, 'wal-').includes('wal-0000000001'), 'the log has been cut');
      // The log since the older of two snapshots, a segment at either end, a spare, and both files.
      const bound = 2 * 1.25 * limits.snapshotLogBytesMin + 3 * limits.segmentBytes + 3 * 10 * KIB;
      const bytes = diskBytes(node);
      assert.ok(bytes <= bound, `${node.member.name}: ${early[i]} bytes, then ${bytes} > ${bound}`);
    }
    agree(world);
  });

  test('is replaced by a snapshot earlier if its commands cost much', { skip: slow }, () => {
    const world = new World(34, 1, {
      ...limits,
      snapshotLogBytesMin: 1024 * KIB,
      snapshotWorkMin: 50_000,
    });
    world.startAll();
    const [node] = world.nodes;
    const client = world.client(world.elect());
    for (let i = 0; i < 100; i++) client.ask('INCR', 'n');
    assert.equal(logged(node!, 'snapshot').length, 0);
    // Each takes 1,000 rounds.
    const script = "for i = 1, 1000 do redis.call('INCR', 'n') end";
    for (let i = 0; i < 20; i++) client.ask('EVAL', script, '0');
    assert.ok(world.until(() => logged(node!, 'snapshot').length > 0));
  });

  test('is replayed from the newest snapshot to the same state', { skip: slow }, () => {
    const { world, client } = started();
    overwrite(client, 20, 20);
    const cursor = client.ask('SCAN', '0', 'COUNT', '5');
    world.run(500);
    const before = world.nodes.map(({ replica }) => replica!.view);
    const expected = before.map(({ stateHash, stats: { revision, keys } }) => ({
      stateHash,
      revision,
      keys,
    }));
    for (const node of world.nodes) world.powerOff(node);
    world.startAll();
    for (const node of world.nodes) {
      assert.ok(node.replica!.view.lastApplied > 0, 'a start begins with the snapshot');
    }
    const again = world.client(world.elect());
    agree(world);
    for (const [i, node] of world.nodes.entries()) {
      const { stateHash } = node.replica!.view;
      const { revision, keys } = node.replica!.view.stats;
      assert.deepEqual({ stateHash, revision, keys }, expected[i]);
    }
    assert.equal(again.ask('SCAN', '0', 'COUNT', '5'), cursor);
    assert.equal(again.ask('GET', 'k7'), `$${'r19'.padEnd(200, '.')}`);
  });

  test('causes no snapshot at a start before enough of it has been replayed', {
    skip: slow,
  }, () => {
    const MIB = 1024 * KIB;
    const never = new World(32, 1, { ...limits, snapshotLogBytesMin: 64 * MIB });
    never.startAll();
    const client = never.client(never.elect());
    const value = '.'.repeat(2 * KIB);
    for (let i = 0; i < 1700; i++) assert.equal(client.ask('SET', `k${i % 20}`, value), '+OK');
    never.powerOff(never.nodes[0]!);

    const world = new World(33, 1, { ...limits, snapshotLogBytesMin: 2 * MIB });
    const [node] = world.nodes;
    world.restore(node!, never.nodes[0]!.disk.image());
    world.start(node!);
    assert.ok(world.until(() => logged(node!, 'snapshot').length > 0));
    const { index } = logged(node!, 'snapshot')[0]!.fields;
    assert.ok(Number(index) >= 900, `the first one covers ${index} entries`);
  });

  test('is replayed from the older snapshot if the newest one is corrupt', { skip: slow }, () => {
    const { world, client } = started();
    overwrite(client, 20, 20);
    world.run(500);
    const victim = world.followers[0]!;
    const hash = victim.replica!.view.stateHash;
    world.kill(victim);
    const image = victim.disk.image();
    const newest = filesOf(victim, 'snapshot-').at(-1)!;
    image.get(newest)![700]! ^= 1;
    world.restore(victim, image);
    world.start(victim);
    assert.equal(victim.failure, null);
    assert.equal(victim.replica!.view.suspect, false);
    const [line] = logged(victim, 'snapshot-damaged');
    assert.match(line!.message, /kept as rot-\d+-snapshot-/);
    agree(world);
    assert.equal(victim.replica!.view.stateHash, hash);
  });

  test('a node with two corrupt snapshots has no vote until the leader has repaired it', {
    skip: slow,
  }, () => {
    const { world, client } = started();
    overwrite(client, 20, 20);
    world.run(500);
    const victim = world.followers[0]!;
    world.kill(victim);
    const image = victim.disk.image();
    for (const name of filesOf(victim, 'snapshot-')) image.get(name)![700]! ^= 1;
    world.restore(victim, image);
    world.start(victim);
    assert.equal(victim.failure, null);
    assert.equal(victim.replica!.view.suspect, true);
    assert.ok(world.until(() => !victim.replica!.view.suspect));
    assert.equal(logged(victim, 'snapshot-installed').length, 1);
    agree(world);
  });
});

describe('a follower that has missed more than the log contains', () => {
  test('gets a snapshot and then the log, and can become leader', { skip: slow }, () => {
    const { world, leader, client } = started();
    const away = world.followers[0]!;
    overwrite(client, 2, 20);
    world.kill(away);
    overwrite(client, 30, 20);
    world.start(away);
    agree(world);
    assert.equal(logged(away, 'snapshot-installed').length, 1);
    // With the other follower gone, only what it acknowledges can commit anything.
    const other = world.nodes.find((node) => node !== leader && node !== away)!;
    world.kill(other);
    assert.equal(client.ask('SET', 'after', 'it'), '+OK');
    // It can start from what it has been sent, and lead with it.
    world.powerOff(away);
    world.start(away);
    world.start(other);
    world.kill(leader);
    assert.equal(world.client(world.elect()).ask('GET', 'after'), '$it');
    world.start(leader);
    agree(world);
  });

  test('catches up although the leader changes and the follower restarts', { skip: slow }, () => {
    for (let seed = 40; seed < 52; seed++) {
      const { world, leader, client } = started(3, seed);
      const away = world.followers[0]!;
      world.kill(away);
      overwrite(client, 15, 20);
      world.start(away);
      world.run(seed % 12);
      if (seed % 3 === 0) {
        world.powerOff(away);
        world.start(away);
        world.run(seed % 7);
      }
      if (seed % 2 === 0) {
        world.kill(leader);
        world.start(leader);
      }
      overwrite(world.client(world.elect()), 4, 20, 's');
      agree(world);
      assert.deepEqual(
        world.nodes.map(({ failure }) => failure),
        [null, null, null],
      );
    }
  });

  test('installs it without haste while a backup waits and the disk is slow', {
    skip: slow,
  }, () => {
    const { world, client, leader } = started();
    const away = world.followers[0]!;
    overwrite(client, 2, 20);
    const reader = world.client(away);
    reader.ask('PING');
    for (const { member } of world.nodes) world.network.cut(away.member.host, member.host);
    overwrite(client, 30, 20);
    world.network.healAll();
    away.diskDelayMs = 20;
    assert.ok(world.until(() => logged(away, 'snapshot-received').length > 0));
    assert.equal(logged(away, 'snapshot-receiving').length, 1);
    reader.send('BACKUP', 'BEGIN', 'AFTER', `${away.replica!.view.lastApplied}`);
    // An event loop that makes no progress ends the test.
    agree(world);
    assert.equal(world.leader, leader);
    assert.equal(logged(away, 'snapshot-installed').length, 1);
  });

  test('answers UNKNOWN to its pending requests when a snapshot replaces their entries', {
    skip: slow,
  }, () => {
    const { world, leader, client } = started();
    overwrite(client, 2, 20);
    for (const other of world.followers) world.network.cut(leader.member.host, other.member.host);
    client.send('SET', 'k0', 'appended, not committed');
    const isDeposed = () => world.leader !== null && world.leader !== leader;
    assert.ok(world.until(isDeposed, 2000));
    const fast = world.client(world.leader!);
    const values = Array.from({ length: 200 }, (_, i) => `x${i}`.padEnd(500, '.'));
    for (const value of values) fast.send('SET', 'k1', value);
    assert.ok(world.until(() => fast.replies.length >= 200, 600));
    world.network.healAll();
    const before = client.replies.length;
    assert.ok(world.until(() => client.replies.length > before, 1500));
    const reply = client.replies.at(-1)!;
    assert.equal(reply.kind, 'error');
    assert.match((reply as { text: string }).text, /^UNKNOWN .*snapshot/);
    agree(world);
  });
});

describe('a follower that receives a snapshot', () => {
  /** The follower is down, and has 20 keys of its own. */
  function farBehind(): { world: World; follower: Node; other: Node } {
    const { world, client } = started();
    world.upgraded();
    const [follower, other] = world.followers as [Node, Node];
    overwrite(client, 1, 20, 'old');
    world.run(200);
    world.kill(follower);
    overwrite(client, 2, 200);
    return { world, follower, other };
  }

  /** Until `t.mock.restoreAll`, the last step of a load takes for ever. */
  function stallLastStep(t: TestContext): void {
    t.mock.method(SnapshotInstaller.prototype as unknown as { finish(): void }, 'finish', () => {});
  }

  test('keeps its old state until the new one is ready', { skip: slow }, () => {
    const { world, follower } = farBehind();
    world.start(follower);
    world.until(() => {
      assert.equal(follower.machine.hasDroppedKeys, false);
      return logged(follower, 'snapshot-installed').length > 0;
    });
    agree(world);
  });

  test('counts before it has loaded, if commits wait for it', { skip: slow }, (t) => {
    const { world, follower, other } = farBehind();
    world.kill(other);
    world.run(1000);
    world.start(follower);
    stallLastStep(t);
    world.until(() => follower.machine.hasDroppedKeys);
    assert.equal(follower.machine.size, 0);
    assert.equal(world.client(world.leader!).ask('SET', 'a', '1'), '+OK');
    const reader = world.client(follower);
    assert.equal(reader.ask('READS', 'stale'), '+OK');
    assert.match(reader.ask('GET', 'k1'), /^-MOVED/);
    t.mock.restoreAll();
    agree(world);
    assert.equal(reader.ask('GET', 'k1'), `$${'r1'.padEnd(200, '.')}`);
  });

  /** The follower has acknowledged a write, and loads until `t.mock.restoreAll`. The other one is
   *  down. */
  function loading(t: TestContext): ReturnType<typeof farBehind> & { leader: Node } {
    const { world, follower, other } = farBehind();
    world.kill(other);
    world.run(1000);
    world.start(follower);
    stallLastStep(t);
    world.until(() => follower.machine.hasDroppedKeys);
    const leader = world.leader!;
    assert.equal(world.client(leader).ask('SET', 'a', '1'), '+OK');
    return { world, follower, other, leader };
  }

  function assertHasAll(world: World): void {
    const client = world.client(world.elect());
    assert.equal(client.ask('GET', 'a'), '$1');
    assert.equal(client.ask('DBSIZE'), ':201');
    agree(world);
  }

  test('keeps what it has acknowledged, if the power fails while it loads', { skip: slow }, (t) => {
    const { world, follower, other, leader } = loading(t);
    world.powerOff(follower);
    world.kill(leader);
    t.mock.restoreAll();
    world.start(follower);
    world.start(other);
    assertHasAll(world);
  });

  test('answers no read from its dropped keys, if it is elected while it loads', {
    skip: slow,
  }, (t) => {
    const { world, follower, other, leader } = loading(t);
    world.kill(leader);
    world.start(other);
    world.until(() => world.leader === follower, 20_000);
    const readers = ['stale', 'index', 'log'].map((level) => {
      const reader = world.client(follower);
      assert.equal(reader.ask('READS', level), '+OK');
      reader.send('GET', 'a');
      return reader;
    });
    world.run(500);
    t.mock.restoreAll();
    assertHasAll(world);
    for (const { replies } of readers) assert.equal(show(replies[1]!), '$1');
  });

  test('stops if its disk check finds the file corrupt while it loads, and starts again', {
    skip: slow,
  }, (t) => {
    const { world, follower, other } = loading(t);
    const { storage } = (follower.replica as unknown as { context: ReplicaContext }).context;
    storage.snapshots.distrust(storage.snapshots.newest!);
    t.mock.restoreAll();
    world.until(() => follower.failure !== null);
    assert.equal(follower.failure!.code, 'disk');
    world.start(follower);
    world.start(other);
    assertHasAll(world);
  });

  for (const step of ['reads the file of', 'finishes'] as const) {
    test(`installs a second snapshot that arrives while it ${step} the first`, {
      skip: slow,
    }, (t) => {
      const { world, follower, other } = farBehind();
      // The file must be too large for one read.
      overwrite(world.client(world.leader!), 2, 80, 'long'.repeat(500));
      world.kill(other);
      world.run(1000);
      world.start(follower);
      const { snapshots } = (follower.replica as unknown as { context: ReplicaContext }).context
        .storage;
      const readAll = snapshots.readAll.bind(snapshots);
      const pausedReads: (() => void)[] = [];
      const pausing: typeof readAll = (info, onBlock, between, done) =>
        readAll(info, onBlock, (readMore) => pausedReads.push(() => between(readMore)), done);
      if (step === 'finishes') stallLastStep(t);
      else t.mock.method(snapshots, 'readAll', pausing, { times: 1 });
      world.until(() => follower.machine.hasDroppedKeys);
      const first = snapshots.newest!;

      world.start(other);
      const client = world.client(world.elect());
      for (const { member } of [other, world.leader!])
        world.network.cut(member.host, follower.member.host);
      assert.equal(client.ask('SET', 'a', '1'), '+OK');
      world.run(3000);
      overwrite(client, 4, 80, 'anew'.repeat(500));
      assert.equal(pausedReads.length, step === 'finishes' ? 0 : 1);
      assert.deepEqual(logged(follower, 'snapshot-installed'), []);
      world.network.healAll();
      world.until(() => (snapshots.newest?.index ?? 0) > first.index);

      t.mock.restoreAll();
      for (const resume of pausedReads) resume();
      assertHasAll(world);
      assert.equal(follower.failure, null);
      assert.equal(logged(follower, 'snapshot-installed').length, 1);
    });
  }

  test('keeps nothing of its old state while it loads', { skip: slow }, async (t) => {
    const { world, follower, other } = farBehind();
    world.start(follower);
    agree(world);
    world.kill(follower);
    // Now its state comes from a snapshot on its own disk.
    overwrite(world.client(world.leader!), 2, 200, 'later');
    world.kill(other);
    world.run(1000);
    world.start(follower);
    const { state } = follower.machine as unknown as { state: ReplicatedState };
    const slab = new WeakRef((state.databases.all[0] as unknown as { cells: Cells }).cells.slab);
    assert.ok(follower.machine.dataBytes > 0);
    stallLastStep(t);
    world.until(() => follower.machine.hasDroppedKeys);
    await setImmediate();
    new NodeMemory(null).collectGarbage();
    assert.ok(slab.deref() === undefined);
  });

  test('watches its memory between the reads of the file', { skip: slow }, (t) => {
    const { world, follower, other } = farBehind();
    overwrite(world.client(world.leader!), 2, 80, 'long'.repeat(500));
    world.kill(other);
    world.run(1000);
    world.start(follower);
    const { memory, storage } = (follower.replica as unknown as { context: ReplicaContext })
      .context;
    const looks = t.mock.method(memory, 'run').mock;
    const readAll = storage.snapshots.readAll.bind(storage.snapshots);
    const looksInPauses = new Set<number>();
    const counting: typeof readAll = (info, onBlock, between, done) => {
      const pause = (readMore: () => void) => {
        looks.resetCalls();
        between(readMore);
        looksInPauses.add(looks.callCount());
      };
      readAll(info, onBlock, pause, done);
    };
    t.mock.method(storage.snapshots, 'readAll', counting, { times: 1 });
    agree(world);
    assert.deepEqual([...looksInPauses], [1]);
  });

  test('causes no OOM while it loads data that fits, if commits wait for it', {
    skip: slow,
  }, (t) => {
    const { world, follower, other } = farBehind();
    let limitBytes = (2 * world.leader!.machine.memoryBytes) / DATA_SHARE_MIN;
    // The new state takes half of the memory, long before it counts as the node's data.
    let usedBytes = 0;
    follower.memory = {
      limitBytes: () => limitBytes,
      residentBytes: () => usedBytes,
      allocatedBytes: () => usedBytes,
      availableBytes: () => Number.POSITIVE_INFINITY,
      collectGarbage() {},
    };
    world.kill(other);
    world.run(1000);
    world.start(follower);
    stallLastStep(t);
    world.until(() => follower.machine.hasDroppedKeys);
    world.run(200);
    usedBytes = limitBytes / 2;
    const client = world.client(world.leader!);
    const write = () => {
      for (const untilMs = world.scheduler.nowMs + 500; world.scheduler.nowMs < untilMs;) {
        assert.equal(client.ask('SET', `at ${world.scheduler.nowMs}`, '1'), '+OK');
        world.run(20);
      }
    };
    write();
    t.mock.restoreAll();
    write();
    agree(world);
    limitBytes /= 4;
    world.run(1000);
    assert.match(client.ask('SET', 'b', '1'), /^-OOM/);
  });

  test('causes no OOM while it loads beside its old state, but once it is full', {
    skip: slow,
  }, (t) => {
    const { world, follower } = farBehind();
    let limitBytes = 20 * world.leader!.machine.memoryBytes;
    let [usedBytes, collections] = [0, 0];
    for (const node of [world.leader!, ...world.followers, follower]) {
      const used = () => (node === follower ? usedBytes : limitBytes * (2 / 3));
      node.memory = {
        limitBytes: () => limitBytes,
        residentBytes: used,
        allocatedBytes: used,
        availableBytes: () => Number.POSITIVE_INFINITY,
        collectGarbage: () => void (collections += Number(node === follower)),
      };
      if (node === follower) continue;
      world.kill(node);
      world.start(node);
    }
    world.until(() => world.leader !== null);
    world.run(2000);
    const finish = t.mock.method(
      SnapshotInstaller.prototype as unknown as { finish(): void },
      'finish',
      () => {},
    );
    world.start(follower);
    world.until(() => finish.mock.callCount() > 0);
    assert.equal(follower.machine.hasDroppedKeys, false);
    world.run(200);
    usedBytes = limitBytes * (7 / 8);
    world.run(1000);
    const client = world.client(world.leader!);
    assert.equal(client.ask('SET', 'a', '1'), '+OK');
    collections = 0;
    t.mock.restoreAll();
    agree(world);
    world.run(1000);
    assert.ok(collections > 0, 'the old state is free');
    assert.equal(client.ask('SET', 'c', '1'), '+OK', 'the resident size alone refuses nothing');
    limitBytes /= 4;
    world.run(1000);
    assert.match(client.ask('SET', 'b', '1'), /^-OOM/);
  });

  test('opens no second file for a question that arrived just before the end', {
    skip: slow,
  }, (t) => {
    const { world, follower } = farBehind();
    const { snapshotReceived } = Raft.prototype;
    t.mock.method(
      Raft.prototype,
      'snapshotReceived',
      function (this: Raft, ...args: Parameters<Raft['snapshotReceived']>) {
        const [nowMs, snapshot] = args;
        const { currentTerm: term, id: to, leaderId: from } = this.status;
        const chunk = { snapshot, offset: snapshot.bytes, isAwaited: false, bytes: EMPTY_BYTES };
        this.step(nowMs, { kind: 'InstallSnapshot', from, to, term, ...chunk });
        return snapshotReceived.apply(this, args);
      },
    );
    world.start(follower);
    agree(world);
    assert.equal(logged(follower, 'snapshot-receiving').length, 1);
  });
});
