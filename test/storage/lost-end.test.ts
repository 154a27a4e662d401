import assert from 'node:assert/strict';
import { test } from 'node:test';
import { index } from '../../src/base/log/ids.ts';
import { Prng } from '../../src/base/prng.ts';
import { segmentName } from '../../src/storage/log/segment.ts';
import { slow } from '../amount.ts';
import { create, entries, open, refused, suspected, vote, worldOf } from './world.ts';

/** A log with two batches of entries, the first of which ends at `SECOND_BATCH`. */
function written() {
  const world = create();
  world.run.persistNow({ hardState: vote(1), entries: entries(1, 1, 1) });
  world.run.persistNow({ entries: entries(2, 3, 1) });
  return world;
}
const SECOND_BATCH = 1024;

test('a log that has lost its saved end makes the node a suspect', () => {
  const { disk, later, run } = written();
  run.storage.saveEnd();
  later.run();
  disk.kill();
  const image = disk.image();
  image.get(segmentName(1))!.fill(0, SECOND_BATCH);
  assert.equal(suspected(worldOf(image)).goodIndex, 1);
});

test('the end is saved only after new entries', () => {
  const { later, run } = written();
  const syncsOfSave = () => {
    const before = run.storage.stats.syncs;
    run.storage.saveEnd();
    later.run();
    return run.storage.stats.syncs - before;
  };
  assert.equal(syncsOfSave(), 2);
  run.mark();
  assert.equal(syncsOfSave(), 0);
  run.persistNow({ entries: entries(4, 4, 1) });
  assert.equal(syncsOfSave(), 2);
});

test('entries are written while the end is saved, and a vote waits for one sync at most', () => {
  const { later, run } = written();
  run.storage.saveEnd();
  const sequence = run.persist({ entries: entries(4, 4, 1) });
  while (run.persisted < sequence) later.step();
  assert.ok(!run.storage.isEndSaved);
  later.run();

  const before = run.storage.stats.syncs;
  run.storage.saveEnd();
  run.persistNow({ hardState: vote(2, 3) });
  assert.equal(run.storage.stats.syncs - before, 3);
});

test('no power cut while the end is saved makes a suspect, or loses a vote', { skip: slow }, () => {
  for (let seed = 0; seed < 200; seed++) {
    const { disk, later, run } = written();
    run.storage.saveEnd();
    for (let step = seed % 2; step > 0; step--) later.step();
    const sequence = run.persist({ hardState: vote(2, 3), entries: entries(4, 9, 2, 300) });
    for (let step = (seed >> 1) % 6; step > 0; step--) later.step();
    disk.crash(new Prng(seed));
    const { state, recovered } = open(worldOf(disk.image())).storage;
    assert.ok(!state.suspect, `seed ${seed}`);
    if (run.persisted === sequence) assert.deepEqual([state.votedFor, recovered.lastIndex], [3, 9]);
  }
});

test('the mark of an idle log records what is committed', () => {
  const { disk, later, run } = written();
  run.storage.writeMark(index(3));
  later.run();
  disk.kill();
  assert.equal(open(worldOf(disk.image())).storage.recovered.commitIndex, 3);
});

test('no node starts with a directory that a leader has contradicted', () => {
  const { disk, run } = written();
  run.storage.saveIdentity({ contradictedAt: index(3) }, () => {});
  run.close();
  const world = worldOf(disk.image());
  assert.equal(refused(world).kind, 'contradicted');
  assert.deepEqual(world.disk.image(), disk.image());
});
