import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOBODY, term } from '../../src/base/log/ids.ts';
import { Prng } from '../../src/base/prng.ts';
import { segmentName } from '../../src/storage/log/segment.ts';
import { slow } from '../amount.ts';
import { create, entries, logOf, open, readLog, smallLimits, vote, worldOf } from './world.ts';

const usedBytes = (image: ReadonlyMap<string, Uint8Array>) =>
  [...image.values()].reduce((sum, bytes) => sum + bytes.length, 0);

/** A disk with no space for a second segment. */
function createOnSmallDisk() {
  const made = create();
  made.disk.capacityBytes = usedBytes(made.disk.image()) + 1024;
  return made;
}

test('on a full disk, writes that fit continue and the others wait for space', () => {
  const { disk, later, run } = createOnSmallDisk();
  assert.equal(run.storage.space, 'ok');
  const all = entries(1, 40, 1, 1000);
  for (const one of all) run.persist({ entries: [one] });
  later.run();
  assert.equal(run.fatal, null);
  assert.equal(run.storage.space, 'full');
  assert.ok(run.persisted >= 10 && run.persisted < 20, `${run.persisted} fit in a segment`);
  assert.ok(!disk.list().includes('wal-next'), 'what was allocated is given back');

  run.storage.retryAllocation();
  later.run();
  assert.equal(run.storage.space, 'full');

  disk.capacityBytes = Number.POSITIVE_INFINITY;
  run.storage.retryAllocation();
  later.run();
  assert.equal(run.storage.space, 'ok');
  assert.equal(run.persisted, 40);
  run.close();
  assert.deepEqual(readLog(open({ disk, later })), logOf(all));
});

test('on a full disk, votes and identity can still be saved', () => {
  const { later, run } = createOnSmallDisk();
  for (const one of entries(1, 13, 1, 1000)) run.persist({ entries: [one] });
  later.run();
  assert.equal(run.storage.space, 'full');
  const before = run.persisted;
  run.persistNow({ hardState: vote(2, 1) });
  assert.equal(run.persisted, before + 1);
  run.persist({ entries: entries(14, 20, 2, 1000) });
  let saved = false;
  run.storage.saveIdentity({ admitted: true }, () => {
    saved = true;
  });
  later.run();
  assert.ok(saved);
});

test('on a full disk, a term can be saved ahead of waiting entries and votes', () => {
  for (const then of ['kill', 'space'] as const) {
    const { disk, later, run } = createOnSmallDisk();
    for (const one of entries(1, 40, 1, 1000)) run.persist({ entries: [one] });
    run.persist({ hardState: vote(2, 1) });
    const last = run.persist({ entries: entries(41, 60, 2, 1000) });
    let isSaved = false;
    run.storage.saveTerm(term(3), () => (isSaved = true));
    later.run();
    assert.ok(isSaved && run.storage.isBlocked);
    if (then === 'space') {
      disk.capacityBytes = Number.POSITIVE_INFINITY;
      run.storage.retryAllocation();
      later.run();
      assert.equal(run.persisted, last);
    }
    disk.kill();
    const { currentTerm, votedFor } = open({ disk, later }).storage.state;
    assert.deepEqual([currentTerm, votedFor], [3, NOBODY], then);
  }
});

test('saving a term again keeps the vote in it', () => {
  const { later, run } = createOnSmallDisk();
  run.persistNow({ hardState: vote(2, 1) });
  run.storage.saveTerm(term(2), () => {});
  later.run();
  assert.equal(run.storage.state.votedFor, 1);
});

test('on a full disk, a node can start', () => {
  for (const stop of ['close', 'kill'] as const) {
    const { disk, later, run } = createOnSmallDisk();
    for (const one of entries(1, 40, 1, 1000)) run.persist({ entries: [one] });
    later.run();
    const promised = run.persisted;
    if (stop === 'close') run.close();
    else disk.kill();
    disk.capacityBytes = 0;
    const again = open({ disk, later });
    assert.ok(readLog(again).length >= promised);
    again.persistNow({ hardState: vote(5, 2) });
  }
});

test("a restart keeps the spare segment on a full disk that wouldn't give its space back", () => {
  const { disk, later, run } = create();
  run.persistNow({ entries: entries(1, 1, 1) });
  disk.kill();
  disk.capacityBytes = 0;
  const again = open({ disk, later });
  for (const one of entries(2, 14, 1, 1400)) again.persistNow({ entries: [one] });
  assert.equal(again.storage.stats.segments, 2);
});

test('the spare segment also survives a kill while a restart writes it again', () => {
  for (let steps = 0, isOver = false; !isOver; steps++) {
    const { disk, later, run } = create();
    run.persistNow({ entries: entries(1, 1, 1) });
    disk.kill();
    disk.capacityBytes = 0;
    open({ disk, later }).persist({ entries: entries(2, 2, 1) });
    for (let step = 0; step < steps; step++) isOver = !later.step();
    disk.kill();
    const again = open({ disk, later });
    again.persistNow({ entries: entries(again.storage.lastIndex + 1, 14, 1, 1400) });
    assert.equal(again.storage.stats.segments, 2);
  }
});

