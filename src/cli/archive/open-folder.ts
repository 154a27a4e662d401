import { mkdirSync, readdirSync } from 'node:fs';
import { isPartName, parseFileName } from '../../backup/archive/file-names.ts';
import { ArchiveFolder } from '../../backup/archive/folder.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { nodeCompression } from '../../nodejs/files/compression.ts';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import { syncPath } from '../../nodejs/files/pending-file.ts';
import { acquireDirectoryLock } from '../../nodejs/lock/lock.ts';
import { systemText } from '../../nodejs/system-error.ts';
import { DiskError } from '../../platform/disk.ts';

/** Whether this path is a folder with a file of an archive. */
export function isArchive(path: string): boolean {
  try {
    return readdirSync(path).some((name) => parseFileName(name) !== null);
  } catch {
    return false;
  }
}

/** Opens an archive for reading, which needs no lock. @throws CliError */
export async function withFolder<T>(
  path: string,
  use: (folder: ArchiveFolder) => Promise<T>,
): Promise<T> {
  let disk: NodeDisk | null = null;
  try {
    disk = new NodeDisk(path, 'read');
    return await use(new ArchiveFolder(disk, path, nodeCompression));
  } catch (error) {
    if (!(error instanceof DiskError) || parseFileName(error.file) === null) throw error;
    throw new CliError(ExitCode.Other, `can't read the archive ${path}: ${error.message}`);
  } finally {
    disk?.close();
  }
}

/** Opens an archive for changes that are safe without its lock. @throws CliError */
export async function withSharedFolder(
  path: string,
  use: (folder: ArchiveFolder) => Promise<void>,
): Promise<void> {
  if (!isArchive(path))
    throw usageError(
      `${path} is not an archive`,
      'name a folder of "dkvs backup --follow", or a copy of one',
    );
  try {
    const disk = new NodeDisk(path);
    await use(new ArchiveFolder(disk, path, nodeCompression)).finally(() => disk.close());
  } catch (error) {
    throw unwritable(path, error);
  }
}

/** Opens or creates an archive as its only writer. @throws CliError */
export async function withLockedFolder(
  path: string,
  warn: (message: string) => void,
  use: (folder: ArchiveFolder) => Promise<void>,
): Promise<void> {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    refuseOtherContents(path);
    syncPath(path);
    const lock = await acquireDirectoryLock(path, { onWait: warn });
    if ('heldBy' in lock) {
      throw new CliError(
        ExitCode.Other,
        `another "dkvs backup --follow" is running: ${lock.heldBy}`,
        'stop that one first, or name another folder',
      );
    }
    const disk = new NodeDisk(path, 'write', () => lock.isHeld());
    await use(new ArchiveFolder(disk, path, nodeCompression)).finally(() => {
      disk.close();
      lock.release();
    });
  } catch (error) {
    throw unwritable(path, error);
  }
}

function refuseOtherContents(path: string): void {
  const isHarmless = (name: string) => isPartName(name) || /^(\.|lock\.|lost\+found$)/.test(name);
  const other = readdirSync(path).find((name) => !isHarmless(name));
  if (other === undefined || isArchive(path)) return;
  throw usageError(
    `${path} is not an archive, and contains ${other}`,
    'name a new or empty folder',
  );
}

function unwritable(path: string, error: unknown): unknown {
  const failure = error as NodeJS.ErrnoException;
  if (!(error instanceof DiskError) && failure.errno === undefined) return error;
  if (failure.code === 'EEXIST') return usageError(`${path} is a file, but an archive is a folder`);
  if (failure.code !== 'ENOSPC' && failure.code !== 'EDQUOT') {
    return new CliError(ExitCode.Other, `can't write the archive ${path}: ${systemText(failure)}`);
  }
  return new CliError(
    ExitCode.Other,
    `the disk of the archive ${path} is full; its files are intact`,
    'make room, or shorten --keep if it has several snapshots; then run this command again',
  );
}
