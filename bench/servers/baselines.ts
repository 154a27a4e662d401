import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { encodeCommand } from '../../src/kv/commands/command.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { ended } from './redis.ts';

const PROGRAM = fileURLToPath(new URL('./baseline-process.js', import.meta.url));
const FLOOR = fileURLToPath(new URL('./floor/floor-process.js', import.meta.url));

/** A process that does one step of a write and nothing else: see baseline-process.ts. */
export interface Baseline {
  readonly pid: number;
  readonly port: number;
}

/** The size of a SET with a key of 16 bytes in the log. */
export function recordBytesOf(valueBytes: number): number {
  return encodeCommand({
    kind: 'set',
    key: new Uint8Array(16),
    value: new Uint8Array(valueBytes),
    condition: 'none',
    comparand: new Uint8Array(0),
    get: false,
  }).length;
}

/**
 * Answers +OK to every command, with plain node:net or with the sockets of DKVS; or an empty message
 * to every call of etcd's protocol.
 */
export async function startAnswering(
  context: BenchContext,
  port: number,
  network: 'answer' | 'answer-net' | 'answer-etcd',
): Promise<Baseline> {
  const child = await start(context, [network, String(port)]);
  return { pid: child.pid!, port };
}

/** Answers +OK after writing the same bytes as DKVS to one file and syncing it. */
export async function startLogging(
  context: BenchContext,
  port: number,
  valueBytes: number,
): Promise<Baseline> {
  const file = join(context.directory, 'baseline-log');
  const child = await start(context, ['log', String(port), file, `${recordBytesOf(valueBytes)}`]);
  return { pid: child.pid!, port };
}

/**
 * Starts the floor, the least that a replicated, durable SET costs: see floor/floor-process.ts. The
 * leader listens on `port`, and the followers on the next two.
 * @returns the processes and their logs, the leader's first
 */
export async function startFloor(
  context: Pick<BenchContext, 'directory' | 'onEnd'>,
  port: number,
): Promise<{ readonly pids: readonly number[]; readonly logs: readonly string[] }> {
  const ports = [port, port + 1, port + 2].map(String);
  const logs = ports.map((each) => join(context.directory, `floor-${each}`));
  const followers = await Promise.all(
    [1, 2].map((i) => start(context, ['follower', logs[i]!, ports[i]!], FLOOR)),
  );
  const leader = await start(context, ['leader', logs[0]!, ...ports], FLOOR);
  return { pids: [leader, ...followers].map((child) => child.pid!), logs };
}

/** Resolves when the process is ready. */
function start(
  { onEnd }: Pick<BenchContext, 'onEnd'>,
  args: readonly string[],
  program: string = PROGRAM,
): Promise<ChildProcess> {
  const child = spawn(process.execPath, [program, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
  onEnd(() => ended(child));
  let output = '';
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code) => reject(new Error(`the baseline ${args[0]} exited with ${code}`)));
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk;
      if (output.startsWith('ready\n')) resolve(child);
    });
  });
}
