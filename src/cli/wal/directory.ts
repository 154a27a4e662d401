import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type CliError, usageError } from '../../nodejs/exit.ts';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import { isLockFile } from '../../nodejs/lock/directory-lock.ts';
import { SPARE_NAME, segmentIdOf } from '../../storage/log/segment.ts';
import { snapshotIndexOf } from '../../storage/snapshot/snapshot-file.ts';

/**
 * Opens a data directory for reading.
 * @throws CliError if it isn't one; DiskError if it can't be read.
 */
export function openToRead(directory: string): NodeDisk {
  if (!existsSync(directory)) throw usageError(`${directory} doesn't exist`);
  if (!statSync(directory).isDirectory()) throw usageError(`${directory} is not a directory`);
  const disk = new NodeDisk(directory, 'read');
  if (!disk.list().some(isOfDataDirectory)) throw noDataDirectory(directory);
  return disk;
}

const isOfDataDirectory = (name: string): boolean =>
  name.startsWith('state.') || segmentIdOf(name) > 0;

/**
 * The data directories directly below a directory that isn't one itself: `dkvs cluster` creates one
 * for each member. Skips directories that can't be read, such as the `lost+found` of a volume.
 */
export function memberDirectoriesBelow(directory: string): readonly string[] {
  if (isMemberDirectory(directory)) return [];
  return namesIn(directory)
    .map((name) => join(directory, name))
    .filter(isMemberDirectory);
}

/** The paths of the hard state, the log and the snapshots in a data directory, or in those below it. */
export function nodeFilesIn(directory: string): readonly string[] {
  const isOfNode = (name: string) =>
    isOfDataDirectory(name) || name === SPARE_NAME || snapshotIndexOf(name) > 0;
  return [directory, ...memberDirectoriesBelow(directory)].flatMap((member) =>
    namesIn(member)
      .filter(isOfNode)
      .map((name) => join(member, name)),
  );
}

export function isMemberDirectory(path: string): boolean {
  return namesIn(path).some(isOfDataDirectory);
}

/** The names of the files in a directory; empty if the path isn't a readable directory. */
export function namesIn(path: string): readonly string[] {
  try {
    return readdirSync(path).sort();
  } catch {
    return [];
  }
}

function noDataDirectory(directory: string): CliError {
  const message = `${directory} is not the data directory of a node`;
  const [first] = memberDirectoriesBelow(directory);
  if (first !== undefined) return usageError(message, `did you mean ${first}?`);
  return usageError(
    namesIn(directory).every(isLockFile) ? `${message} or an archive: it is empty` : message,
    'name the directory that the node was started with: dkvs serve --data DIR',
  );
}
