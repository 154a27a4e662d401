import { existsSync, realpathSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { BackupError } from '../../backup/error.ts';
import type { Monitor } from '../../backup/monitor.ts';
import { NoStart } from '../../backup/replay/load-start.ts';
import { CorruptSnapshot } from '../../backup/snapshot/snapshot-stream.ts';
import { ArchiveSource } from '../../backup/sources/archive-source.ts';
import { backupSource } from '../../backup/sources/backup-source.ts';
import type { HistorySource } from '../../backup/sources/history-source.ts';
import { type SourceEnd, sourceEnd, sourceList } from '../../backup/sources/source-ends.ts';
import { readStoredData, type StoredData } from '../../backup/sources/stored-data.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { NodeDisk } from '../../nodejs/files/disk.ts';
import { lockHolder } from '../../nodejs/lock/lock.ts';
import { DiskError } from '../../platform/disk.ts';
import { isArchive, withFolder } from '../archive/open-folder.ts';
import type { Io } from '../output/io.ts';
import {
  isMemberDirectory,
  memberDirectoriesBelow,
  namesIn,
  openToRead,
} from '../wal/directory.ts';
import { withBackup } from './backup-file.ts';
import { withMonitor } from './monitor.ts';

/** What a path holds. Opening it shows whether it is really that. */
export function kindOf(path: string): 'backup' | 'archive' | 'directory' {
  if (path === '-' || !existsSync(path) || !statSync(path).isDirectory()) return 'backup';
  return isArchive(path) ? 'archive' : 'directory';
}

export interface PathOptions {
  /** Only `recover` accepts two copies of one data directory. */
  readonly command: 'recover' | 'restore' | 'other';
  /** Whether backups alone are refused. */
  readonly needsLog: boolean;
}

/**
 * Lets `use` read backups, archives and the data directories of stopped members, which stay as they are.
 * @throws CliError, BackupError
 */
export async function withStoredData<T>(
  paths: readonly string[],
  { command, needsLog }: PathOptions,
  io: Io,
  use: (data: StoredData, monitor: Monitor) => Promise<T>,
): Promise<T> {
  const missing = paths.find((path) => path !== '-' && !existsSync(path));
  if (missing !== undefined) throw usageError(`${missing} doesn't exist`);
  const of = (kind: ReturnType<typeof kindOf>) => paths.filter((path) => kindOf(path) === kind);
  if (needsLog && of('backup').length === paths.length) {
    throw usageError(
      `${paths[0]} is not an archive`,
      'a backup has the data of one moment; "dkvs backup --follow DIR" keeps all moments',
    );
  }
  const isRecovery = command === 'recover';
  const directories: { directory: string; disk: NodeDisk }[] = [];
  try {
    for (const path of of('directory')) await refuseFolderOfSources(path, io);
    const named = memberDirectories(
      of('directory').map((path) => (isRecovery ? resolve(path) : path)),
    );
    await checkAreStopped(named, command);
    for (const directory of named)
      directories.push({ directory, disk: new NodeDisk(directory, 'read') });
    const result = await withSources(of('archive'), paths.length === 1, io, (archives) =>
      withSources(of('backup'), paths.length === 1, io, (backups) =>
        withMonitor(io, async (monitor) => {
          const sources = { directories, archives, backups };
          return await use(
            await readStoredData(sources, isRecovery ? 'use' : 'refuse', monitor),
            monitor,
          );
        }),
      ),
    );
    await checkAreStopped(named, command);
    return result;
  } catch (error) {
    if (error instanceof DiskError)
      throw new CliError(ExitCode.Other, `can't read the data: ${error.message}`);
    if (!(error instanceof NoStart)) throw error;
    const hint = isRecovery
      ? 'name the data directory of another member, an archive or a backup'
      : 'try "dkvs recover"';
    throw new CliError(ExitCode.Other, error.message, hint);
  } finally {
    for (const { disk } of directories) disk.close();
  }
}

/** Keeps archives and backups open while `use` runs. */
async function withSources<T>(
  [path, ...rest]: readonly string[],
  isAlone: boolean,
  io: Io,
  use: (sources: readonly HistorySource[]) => Promise<T>,
): Promise<T> {
  if (path === undefined) return await use([]);
  const next = (source: HistorySource) =>
    withSources(rest, isAlone, io, (others) => use([source, ...others]));
  if (kindOf(path) === 'archive')
    return await withFolder(path, (folder) => next(new ArchiveSource(folder, isAlone)));
  const refuse = (error: unknown): never => {
    if (!(error instanceof CorruptSnapshot)) throw error;
    throw usageError(`${path} is not a directory, and not an intact backup: ${error.message}`);
  };
  return await withBackup(path, io, (input) => backupSource(input).then(next, refuse));
}

/** Each data directory once. A parent, as `dkvs cluster` creates it, stands for those in it. */
function memberDirectories(paths: readonly string[]): readonly string[] {
  const all = paths.flatMap((path) => {
    const below = memberDirectoriesBelow(path);
    if (below.length > 0) return below;
    openToRead(path).close();
    return path;
  });
  return [...new Map(all.map((path) => [realpathSync(path), path])).values()];
}

/** Such a folder may have the sources of several clusters, so the operator has to choose. */
async function refuseFolderOfSources(folder: string, io: Io): Promise<void> {
  if (isMemberDirectory(folder) || memberDirectoriesBelow(folder).length > 0) return;
  const ends: SourceEnd[] = [];
  for (const path of namesIn(folder).map((name) => join(folder, name))) {
    if (!/\.backup(\.gz)?$/.test(path) && !isArchive(path)) continue;
    const unreadable = (error: unknown): SourceEnd => {
      if (!(error instanceof CliError || error instanceof BackupError)) throw error;
      return { name: path, cluster: 'unknown', timeMs: 0 };
    };
    ends.push(
      await withSources([path], false, io, ([source]) => sourceEnd(source!)).catch(unreadable),
    );
  }
  if (ends.length === 0) return;
  throw usageError(
    `${folder} is not the data directory of a node, but has backups or archives in it`,
    `name those of the cluster that clients have used last. Newest first:${sourceList(ends)}`,
  );
}

async function checkAreStopped(
  directories: readonly string[],
  command: PathOptions['command'],
): Promise<void> {
  for (const directory of directories) {
    const pid = await lockHolder(directory);
    if (pid === null) continue;
    if (command !== 'other')
      throw new CliError(ExitCode.Other, `process ${pid} uses ${directory}`, 'stop the node first');
    throw new CliError(
      ExitCode.Other,
      `a node is running on ${directory} (process ${pid})`,
      'stop it first; or leave out --data to read from the running cluster',
    );
  }
}
