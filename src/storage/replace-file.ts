import type { Disk } from '../platform/disk.ts';

/**
 * Creates or replaces a file, durably. The file has the name `unfinished` until its sync has succeeded.
 *
 * If the first write of a block fails, ext4 keeps the block marked as unwritten. Later writes and syncs
 * succeed, but the block reads as zeros once it has left the page cache. A start can't detect that, so a
 * file must never grow under a name that a start trusts.
 * @throws DiskError
 */
export function replaceFile(disk: Disk, name: string, bytes: Uint8Array, unfinished: string): void {
  const file = disk.create(unfinished);
  try {
    file.writeSync(0, bytes);
    file.syncSync();
  } finally {
    file.close();
  }
  disk.rename(unfinished, name);
  disk.syncDirectorySync();
}
