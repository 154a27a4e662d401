import { existsSync, realpathSync } from 'node:fs';
import { delimiter, dirname, join, relative } from 'node:path';
import { dkvsProgram } from '../nodejs/package-root.ts';
import type { Io } from './output/io.ts';

/** Where npm links the commands of installed packages. */
const LOCAL_BIN = join('node_modules', '.bin');

/**
 * The command that runs this same `dkvs` from another terminal: `dkvs` if the shell finds it, `npx
 * dkvs` in a clone or a project that has it installed, and otherwise `node` with the path of the program. It is
 * `npx dkvs` only if that is certain to work, because npx would otherwise look for the package in
 * the registry.
 * @param directory the working directory of the other terminal.
 */
export function ownCommand(
  env: Io['env'],
  directory: string,
  program: string = dkvsProgram,
): string {
  const self = realPath(program);
  const isSelf = (candidate: string | undefined) =>
    candidate !== undefined && realPath(candidate) === self;
  // npm and npx add node_modules/.bin folders to the PATH of a script, but another terminal lacks them.
  const path = (env['PATH'] ?? '').split(delimiter).filter((folder) => !folder.endsWith(LOCAL_BIN));
  if (isSelf(firstOf(path))) return 'dkvs';
  if (isSelf(firstOf(ancestors(directory).map((folder) => join(folder, LOCAL_BIN))))) {
    return 'npx dkvs';
  }
  if (isInClone(directory, self) && path.some((folder) => existsSync(join(folder, 'npx'))))
    return 'npx dkvs';
  const shorter = relative(directory, program);
  return `node ${quoted(shorter.startsWith('..') ? program : shorter)}`;
}

/** Whether the project that npx finds from this directory is the package of the program itself. */
function isInClone(directory: string, program: string | null): boolean {
  const project = ancestors(directory).find((folder) =>
    ['package.json', 'node_modules'].some((name) => existsSync(join(folder, name))),
  );
  return (
    project !== undefined && program !== null && realPath(project) === dirname(dirname(program))
  );
}

/** The first `dkvs` in these folders. */
function firstOf(folders: readonly string[]): string | undefined {
  return folders.map((folder) => join(folder, 'dkvs')).find((file) => realPath(file) !== null);
}

function ancestors(directory: string): string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [directory, ...ancestors(parent)];
}

function realPath(file: string): string | null {
  try {
    return realpathSync(file);
  } catch {
    return null;
  }
}

function quoted(path: string): string {
  if (!/[^\w./\\:@+-]/.test(path)) return path;
  return process.platform === 'win32' ? `"${path}"` : `'${path.replaceAll("'", "'\\''")}'`;
}
