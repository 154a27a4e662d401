import { execFileSync } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { page } from '../../../structure/documents.ts';
import { ROOT } from '../../../structure/sources.ts';
import { mayMiss } from '../../../tools.ts';
import type { Cluster } from '../../cluster.ts';
import { type Command, Program } from '../../program.ts';

/** The programs in other languages, which the build doesn't copy. */
export const SOURCES: string = join(ROOT, 'test', 'real', 'redis', 'sentinel');

/** Debian's packages are for Debian's interpreters, which may not be the first in PATH. */
export const PYTHON = '/usr/bin/python3';
export const RUBY = '/usr/bin/ruby';
export const PHP = '/usr/bin/php';
/** Debian's Celery is older than the manual asks for, so `.ci/run` takes it from conda-forge. */
export const CELERY_PYTHON: string = process.env['CELERY_PYTHON'] ?? 'python3';

const PROBES = {
  'php-laravel-framework': [PHP, '-r', 'require "Illuminate/autoload.php";'],
  'php-nrk-predis': [PHP, '-r', 'require "Predis/Autoloader.php";'],
  'php-redis': [PHP, '-r', 'new Redis;'],
  'python3-django-redis': [PYTHON, '-c', 'import django_redis'],
  'ruby-actioncable': [RUBY, '-e', 'require "action_cable/version"'],
  'ruby-activesupport': [RUBY, '-e', 'require "active_support/version"'],
  celery: [CELERY_PYTHON, '-c', 'import celery, redis; assert celery.VERSION >= (5, 6)'],
  'python3-redis': [PYTHON, '-c', 'import redis'],
  'python3-rq': [PYTHON, '-c', 'import rq'],
  'ruby-redis': [RUBY, '-e', 'require "redis"'],
  'ruby-sidekiq': [RUBY, '-e', 'require "sidekiq"'],
} as const;

/** As `missingTool`, for a library of Python, Ruby or PHP. */
export function missingPackage(name: keyof typeof PROBES): string | false {
  const [interpreter, ...args] = PROBES[name];
  try {
    execFileSync(interpreter, args, { stdio: 'ignore' });
    return false;
  } catch {
    return mayMiss(name, `${name} is not installed`);
  }
}

/**
 * Writes the files of a page, whose first lines name them, with the ports of this cluster.
 * @returns their directory
 */
export function writeFilesOf(
  path: string,
  cluster: Pick<Cluster, 'withPorts'>,
  adapt = (text: string) => text,
): string {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-page-files-'));
  for (const { lines } of page(path).blocks) {
    const [, name] = /(?:#|\/\/) (\w+\.\w+)/.exec(lines[0]!) ?? [];
    if (name === undefined) continue;
    const text = cluster.withPorts(lines.join('\n'));
    writeFileSync(join(directory, name), adapt(text));
  }
  return directory;
}

/** Gives a program one line of input, and waits until it prints that it has done the work for it. */
export async function hasDone(program: Program, line: string): Promise<void> {
  program.process.stdin!.write(`${line}\n`);
  await program.prints(new RegExp(`^done ${line}$`, 'm'));
}

/**
 * Node.js can start a process group only with a new session. But Linux may divide the processor equally
 * among sessions, so that each of forty clients would get as much as all nodes together. A leader then
 * misses its election timeout whenever the clients start.
 */
const IN_GROUP: Command = [
  'perl',
  '-e',
  'setpgrp; setpriority 0, 0, 5; exec { $ARGV[0] } @ARGV or die "$ARGV[0]: $!\\n"',
  '--',
];

/**
 * Starts a client in a process group, with a lower priority than the nodes. Celery and RQ start
 * processes, which have to end with them.
 */
export function startInGroup(command: Command, cwd: string): Program {
  const env = { ...process.env, PYTHONPATH: cwd, PYTHONUNBUFFERED: '1' };
  return new Program([...IN_GROUP, ...command], { cwd, env });
}

export async function killGroup(program: Program): Promise<void> {
  // It may not have made its group yet.
  program.process.kill('SIGKILL');
  try {
    if (!program.hasEnded) process.kill(-program.process.pid!, 'SIGKILL');
  } catch {
    // It has left no other process.
  }
  await program.ended();
}
