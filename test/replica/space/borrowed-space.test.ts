import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Prng } from '../../../src/base/prng.ts';
import type { DiskFaults, SimDisk } from '../../../src/sim/platform/disk.ts';
import { SNAPSHOT_NEXT_NAME } from '../../../src/storage/snapshot/snapshot-file.ts';
import { amount, slow } from '../../amount.ts';
import { seeds } from '../../seeds.ts';
import { type SimClient, smallLimits, World } from '../world.ts';

// The nodes hold as much data as their disks allow. Another program takes the rest for a while, so that
// a snapshot fails. When it returns the space, the log must leave it to the next snapshot.

const KIB = 1024;
const VALUE = 'x'.repeat(8 * KIB);
const limits = { ...smallLimits, historyBytesMax: 64 * KIB };

/** Snapshots fail, although the disk shows free space. */
const QUOTA: DiskFaults = {
  errorOf: (operation, file) =>
    operation === 'write' && file === SNAPSHOT_NEXT_NAME ? 'ENOSPC' : null,
  partOf: () => 0,
};

interface Loan {
  readonly seed: number;
  readonly from: 'a follower' | 'all nodes';
  /** The size of each disk. */
  readonly diskSegments: number;
  /** How much the client sends meanwhile. */
  readonly sentSegments: number;
  readonly durationMs: number;
}

function publish(client: SimClient, segments: number): void {
  for (let sent = 0; sent < segments * limits.segmentBytes; sent += VALUE.length) {
    assert.equal(client.ask('PUBLISH', 'news', VALUE), ':0');
  }
}

/** Three nodes that hold as much data as their disks allow, and have taken snapshots of it. */
function fullCluster(seed: number, diskSegments: number) {
  const capacityBytes = Math.floor(diskSegments * limits.segmentBytes);
  const world = new World(seed, 3, limits);
  for (const { disk } of world.nodes) disk.capacityBytes = capacityBytes;
  world.startAll();
  const client = world.client(world.elect());
  world.upgraded();
  for (let i = 0; client.ask('SET', `k${i}`, VALUE) === '+OK';) i++;
  publish(client, diskSegments);
  return { world, client, capacityBytes };
}

/** @returns how many writes found a disk full */
function recoversFrom({ seed, from, diskSegments, sentSegments, durationMs }: Loan): number {
  const { world, client, capacityBytes } = fullCluster(seed, diskSegments);
  const lenders = from === 'all nodes' ? world.nodes : [world.followers[0]!];
  for (const { disk } of lenders) disk.capacityBytes = disk.usedBytes;
  for (let sent = 0; sent < sentSegments * limits.segmentBytes; sent += VALUE.length) {
    client.send('PUBLISH', 'news', VALUE);
    world.run(5);
  }
  world.run(durationMs);
  for (const { disk } of lenders) disk.capacityBytes = capacityBytes;

  // Without a majority, the leader may have stepped down.
  if (from === 'all nodes') world.run(2000);
  const leader = world.elect();
  // Even without further writes, each node must be able to answer the leader.
  const { currentTerm } = leader.replica!.view.raft!.status;
  for (const { replica } of world.nodes)
    world.until(() => replica!.view.raft!.status.durability.isTermDurable(currentTerm));
  publish(world.client(leader), diskSegments);
  const { lastIndex } = world.leader!.replica!.view;
  for (const { member, replica, disk } of world.nodes) {
    const hasCaughtUp = world.reaches(() => replica!.view.lastApplied >= lastIndex);
    assert.ok(hasCaughtUp, `${member.name} is stuck with ${disk.list().join(', ')}`);
  }
  return lenders.reduce((sum, { disk }) => sum + disk.timesFull, 0);
}

describe('nodes continue after another program has borrowed their free space', {
  skip: slow,
}, () => {
  test('the log waits for the next snapshot, although the last one has failed', () => {
    const loan = { seed: 1, diskSegments: 4.5, sentSegments: 1.5, durationMs: 100 };
    assert.ok(recoversFrom({ ...loan, from: 'a follower' }) > 0, 'no snapshot failed');
  });

  test('the next snapshot begins as soon as the log needs it', () => {
    const loan = { seed: 7, diskSegments: 5.9, sentSegments: 0.6, durationMs: 2700 };
    assert.ok(recoversFrom({ ...loan, from: 'all nodes' }) > 0, 'no snapshot failed');
  });

  test('a deposed leader whose log waits for space receives a snapshot in the next term', () => {
    const loan = { seed: 31840229, diskSegments: 4.62, sentSegments: 1.54, durationMs: 1935 };
    recoversFrom({ ...loan, from: 'all nodes' });
  });

  for (const seed of seeds(amount(0, 6))) {
    test(`seed ${seed}`, () => {
      const random = new Prng(seed);
      recoversFrom({
        seed,
        from: random.chance(0.5) ? 'a follower' : 'all nodes',
        diskSegments: 3.5 + 3.5 * random.float(),
        sentSegments: 1.6 * random.float(),
        durationMs: 3000 * random.float(),
      });
    });
  }
});

test('deletes keep their space if snapshots fail although the disk shows space, as with a quota', {
  skip: slow,
}, () => {
  const { world, client } = fullCluster(1, 7);
  for (const { disk } of world.nodes) disk.faults = QUOTA;
  let reply = ':0';
  for (let i = 0; i < 100 && reply === ':0'; i++) reply = client.ask('PUBLISH', 'news', VALUE);
  assert.match(reply, /^-TRYAGAIN .* kept for deletes/);
  assert.equal(client.ask('DEL', 'k0'), ':1');
});

