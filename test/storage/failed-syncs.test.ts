import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { DiskError } from '../../src/platform/disk.ts';
import { SPARE_NAME, segmentName } from '../../src/storage/log/segment.ts';
import { isRefusal } from '../../src/storage/recovery/refusal.ts';
import { Storage } from '../../src/storage/storage.ts';
import { slow } from '../amount.ts';
import { metaAt, stateAt } from './snapshots.ts';
import {
  create,
  directory,
  entries,
  Run,
  smallLimits,
  someStart,
  type World,
  worldOf,
} from './world.ts';

// After a failed first sync, a file reads correctly but never reaches the disk (storage/replace-file.ts).

type Image = Map<string, Uint8Array>;

/** A start, entries for more than a segment, a snapshot and a stop. @returns false if the disk failed */
function live({ disk, later }: World): boolean {
  try {
    if (Storage.isEmpty(disk)) Storage.create(disk, smallLimits, directory);
  } catch (error) {
    if (error instanceof DiskError) return false;
    throw error;
  }
  const storage = Storage.open(disk, smallLimits, someStart);
  if (isRefusal(storage)) return false;
  const run = new Run(storage, later);
  const last = storage.lastIndex + 4;
  const snapshot = () => {
    const writer = storage.snapshots.begin(metaAt(last));
    writer.write(stateAt(last));
    writer.finish(() => {});
  };
  const append = () => run.persist({ entries: entries(last - 3, last, 1, 5000) });
  for (const step of [append, snapshot, () => storage.close(() => {})]) {
    step();
    later.run();
    if (run.fatal !== null) return false;
  }
  return true;
}

function stoppedNode(): Image {
  const { disk, run } = create();
  for (const one of entries(1, 3, 1, 1000)) run.persistNow({ entries: [one] });
  run.close();
  return disk.image();
}

const shorten = (name: string, bytes: number) => (image: Image) =>
  image.set(name, image.get(name)!.subarray(0, bytes));

const SITUATIONS: Readonly<Record<string, (image: Image) => unknown>> = {
  'a first start': (image) => image.clear(),
  'a restart': () => {},
  'a restart with half a spare segment': shorten(SPARE_NAME, 8192),
  'a restart without a slot': (image) => image.delete('state.1'),
  'a restart with a short slot': shorten('state.0', 100),
  'a restart with a segment that has lost unused space': shorten(segmentName(1), 8192),
  'a restart with a segment that has lost entries': shorten(segmentName(1), 2560),
  'a restart with an empty segment file': shorten(segmentName(1), 0),
};

describe('whichever sync fails, the next process leaves only durable files', { skip: slow }, () => {
  for (const [situation, prepare] of Object.entries(SITUATIONS)) {
    it(`after ${situation}`, () => {
      const image = stoppedNode();
      prepare(image);
      for (let syncs = 0; ; syncs++) {
        const world = worldOf(image);
        const { disk } = world;
        disk.failLater('sync', 'EIO', syncs);
        if (live(world)) return assert.ok(syncs > 20, `only ${syncs} syncs`);
        disk.kill();
        assert.ok(live(world), `no restart after sync ${syncs}`);
        for (const [name, cached] of disk.image()) {
          const isDurable = Buffer.compare(disk.durableFile(name)!, cached) === 0;
          assert.ok(isDurable, `after sync ${syncs}, a part of ${name} is only in the page cache`);
        }
      }
    });
  }
});
