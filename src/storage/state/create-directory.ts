import { assert } from '../../base/assert.ts';
import type { Limits } from '../../base/limits.ts';
import { LOG_START, type LogPoint } from '../../base/log/snapshot.ts';
import type { Disk } from '../../platform/disk.ts';
import { EMPTY_SEGMENT_BYTES, firstSegment, segmentName } from '../log/segment.ts';
import { replaceFile } from '../replace-file.ts';
import { snapshotName } from '../snapshot/snapshot-file.ts';
import {
  encodeSlot,
  firstImage,
  NEW_STATE_NAME,
  NEXT_SLOT_NAME,
  type NewDirectory,
  onlySegment,
  SLOT_NAMES,
  type StateImage,
} from './hard-state.ts';
import { RESTORED_MARK } from './restored-mark.ts';

/**
 * Whether the directory is empty, or has only files that an interrupted `createDirectory` has left.
 * While `state.new` exists and neither slot does, no node has used the directory.
 */
export function isEmptyDirectory(disk: Pick<Disk, 'list'>): boolean {
  // The lock files of nodejs/lock/lock.ts don't count.
  const names = disk.list().filter((name) => !name.startsWith('lock'));
  if (names.length === 0) return true;
  const leftovers = [NEW_STATE_NAME, segmentName(1)];
  return names.includes(NEW_STATE_NAME) && names.every((name) => leftovers.includes(name));
}

/**
 * Creates a data directory in an empty one. After a crash it is either complete, or still counts as
 * empty.
 * @throws DiskError
 */
export function createDirectory(disk: Disk, limits: Limits, directory: NewDirectory): void {
  assert(isEmptyDirectory(disk), () => 'the directory is not empty');
  writeDirectory(disk, firstImage(directory), limits.segmentBytes, LOG_START);
}

/** The last entry of the snapshot with which a restored cluster begins. */
export interface Foundation extends LogPoint {
  /** The cluster's id, 16 bytes. A new cluster agrees on its id after the first start, but a restored
   *  cluster is given one. */
  readonly clusterId: Uint8Array;
}

/**
 * Creates a data directory that begins with a snapshot, whose bytes must be synced. Only the mark of a
 * restore may be beside it. The log begins after it (§7). After a crash the directory is either
 * complete, or no node starts on it.
 * @throws DiskError
 */
export function createDirectoryFromSnapshot(
  disk: Disk,
  directory: NewDirectory,
  { index, term, clusterId }: Foundation,
): void {
  const isAlone =
    disk
      .list()
      .filter((name) => name !== RESTORED_MARK)
      .join() === snapshotName(index);
  assert(isAlone, () => 'the snapshot is not the only file');
  // The log of a restored directory starts with segment 2, because segment 1 must always contain entry 1.
  const image = { ...firstImage(directory), ...onlySegment(2) };
  // S18: a node's term is never lower than that of its last entry.
  const state = { ...image.state, clusterId, currentTerm: term };
  writeDirectory(disk, { ...image, state }, EMPTY_SEGMENT_BYTES, { index, term });
}

function writeDirectory(disk: Disk, image: StateImage, segmentBytes: number, base: LogPoint): void {
  const slot = encodeSlot(image);
  writeDurably(disk, NEW_STATE_NAME, slot);
  const segmentId = image.firstSegment;
  const segment = firstSegment(segmentId, image.state.directoryId, segmentBytes, base);
  writeDurably(disk, segmentName(segmentId), segment);
  // This rename makes the directory a valid data directory. If a crash leaves the second slot missing,
  // the next start creates it.
  disk.rename(NEW_STATE_NAME, SLOT_NAMES[0]);
  disk.syncDirectorySync();
  replaceFile(disk, SLOT_NAMES[1], slot, NEXT_SLOT_NAME);
}

function writeDurably(disk: Disk, name: string, bytes: Uint8Array): void {
  const file = disk.create(name);
  file.writeSync(0, bytes);
  file.syncSync();
  file.close();
  disk.syncDirectorySync();
}
