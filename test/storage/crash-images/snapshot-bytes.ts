import { assert } from '../../../src/base/assert.ts';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import type { Index } from '../../../src/base/log/ids.ts';
import {
  chunkEnd,
  type Snapshot,
  type SnapshotMeta,
  type SnapshotShape,
  snapshotName,
} from '../../../src/storage/snapshot/snapshot-file.ts';
import { SnapshotWriter } from '../../../src/storage/snapshot/snapshot-writer.ts';
import { RecordingDisk } from './recording-disk.ts';

/** A complete snapshot file of another node. */
export interface SnapshotBytes {
  readonly snapshot: Snapshot;
  readonly shape: SnapshotShape;
  readonly bytes: Uint8Array;
}

/** Stands for the state after an entry, which is the same on every node. */
export function stateAfter(at: Index): Uint8Array {
  return bytesOf(`the state after ${at}: `.padEnd(100 + (at % 7) * 100, 'x'));
}

/** The file that another node would write for this state. */
export function snapshotBytes(meta: SnapshotMeta, blockBytes: number): SnapshotBytes {
  const disk = new RecordingDisk();
  let made: Omit<SnapshotBytes, 'bytes'> | null = null;
  const writer = new SnapshotWriter(disk, meta, blockBytes, {
    published: (snapshot, shape) => {
      made = { snapshot, shape };
    },
    failed: (error) => assert(false, () => `a disk in memory failed: ${error}`),
    over: () => {},
  });
  writer.write(stateAfter(meta.index));
  writer.finish(() => {});
  disk.run();
  return { ...made!, bytes: disk.image().get(snapshotName(meta.index))! };
}

/** The file in chunks, as a leader sends it. */
export function* chunksOf(
  { shape, bytes }: SnapshotBytes,
  bytesMax: number,
): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length;) {
    const end = chunkEnd(shape, from, bytesMax);
    yield bytes.slice(from, end);
    from = end;
  }
}
