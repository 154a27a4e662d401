import type { Disk } from '../../platform/disk.ts';

/** `dkvs restore` leaves this empty file, so that a start can tell an unfinished restore from other damage. */
export const RESTORED_MARK = 'restored';

/**
 * Marks a directory as restored from a backup.
 * @throws DiskError
 */
export function markAsRestored(disk: Disk): void {
  disk.create(RESTORED_MARK).close();
  disk.syncDirectorySync();
}
