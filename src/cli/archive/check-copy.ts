import { type Stats, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { ArchiveFolder } from '../../backup/archive/folder.ts';

/*
 * Reading a whole copy at another site every few minutes would cost too much. So a verified file gets a
 * *stamp*: the modification time of its original, rounded so that every file system can store it. A later
 * change of either file ends that match, and the copy's file is read again.
 */

const STAMP_MS = 2000;

const stampOf = ({ mtimeMs }: Stats): number => Math.floor(mtimeMs / STAMP_MS) * STAMP_MS;
const statOf = (...path: string[]) => statSync(join(...path), { throwIfNoEntry: false });

/** @returns false if the file system doesn't let this user set the time */
export function stamp(path: string, original: Stats): boolean {
  try {
    utimesSync(path, new Date(), new Date(stampOf(original)));
    return statSync(path).mtimeMs === stampOf(original);
  } catch {
    return false;
  }
}

/**
 * Verifies the files of a copy that are empty, lack their stamp, or differ from the archive's in length.
 * @returns what is wrong with each corrupt one, by name
 */
export async function checkCopy(
  copy: ArchiveFolder,
  archive: string,
): Promise<Map<string, string>> {
  let hasStamps = true;
  for (const file of copy.files()) {
    const own = statOf(copy.path, file.name);
    if (own === undefined) continue;
    const original = statOf(archive, file.name) ?? own;
    const hasLength = own.size > 0 && own.size === original.size;
    if (hasLength && (!hasStamps || own.mtimeMs === stampOf(original))) continue;
    if (await copy.verify(file)) hasStamps &&= stamp(join(copy.path, file.name), original);
  }
  return new Map(copy.corrupt);
}
