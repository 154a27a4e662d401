import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Disk } from '../../platform/disk.ts';

/**
 * A restored directory has data, but begins a new cluster. A backup doesn't say whether the old cluster
 * used TLS. So `dkvs restore` leaves this empty file, and `dkvs serve` then demands TLS or --insecure
 * beyond loopback. Directories that older versions have restored lack it, and start as before.
 */
const MARK = 'restored';

/**
 * Marks a directory as restored from a backup.
 * @throws DiskError
 */
export function markAsRestored(disk: Disk): void {
  const file = disk.create(MARK);
  file.syncSync();
  file.close();
  disk.syncDirectorySync();
}

export const isRestored = (directory: string): boolean => existsSync(join(directory, MARK));
