import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import { syncPath } from '../../nodejs/files/pending-file.ts';
import { type DirectoryLock, isLockFile } from '../../nodejs/lock/directory-lock.ts';
import { acquireDirectoryLock } from '../../nodejs/lock/lock.ts';
import type { DiskFile } from '../../platform/disk.ts';
import { DiskError } from '../../platform/disk.ts';
import { guaranteed } from '../output/clean-up.ts';
import { isMemberDirectory, memberDirectoriesBelow } from '../wal/directory.ts';

/** A disk that records the names of the files that it creates. */
class RecordingDisk extends NodeDisk {
  readonly names: string[] = [];

  override create(name: string): DiskFile {
    this.names.push(name);
    return super.create(name);
  }

  override rename(from: string, to: string): void {
    this.names.push(to);
    super.rename(from, to);
  }
}

interface Claim {
  readonly directory: string;
  /** The outermost directory that had to be created; null if the directory existed. */
  readonly created: string | null;
  lock: DirectoryLock | null;
  disk: RecordingDisk | null;
}

/**
 * The data directories that one restore writes. They can't be written elsewhere and renamed, because a
 * data directory is often a mount point. So they stay locked until all are complete, and a failure or a
 * signal removes the files and directories that this run has created, and no others.
 */
export class NewDirectories {
  private readonly claims: Claim[] = [];
  private isComplete = false;
  /** Releases the directories, and undoes the writes unless `keep` was called. Must be called last. */
  readonly close: () => void = guaranteed(() => {
    for (const claim of this.claims.toReversed()) this.release(claim);
  });

  /** Creates a directory if it is missing, and locks it. @throws CliError, DiskError */
  async open(directory: string): Promise<NodeDisk> {
    const claim: Claim = { directory, created: makeDirectory(directory), lock: null, disk: null };
    this.claims.push(claim);
    const lock = await acquireDirectoryLock(directory);
    if ('heldBy' in lock) throw new CliError(ExitCode.Other, `${lock.heldBy}: stop it first`);
    claim.lock = lock;
    checkIsFree(directory);
    claim.disk = new RecordingDisk(directory);
    return claim.disk;
  }

  keep(): void {
    this.isComplete = true;
  }

  private release({ created, directory, disk, lock }: Claim): void {
    const remove = (name: string) => rmSync(join(directory, name), { force: true });
    try {
      disk?.close();
      // The newest files go first, so that no node can start from a directory that is half removed.
      if (!this.isComplete) disk?.names.toReversed().forEach(remove);
      lock?.release();
      if (this.isComplete || created === null) return;
      if (lock !== null) readdirSync(directory).filter(isLockFile).forEach(remove);
      for (let at = resolve(directory); at.startsWith(created); at = dirname(at)) rmdirSync(at);
    } catch {
      // A directory that has files of others stays. The next restore names what is left in it.
      lock?.release();
    }
  }
}

/** Creates the directory, and makes its name durable. @returns the outermost new directory, or null */
function makeDirectory(directory: string): string | null {
  try {
    const first = mkdirSync(directory, { recursive: true });
    syncPath(directory);
    return first === undefined ? null : resolve(first);
  } catch (error) {
    throw usageError(`can't create ${directory}: ${(error as Error).message}`);
  }
}

/**
 * Checks that the directory is missing or has no files. Subdirectories don't count, because a new
 * volume has some, like `lost+found` or `.snapshot`.
 * @throws CliError
 */
export function checkIsFree(directory: string): void {
  if (!existsSync(directory)) return;
  const [file] = filesIn(directory).filter((name) => !isLockFile(name));
  if (file === undefined) return;
  throw usageError(`${directory} is not empty: it contains ${file}`, OTHER_DIRECTORY);
}

/** Checks that a parent directory holds no data directories of members yet. @throws CliError */
export function checkHasNoMembers(directory: string): void {
  const [member] = isMemberDirectory(directory) ? [directory] : memberDirectoriesBelow(directory);
  if (member === undefined) return;
  throw usageError(`${member} is the data directory of a member`, OTHER_DIRECTORY);
}

const OTHER_DIRECTORY =
  'restore never replaces data: name a new directory, or delete this one if it is left from a ' +
  'restore that was killed';

function filesIn(directory: string): readonly string[] {
  try {
    const disk = new NodeDisk(directory, 'read');
    const files = disk.list();
    disk.close();
    return files;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw usageError(`${directory} can't be read as a directory: ${error.code}`);
  }
}
