import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { scheduledUs } from '../../measure/processes.ts';
import { ended } from '../../servers/redis.ts';

const POLL_MS = 20;
const PATIENCE_MS = 120_000;
/** Bash takes the socket that Node.js gives it for a remote login, and would run `~/.bashrc`. */
const BASH_FLAGS = ['--norc', '-c'] as const;

/** Where a line of the shell runs. */
export interface Shell {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
}

/**
 * Runs a line of bash, whose `times` has milliseconds.
 * @returns the CPU time of its programs, in µs
 * @throws unless the exit code is 0
 */
export async function costOfLine(line: string, shell: Shell): Promise<number> {
  const script = `set -e; { ${line}; } > /dev/null; LC_ALL=C; times`;
  const { stdout } = await promisify(execFile)('bash', [...BASH_FLAGS, script], shell).catch(
    (error) => {
      throw new Error(error.stderr || `exit code ${error.code}`);
    },
  );
  const children = stdout
    .trim()
    .split('\n')[1]!
    .matchAll(/(\d+)m([\d.]+)s/g);
  return 1e6 * children.reduce((sum, [, min, s]) => sum + 60 * Number(min) + Number(s), 0);
}

/**
 * Starts a program that doesn't end by itself, and kills it when it has done its work.
 * @param isDone is asked again and again, with the number of lines that the program has printed
 * @returns the CPU time of the program, in µs
 */
export async function costUntil(
  line: string,
  shell: Shell,
  isDone: (lines: number) => Promise<boolean>,
): Promise<number> {
  const child = spawn('bash', [...BASH_FLAGS, `exec ${line}`], {
    ...shell,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let [lines, errors] = [0, ''];
  child.stdout.setEncoding('latin1').on('data', (text: string) => {
    lines += text.split('\n').length - 1;
  });
  child.stderr.on('data', (chunk: Buffer) => {
    errors = `${chunk}`;
  });
  try {
    await once(child, 'spawn');
    const deadlineMs = performance.now() + PATIENCE_MS;
    while (!(await isDone(lines))) {
      if (child.exitCode !== null) throw new Error(errors || `exit code ${child.exitCode}`);
      if (performance.now() > deadlineMs) throw new Error(`not done after ${PATIENCE_MS} ms`);
      await sleep(POLL_MS);
    }
    return scheduledUs(child.pid!);
  } finally {
    await ended(child);
  }
}
