import { fstatSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseFileName } from '../../backup/archive/file-names.ts';
import { usageError } from '../../nodejs/exit.ts';
import { namesIn, nodeFilesIn } from '../wal/directory.ts';

const STDIN = 0;

/**
 * Checks that writing an output destroys none of a command's inputs. It compares files and not their
 * names, so links and other spellings of a path make no difference.
 * @param output a path or a file descriptor
 * @param inputs files, data directories, archives, and `-` for standard input
 * @throws CliError
 */
export function checkIsNoInput(output: string | number, inputs: readonly string[]): void {
  const written = identityOf(output);
  if (written === null) return;
  const input = inputs
    .flatMap((path) => [path, ...nodeFilesIn(path), ...archiveFilesIn(path)])
    .find((path) => identityOf(path === '-' ? STDIN : path) === written);
  if (input === undefined) return;
  throw usageError(
    `${input === '-' ? 'the file on standard input' : input} is an input of this command, and would be overwritten`,
    'write to another file',
  );
}

const archiveFilesIn = (folder: string): readonly string[] =>
  namesIn(folder)
    .filter((name) => parseFileName(name) !== null)
    .map((name) => join(folder, name));

/** The device and inode of a file or disk; null for anything else, such as a pipe or a missing file. */
function identityOf(file: string | number): string | null {
  try {
    const options = { bigint: true } as const;
    const stats = typeof file === 'number' ? fstatSync(file, options) : statSync(file, options);
    return stats.isFile() || stats.isBlockDevice() ? `${stats.dev}:${stats.ino}` : null;
  } catch {
    return null;
  }
}
