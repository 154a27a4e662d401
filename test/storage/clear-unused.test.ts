import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import { index, term } from '../../src/base/log/ids.ts';
import { Prng } from '../../src/base/prng.ts';
import { PowerCut, type SimDisk } from '../../src/sim/platform/disk.ts';
import { createDirectoryFromSnapshot } from '../../src/storage/state/create-directory.ts';
import type { IdentityChange } from '../../src/storage/state/hard-state.ts';
import { Storage } from '../../src/storage/storage.ts';
import { slow } from '../amount.ts';
import { writeSnapshot } from '../backup/backup-file.ts';
import { RecordingDisk } from './crash-images/recording-disk.ts';
import {
  create,
  directory,
  emptyWorld,
  entries,
  open,
  smallLimits,
  type World,
  worldOf,
} from './world.ts';

/** The directory of a first start that went this far, and ended. */
function startedOnce(change: IdentityChange | null): World {
  const { run, ...world } = create();
  if (change !== null) {
    run.storage.saveIdentity(change, () => {});
    world.later.run();
  }
  run.close();
  return world;
}

function addFile(disk: SimDisk, name: string): void {
  disk.create(name).close();
  disk.syncDirectorySync();
}

describe('clearing the directory of a node that never had a vote', () => {
  for (const change of [null, { admitted: true }]) {
    it(`empties it ${change === null ? 'before' : 'after'} the others have admitted the node`, () => {
      const world = startedOnce(change);
      addFile(world.disk, 'lock.7');
      addFile(world.disk, 'copy-of-something');
      Storage.clearUnused(world.disk);
      assert.ok(Storage.isEmpty(world.disk));
      assert.ok(world.disk.list().includes('lock.7'), 'a process holds it');
      Storage.create(world.disk, smallLimits, { ...directory, name: 'n9' });
      assert.equal(open(world).storage.state.name, 'n9');
    });
  }

  it('leaves it empty or complete, wherever the power is cut', { skip: slow }, () => {
    const image = startedOnce({ admitted: true }).disk.image();
    const outcomes = { empty: 0, complete: 0 };
    for (let cutAfter = 1; ; cutAfter++) {
      let isOver = false;
      for (let seed = 1; seed <= 20; seed++) {
        const world = worldOf(image);
        world.disk.cutPowerAt = world.disk.operations + cutAfter;
        try {
          Storage.clearUnused(world.disk);
          isOver = true;
        } catch (error) {
          if (!(error instanceof PowerCut)) throw error;
        }
        world.disk.cutPowerAt = Number.POSITIVE_INFINITY;
        world.disk.crash(new Prng(100 * cutAfter + seed));
        if (Storage.isEmpty(world.disk)) {
          outcomes.empty++;
        } else {
          outcomes.complete++;
          assert.equal(open(world).storage.state.established, false);
          Storage.clearUnused(world.disk);
          assert.ok(Storage.isEmpty(world.disk), 'the next start clears it');
        }
      }
      if (isOver) break;
    }
    assert.ok(outcomes.empty > 0 && outcomes.complete > 0, JSON.stringify(outcomes));
  });
});

describe('a directory that may have promised something', () => {
  const unchanged = ({ disk }: World): void => {
    const before = disk.image();
    Storage.clearUnused(disk);
    assert.deepEqual(disk.image(), before);
  };

  it('stays as it is once the node had a vote', () => {
    unchanged(startedOnce({ admitted: true, established: true }));
    const { run, ...world } = create();
    run.storage.saveIdentity({ admitted: true, established: true }, () => {});
    run.persistNow({ entries: entries(1, 3, 1) });
    run.close();
    unchanged(world);
  });

  it('stays as it is if it is an old copy', () => {
    unchanged(startedOnce({ disowned: true }));
  });

  it('stays as it is if it was restored from a backup', () => {
    const disk = new RecordingDisk();
    const point = { index: index(700), term: term(9) };
    writeSnapshot(disk, { ...point, id: 1, configuration: bytesOf('') }, [bytesOf('data')], 512);
    const clusterId = new Uint8Array(16).fill(7);
    createDirectoryFromSnapshot(disk, directory, { ...point, clusterId });
    const before = disk.list();
    Storage.clearUnused(disk);
    assert.deepEqual(disk.list(), before);
  });

  it('stays as it is if it is corrupt, or belongs to another program', () => {
    const world = startedOnce(null);
    world.disk.damage('state.0', 0, new Uint8Array(4096));
    world.disk.damage('state.1', 0, new Uint8Array(4096));
    unchanged(world);
    const other = emptyWorld();
    other.disk.create('notes.txt').writeSync(0, bytesOf('mine'));
    unchanged(other);
  });
});
