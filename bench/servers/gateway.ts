import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { CliError, ExitCode } from '../../src/nodejs/exit.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { type Checkout, here } from './checkout.ts';

/**
 * Starts `dkvs gateway`, and waits until it listens. It stops when the run ends.
 * @returns its process id
 * @throws CliError
 */
export async function startGateway(
  { onEnd }: BenchContext,
  port: number,
  nodes: readonly string[],
  moreFlags: readonly string[] = [],
  { dkvs }: Checkout = here,
  [node, ...nodeFlags]: readonly [string, ...string[]] = [process.execPath],
): Promise<number> {
  const flags = [`--listen=${port}`, `--connect=${nodes.join(',')}`, '--log-level=error'];
  const child = spawn(node, [...nodeFlags, dkvs, 'gateway', ...flags, ...moreFlags], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(child, 'close');
  onEnd(async () => {
    child.kill('SIGKILL');
    await closed;
  });
  const printed = once(child.stdout, 'data');
  const isReady = await Promise.race([printed.then(() => true), closed.then(() => false)]);
  if (!isReady) throw new CliError(ExitCode.Other, 'dkvs gateway has failed to start');
  return child.pid!;
}