test('an unsealed spare segment is replaced in its own space', () => {
  const { disk, later, run } = create();
  run.persistNow({ entries: entries(1, 1, 1) });
  run.close();
  disk.damage('wal-next', 0, new Uint8Array(512));
  disk.capacityBytes = usedBytes(disk.image());
  const again = open({ disk, later });
  again.persistNow({ entries: entries(2, 14, 1, 1400) });
  assert.equal(again.storage.stats.segments, 2);
});

for (const { lost, length, kept } of [
  { lost: 'unused space', length: 8000, kept: 3 },
  { lost: 'half a batch', length: 2560, kept: 1 },
  { lost: 'whole batches', length: 2048, kept: 1 },
]) {
  test(`a segment that has lost ${lost} is repaired on a full disk, despite a power cut`, {
    skip: slow,
  }, () => {
    const made = create();
    for (const one of entries(1, 3, 1, 1000)) made.run.persistNow({ entries: [one] });
    made.run.close();
    const image = made.disk.image();
    image.set(segmentName(1), image.get(segmentName(1))!.subarray(0, length));
    image.delete('wal-next');
    for (let cutAt = 1, isCut = true; isCut; cutAt++) {
      const world = worldOf(image);
      const { disk } = world;
      // Only the copy of a corrupt file fits.
      disk.capacityBytes = usedBytes(image) + length;
      disk.cutPowerAt = disk.operations + cutAt;
      isCut = false;
      disk.onPowerCut = () => (isCut = true);
      try {
        open(world);
      } catch (error) {
        if (!isCut) throw error;
      }
      disk.crash(new Prng(cutAt));
      disk.capacityBytes += length;
      const run = open(world);
      assert.equal(run.storage.state.suspect, kept < 3);
      assert.deepEqual(readLog(run), logOf(entries(1, kept, 1, 1000)));
      disk.capacityBytes = Number.POSITIVE_INFINITY;
      for (const one of entries(kept + 1, 8, 1, 1000)) run.persistNow({ entries: [one] });
      assert.equal(disk.image().get(segmentName(1))!.length, length);
      disk.crash(new Prng(cutAt));
      assert.deepEqual(readLog(open(world)), logOf(entries(1, 8, 1, 1000)));
    }
  });
}

test('a restart on a full disk gives up an unsealed spare segment, and waits for space', () => {
  const { disk, later, run } = create();
  run.persistNow({ entries: entries(1, 1, 1) });
  disk.kill();
  disk.damage('wal-next', 0, new Uint8Array(512));
  disk.capacityBytes = 0;
  const again = open({ disk, later });
  again.persistNow({ entries: entries(2, 2, 1) });
  assert.equal(again.storage.space, 'full');
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  again.storage.retryAllocation();
  for (const one of entries(3, 14, 1, 1400)) again.persistNow({ entries: [one] });
  assert.equal(again.storage.stats.segments, 2);
});

test('reuses a spare segment of an earlier run, whatever its contents', () => {
  const { disk, later, run } = create();
  run.persistNow({ entries: entries(1, 1, 1) });
  disk.kill();
  const spare = disk.open('wal-next');
  spare.writeSync(12_000, Uint8Array.of(1, 2, 3));
  const again = open({ disk, later });
  const all = entries(2, 14, 1, 1400);
  for (const one of all) again.persistNow({ entries: [one] });
  assert.equal(again.storage.stats.segments, 2);
  disk.kill();
  const last = open({ disk, later });
  assert.equal(last.storage.recovered.tornBytes, 0);
  assert.deepEqual(readLog(last), logOf([...entries(1, 1, 1), ...all]));
});

// Seed 2000519 of the simulator: old bytes appeared after a torn batch, so it was taken for corruption.
test('writes a spare segment of an earlier run again, even if it reads as zeros', () => {
  const { disk, later, run } = create();
  run.persistNow({ entries: entries(1, 1, 1) });
  disk.kill();
  const spare = disk.open('wal-next');
  spare.writeSync(12_000, Uint8Array.of(1, 2, 3));
  spare.syncSync();
  disk.failNext('sync', 'EIO', 'wal-next');
  const failing = open({ disk, later });
  for (const one of entries(2, 12, 1, 1400)) failing.persist({ entries: [one] });
  later.run();
  assert.equal(failing.fatal?.file, 'wal-next');
  disk.kill();
  assert.equal(disk.image().get('wal-next')![12_000], 0, 'as far as the page cache knows');
  const again = open({ disk, later });
  for (const one of entries(again.storage.recovered.lastIndex + 1, 14, 1, 1400)) {
    again.persistNow({ entries: [one] });
  }
  assert.equal(again.storage.stats.segments, 2);
  disk.crash(new Prng(1));
  const second = [...disk.image()].filter(([name]) => /^wal-\d/.test(name)).at(-1)![1];
  assert.equal(second[12_000], 0, 'and as the disk has it');
});

test('closing on a full disk drops writes that were not acknowledged', () => {
  const { disk, later, run } = createOnSmallDisk();
  for (const one of entries(1, 40, 1, 1000)) run.persist({ entries: [one] });
  later.run();
  const promised = run.persisted;
  run.close();
  assert.equal(readLog(open({ disk, later })).length, promised);
});

test('closing waits while a spare segment is allocated', () => {
  const { disk, later, run } = create();
  const all = entries(1, 40, 1, 1000);
  for (const one of all) run.persist({ entries: [one] });
  run.close();
  assert.equal(run.persisted, 40);
  assert.deepEqual(readLog(open({ disk, later }, smallLimits)), logOf(all));
});
