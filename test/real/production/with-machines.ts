import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { reportProgress } from '../../runner/messages.ts';
import { ROOT } from '../../structure/sources.ts';
import { mayMiss } from '../../tools.ts';
import { missingHosts, UNSHARE } from '../cut-off/namespaces.ts';
import { Program } from '../program.ts';

/** False if machines can boot here, else the reason to skip. */
export const missingMachines = (): string | false =>
  process.env['MACHINE_ROOT'] === undefined
    ? mayMiss('machine-root', 'MACHINE_ROOT is not set: see .ci/production-tools')
    : missingHosts();

/**
 * Starts a test program that may create a `Network`. It gets its own namespaces and cgroup, so that runs
 * don't collide, and its machines end with it, even if it or the caller is killed.
 */
export function startWithMachines(main: URL, ...args: readonly string[]): Program {
  const folder = join(ROOT, 'build/machines');
  mkdirSync(folder, { recursive: true });
  return new Program([
    'setpriv',
    ...['--pdeathsig', 'TERM', 'unshare', '--mount', '--cgroup'],
    ...[join(ROOT, 'test/real/production/with-machines.sh'), folder],
    ...['unshare', ...UNSHARE, process.execPath, fileURLToPath(main), ...args],
  ]);
}

/** Runs such a program, which must succeed. Each line counts as progress. @returns what it prints */
export async function runWithMachines(main: URL, ...args: readonly string[]): Promise<string> {
  const program = startWithMachines(main, ...args);
  for await (const _ of createInterface(program.process.stdout!)) reportProgress();
  assert.equal(await program.ended(), 0, program.output);
  return program.stdout;
}
