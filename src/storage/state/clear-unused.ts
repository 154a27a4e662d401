import type { Disk } from '../../platform/disk.ts';
import { segmentName } from '../log/segment.ts';
import { isRefusal } from '../recovery/refusal.ts';
import { isEmptyDirectory } from './create-directory.ts';
import { NEW_STATE_NAME, SLOT_NAMES } from './hard-state.ts';
import { readSlots } from './hard-state-files.ts';

/**
 * Whether no node has voted or acknowledged entries with this directory: it is empty, or its first start
 * never got that far. Changes nothing.
 * @throws DiskError
 */
export const isUnusedDirectory = (disk: Disk): boolean => {
  return isEmptyDirectory(disk) || wasNeverEstablished(disk);
};

/** Whether the directory is complete, but its node has neither voted nor acknowledged anything. */
function wasNeverEstablished(disk: Disk): boolean {
  const names = disk.list();
  if (!SLOT_NAMES.every((name) => names.includes(name))) return false;
  const read = readSlots(disk);
  if (isRefusal(read)) return false;
  const { state, firstSegment } = read.image;
  // A restored directory begins with a snapshot and a later segment.
  return !state.established && !state.disowned && firstSegment === 1;
}

/**
 * Empties the data directory of a node that was never established: its log is empty. Any other directory
 * stays as it is. After a crash, the directory is either still complete, or counts as empty.
 * @throws DiskError
 */
export function clearUnusedDirectory(disk: Disk): void {
  if (!wasNeverEstablished(disk)) return;
  const [first, second] = SLOT_NAMES;
  const kept = [first, second, segmentName(1)];
  for (const name of disk.list()) {
    if (!kept.includes(name) && !name.startsWith('lock')) disk.remove(name);
  }
  disk.syncDirectorySync();
  disk.removeIfThere(second);
  disk.syncDirectorySync();
  // After this rename the directory counts as empty, and `createDirectory` replaces the remaining files.
  disk.rename(first, NEW_STATE_NAME);
  disk.syncDirectorySync();
}
