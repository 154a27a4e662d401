import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { markName } from '../../backup/archive/file-names.ts';
import type { ArchiveFolder } from '../../backup/archive/folder.ts';
import { counted } from '../../base/texts.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { PendingFile, syncDirectory } from '../../nodejs/files/pending-file.ts';
import { systemText } from '../../nodejs/system-error.ts';
import { guaranteed } from '../output/clean-up.ts';
import type { Io } from '../output/io.ts';
import { checkCopy, stamp } from './check-copy.ts';
import { writeCopyMetrics } from './metrics-file.ts';
import { isArchive, withFolder } from './open-folder.ts';
import { archiveReport, reportArchive } from './verify.ts';

const CHUNK_BYTES = 1024 * 1024;

/**
 * `dkvs snapshot copy`: adds the files of an archive to the folder of its cluster below `site`. It deletes
 * nothing and replaces only corrupt files, so a lost, corrupt or replaced archive can't harm the copy.
 * @param metricsFile gets what the copy can restore; null for none
 * @returns whether nothing is wrong with the copy
 * @throws CliError
 */
export async function copyArchive(
  path: string,
  site: string,
  metricsFile: string | null,
  io: Io,
  isJson: boolean,
): Promise<boolean> {
  if (!isArchive(path))
    throw usageError(`${path} is not an archive`, 'name the folder of "dkvs backup --follow"');
  if (!existsSync(site)) throw usageError(`${site} doesn't exist`, 'create or mount it first');
  if (isArchive(site))
    throw usageError(
      `${site} is an archive`,
      'name the folder above it: each cluster gets its own',
    );
  try {
    const { copy, corrupt, isComplete } = await withFolder(path, (folder) =>
      copyFiles(folder, site, io),
    );
    if (metricsFile !== null)
      writeCopyMetrics(metricsFile, resolve(site), await archiveReport(copy, false, corrupt));
    return (await reportArchive(copy, false, io, isJson, corrupt)) && isComplete;
  } catch (error) {
    const failure = error as NodeJS.ErrnoException;
    if (failure.errno === undefined) throw error;
    const why = `${failure.path === undefined ? '' : `${failure.path}: `}${systemText(failure)}`;
    throw new CliError(ExitCode.Other, `can't copy ${path} to ${site}: ${why}`);
  }
}

interface Copied {
  /** The folder of the copy. */
  readonly copy: string;
  /** Its files that are still corrupt. */
  readonly corrupt: ReadonlyMap<string, string>;
  /** False if a corrupt file of the archive was left out. */
  readonly isComplete: boolean;
}

async function copyFiles(folder: ArchiveFolder, site: string, io: Io): Promise<Copied> {
  const cluster = folder.files()[0]?.cluster;
  if (cluster === undefined) throw new CliError(ExitCode.Other, `${folder.path} was emptied`);
  const copy = join(site, cluster);
  mkdirSync(copy, { recursive: true, mode: 0o700 });
  syncDirectory(site);
  const corrupt = await withFolder(copy, (opened) => checkCopy(opened, folder.path));
  let copied = 0;
  // A file that vanishes was merged into a new one, which the next listing has.
  for (let hasVanished = true; hasVanished;) {
    hasVanished = false;
    const marks = [...folder.marks('accepted'), ...folder.marks('forked')];
    const files = [...folder.files(), ...marks.map((mark) => ({ ...mark, name: markName(mark) }))];
    for (const file of files) {
      const { name } = file;
      const to = join(copy, name);
      if (file.cluster !== cluster || (existsSync(to) && !corrupt.has(name))) continue;
      if (file.kind === 'log' || file.kind === 'snapshot') await folder.verify(file);
      if (folder.corrupt.has(name)) continue;
      const source = await openUnlessGone(join(folder.path, name));
      if (source === null) hasVanished = true;
      else {
        const existing = corrupt.delete(name) ? 'replace' : 'keep';
        await copyFile(source, to, existing).finally(() => source.close());
        if (existing === 'replace') io.stderr.write(`replaced ${to}, which was corrupt\n`);
        copied++;
      }
    }
  }
  io.stderr.write(`copied ${counted(copied, 'file')}\n`);
  for (const [name, what] of folder.corrupt)
    io.stderr.write(`left out ${join(folder.path, name)}, which is corrupt: ${what}\n`);
  for (const name of corrupt.keys())
    io.stderr.write(`the archive can't replace the corrupt ${join(copy, name)}: move it away\n`);
  return { copy, corrupt, isComplete: folder.corrupt.size === 0 };
}

async function openUnlessGone(path: string): Promise<FileHandle | null> {
  try {
    return await open(path);
  } catch (error) {
    // A link that leads nowhere would be listed for ever.
    const isGone = lstatSync(path, { throwIfNoEntry: false }) === undefined;
    if (isGone) return null;
    throw error;
  }
}

/** The file gets its name only when it is complete and durable. */
async function copyFile(
  source: FileHandle,
  to: string,
  existing: 'replace' | 'keep',
): Promise<void> {
  const pending = new PendingFile(to);
  const discard = guaranteed(() => pending.discard());
  try {
    const chunks = source.createReadStream({ autoClose: false, highWaterMark: CHUNK_BYTES });
    for await (const chunk of chunks) pending.write(chunk);
    if (pending.publish(existing)) stamp(to, await source.stat());
  } finally {
    discard();
  }
}
