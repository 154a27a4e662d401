import { existsSync } from 'node:fs';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import { DiskError } from '../../platform/disk.ts';
import { Storage } from '../../storage/storage.ts';

/** A path beside this data directory where nothing exists yet. */
export function newDirectory(path: string): string {
  const old = path.replace(/(?<=.)\/+$/, '');
  for (let number = 2; ; number++) {
    const directory = `${old}-${number}`;
    if (!existsSync(directory)) return directory;
  }
}

/** This path, or one beside it if it exists. */
export const unusedPath = (path: string): string => (existsSync(path) ? newDirectory(path) : path);

/**
 * Whether a start with this data directory begins a new cluster, or joins one. Looks at the same files as
 * the start: a new volume has directories such as `lost+found`. The start reports a directory that can't
 * be read.
 */
export function isUnused(path: string): boolean {
  try {
    const disk = new NodeDisk(path, 'read');
    try {
      return Storage.isUnused(disk);
    } finally {
      disk.close();
    }
  } catch (error) {
    if (error instanceof DiskError) return error.code === 'ENOENT';
    throw error;
  }
}
