import type { Disk } from '../../platform/disk.ts';

/**
 * A restored directory has data, but begins a new cluster. A backup doesn't say whether the old cluster
 * used TLS. So `dkvs restore` leaves this empty file, and `dkvs serve` then demands TLS or --insecure
 * beyond loopback. Directories that older versions have restored lack it, and start as before.
 */
export const RESTORED_MARK = 'restored';

/**
 * Marks a directory as restored from a backup.
 * @throws DiskError
 */
export function markAsRestored(disk: Disk): void {
  disk.create(RESTORED_MARK).close();
  disk.syncDirectorySync();
}