test('a failed snapshot no longer counts once a follower has received one', { skip: slow }, () => {
  const { world, client } = fullCluster(1, 4.5);
  const { disk, logs, member, replica } = world.followers[0]!;
  const hasLogged = (name: string) => logs.some(({ event }) => event === name);
  disk.faults = QUOTA;
  while (!hasLogged('snapshot-postponed')) publish(client, 0.01);
  disk.faults = null;
  world.network.cut(world.leader!.member.host, member.host);
  publish(client, 3);
  world.network.healAll();
  world.until(() => hasLogged('snapshot-installed'));
  publish(client, 4.5);
  const { lastIndex } = world.leader!.replica!.view;
  assert.ok(world.until(() => replica!.view.lastApplied >= lastIndex));
});

/** As on a real disk, the space of an abandoned snapshot comes back a moment after its name is gone. */
function freeSnapshotsLate(world: World, disk: SimDisk): void {
  const remove = disk.removeIfThere.bind(disk);
  disk.removeIfThere = (name) => {
    const bytes = name === SNAPSHOT_NEXT_NAME ? (disk.files.get(name)?.size ?? 0) : 0;
    remove(name);
    disk.capacityBytes -= bytes;
    world.scheduler.after(50, () => {
      disk.capacityBytes += bytes;
    });
  };
}

/** A large snapshot is written for this long before it finds the disk full. */
function failSnapshotsLate(world: World, disk: SimDisk, attemptMs: number): void {
  const create = disk.create.bind(disk);
  disk.create = (name) => {
    const file = create(name);
    if (name !== SNAPSHOT_NEXT_NAME) return file;
    const write = file.write.bind(file);
    file.write = (offset, chunks, done) =>
      write(offset, chunks, (error) => {
        world.scheduler.after(error === null ? 0 : attemptMs, () => done(error));
      });
    return file;
  };
}

for (const attemptMs of [0, 750, 2100])
  test(`deletes go on between snapshots that fail after ${attemptMs} ms`, {
    skip: slow,
  }, () => {
    const world = new World(1, 1, limits);
    const { disk } = world.nodes[0]!;
    disk.capacityBytes = 24 * limits.segmentBytes;
    world.startAll();
    const client = world.client(world.elect());
    world.upgraded();
    for (let i = 0; client.ask('SET', `k${i}`, VALUE) === '+OK';) i++;
    for (let i = 0; i < 500; i++) client.ask('PUBLISH', 'news', VALUE);
    world.run(2000);

    const snapshotBytes = Math.max(...[...disk.files.values()].map(({ size }) => size));
    disk.capacityBytes = disk.usedBytes + Math.floor(0.95 * snapshotBytes);
    freeSnapshotsLate(world, disk);
    failSnapshotsLate(world, disk, attemptMs);
    world.run(2000);
    const missingKey = 'y'.repeat(1000);
    // A delete may time out while a slow snapshot has the disk, but not attempt after attempt.
    const deadlineMs = world.scheduler.nowMs + 20_000;
    for (let deleted = 0; deleted < 400;) {
      if (client.ask('DEL', missingKey) === ':0') deleted++;
      assert.ok(world.scheduler.nowMs < deadlineMs, `the log is stuck after ${deleted} deletes`);
    }
    assert.ok(disk.timesFull > 0, 'no snapshot failed');
  });

test('a follower whose log waits for space still saves the term of a new leader', {
  skip: slow,
}, () => {
  const { world, client } = fullCluster(1, 7);
  const [leader, follower] = [world.leader!, world.followers[0]!];
  const { disk, replica } = follower;
  const { currentTerm: oldTerm } = replica!.view.raft!.status;
  disk.capacityBytes = disk.usedBytes;
  publish(client, 2.5);
  assert.ok(replica!.view.raft!.status.stableIndex < replica!.view.lastIndex, 'no entry waits');

  world.kill(leader);
  world.start(leader);
  const { currentTerm } = world.elect().replica!.view.raft!.status;
  assert.ok(currentTerm > oldTerm);
  world.until(() => replica!.view.raft!.status.durability.isTermDurable(currentTerm));
});

test('a snapshot that fails just before space is freed is judged by the space that it had', {
  skip: slow,
}, () => {
  const world = new World(1, 1, limits);
  const node = world.nodes[0]!;
  const { disk } = node;
  disk.capacityBytes = 24 * limits.segmentBytes;
  world.startAll();
  const client = world.client(world.elect());
  world.upgraded();
  for (let i = 0; client.ask('SET', `k${i}`, VALUE) === '+OK';) i++;
  for (let i = 0; i < 500; i++) client.ask('PUBLISH', 'news', VALUE);
  world.run(2000);

  const { headroom } = (
    node.replica as unknown as { context: { headroom: { failedWithBytes: number | null } } }
  ).context;
  assert.equal(headroom.failedWithBytes, null);
  const snapshotBytes = Math.max(...[...disk.files.values()].map(({ size }) => size));
  disk.capacityBytes = disk.usedBytes + Math.floor(0.95 * snapshotBytes);
  failSnapshotsLate(world, disk, 20);
  const { timesFull } = disk;
  const deletes = world.client(node);
  while (disk.timesFull === timesFull) {
    deletes.send('DEL', 'y'.repeat(1000));
    assert.ok(world.scheduler.nowMs < 60_000, 'no snapshot failed');
    world.reaches(() => disk.timesFull > timesFull, 5);
  }
  disk.capacityBytes += 2 * snapshotBytes;
  world.until(() => headroom.failedWithBytes !== null);
  assert.ok(headroom.failedWithBytes! < snapshotBytes, `${headroom.failedWithBytes} bytes`);
});
