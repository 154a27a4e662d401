import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import type { Disk } from '../../platform/disk.ts';

/**
 * An empty file that marks a node which has left its cluster voluntarily, and whose removal is committed.
 * Its next start joins the cluster as a new member. A node that an operator has removed lacks the mark,
 * so that a restart can't undo the removal.
 *
 * The directory isn't emptied when the node leaves, because an empty one could begin a second cluster.
 */
const MARK = 'left';

export const hasLeft = (directory: string): boolean => existsSync(join(directory, MARK));

/**
 * Marks the directory of a node that has left its cluster.
 * @throws DiskError
 */
export function markAsLeft(directory: string): void {
  const disk = new NodeDisk(directory);
  try {
    disk.create(MARK).close();
    disk.syncDirectorySync();
  } finally {
    disk.close();
  }
}

/** Empties a marked directory. After a crash it is either empty, or still marked. @throws DiskError */
export function clearLeftDirectory(disk: Disk): void {
  for (const name of disk.list()) {
    if (name !== MARK && !name.startsWith('lock')) disk.remove(name);
  }
  disk.syncDirectorySync();
  disk.remove(MARK);
  disk.syncDirectorySync();
}
