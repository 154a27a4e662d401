import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { ROOT } from '../../../structure/sources.ts';
import { mayMiss } from '../../../tools.ts';
import type { Program } from '../../program.ts';

/** The programs in other languages, which the build doesn't copy. */
export const SOURCES: string = join(ROOT, 'test', 'real', 'redis', 'sentinel');

/** Debian's packages are for Debian's interpreters, which may not be the first in PATH. */
export const PYTHON = '/usr/bin/python3';
export const RUBY = '/usr/bin/ruby';

const PROBES = {
  'python3-celery': [PYTHON, '-c', 'import celery, redis'],
  'python3-redis': [PYTHON, '-c', 'import redis'],
  'python3-rq': [PYTHON, '-c', 'import rq'],
  'ruby-redis': [RUBY, '-e', 'require "redis"'],
  'ruby-sidekiq': [RUBY, '-e', 'require "sidekiq"'],
} as const;

/** As `missingTool`, for a library from Debian. */
export function missingPackage(name: keyof typeof PROBES): string | false {
  const [interpreter, ...args] = PROBES[name];
  try {
    execFileSync(interpreter, args, { stdio: 'ignore' });
    return false;
  } catch {
    return mayMiss(name, `${name} is not installed`);
  }
}

/** Gives a program one line of input, and waits until it prints that it has done the work for it. */
export async function hasDone(program: Program, line: string): Promise<void> {
  program.process.stdin!.write(`${line}\n`);
  await program.prints(new RegExp(`^done ${line}$`, 'm'));
}
