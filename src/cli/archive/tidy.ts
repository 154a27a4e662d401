import { closedGaps } from '../../backup/archive/catalog.ts';
import { examine } from '../../backup/archive/examine.ts';
import { UnusableFile } from '../../backup/archive/folder.ts';
import { prune, removeSuperseded } from '../../backup/archive/maintenance.ts';
import { counted } from '../../base/texts.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import type { Io } from '../output/io.ts';
import { withSharedFolder } from './open-folder.ts';

// Neither command takes the lock. A mark is only a name, and a file is deleted only for a durable one
// that covers it, so both are safe beside an archiver or a tool that copies.

/** `dkvs snapshot accept`: marks the present gaps as known. @throws CliError */
export function acceptGaps(path: string): Promise<void> {
  return withSharedFolder(path, async (folder) => {
    const { cluster } = await examine(folder, false);
    for (const { after, last } of closedGaps(folder.catalog()))
      folder.mark({ kind: 'accepted', cluster, after, last });
  });
}

/** `dkvs snapshot prune`: deletes from a copy what the archiver deletes from the archive. @throws
 *  CliError */
export function pruneCopy(path: string, keepMs: number, io: Io): Promise<void> {
  return withSharedFolder(path, async (folder) => {
    const before = folder.files();
    try {
      await prune(folder, keepMs, Date.now());
      await removeSuperseded(folder, folder.catalog());
    } catch (error) {
      if (!(error instanceof UnusableFile)) throw error;
      throw new CliError(ExitCode.Other, error.message, 'run this command again');
    }
    const left = new Set(folder.files().map(({ name }) => name));
    const deleted = before.filter(({ name }) => !left.has(name));
    io.stderr.write(`deleted ${counted(deleted.length, 'file')}\n`);
    for (const [name, what] of folder.corrupt) {
      const hint = `the files that it replaces were kept; see "dkvs snapshot verify ${path}"`;
      throw new CliError(ExitCode.Other, `${name} is corrupt: ${what}`, hint);
    }
  });
}
