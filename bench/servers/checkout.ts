import { execFile } from 'node:child_process';
import { existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { CliError, ExitCode, usageError } from '../../src/nodejs/exit.ts';
import type { BenchContext } from '../runner/benchmark.ts';

const execute = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

/** A built tree of this repository. */
export interface Checkout {
  /** The path of its `dkvs` script. */
  readonly dkvs: string;
  /** Short hash and subject, like `1a2b3c4 Fix the lock`. */
  readonly title: string;
}

/** The working tree with its current build. */
export const here: Checkout = { dkvs: join(ROOT, 'bin', 'dkvs.mjs'), title: 'this tree' };

/**
 * Checks out a commit as a Git worktree in the data directory and builds it. The worktree is
 * removed when the run ends.
 * @param commit or the directory of a checkout that is already built
 * @throws CliError if the commit doesn't exist or doesn't build.
 */
export async function checkOut(context: BenchContext, commit: string): Promise<Checkout> {
  const built = resolve(commit, 'bin', 'dkvs.mjs');
  if (existsSync(built)) return { dkvs: built, title: commit };
  const title = await titleOf(commit);
  const directory = join(context.directory, 'against');
  context.onEnd(async () => {
    await git('worktree', 'remove', '--force', directory).catch(() => git('worktree', 'prune'));
  });
  await git('worktree', 'add', '--detach', directory, commit);
  shareTools(directory);
  await execute('npm', ['run', 'build'], { cwd: directory }).catch((error) => {
    throw new CliError(ExitCode.Other, `${title} does not build: ${error.stdout}${error.stderr}`);
  });
  return { dkvs: join(directory, 'bin', 'dkvs.mjs'), title };
}

/** The short hash and the subject. @throws CliError if the commit doesn't exist. */
export function titleOf(commit: string): Promise<string> {
  return git('log', '-1', '--format=%h %s', commit, '--').catch(() => {
    throw usageError(`--against ${commit}: there is no such commit`);
  });
}

/** Shares the development tools of this tree if both have the same lockfile. */
function shareTools(directory: string): void {
  const lock = (root: string) => readFileSync(join(root, 'package-lock.json'), 'utf8');
  const modules = join(ROOT, 'node_modules');
  if (lock(directory) === lock(ROOT) && existsSync(modules)) {
    symlinkSync(modules, join(directory, 'node_modules'));
  }
}

async function git(...args: readonly string[]): Promise<string> {
  const { stdout } = await execute('git', args, { cwd: ROOT });
  return stdout.trim();
}
