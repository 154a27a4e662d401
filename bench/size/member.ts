import { type ChildProcess, spawn } from 'node:child_process';
import { connect } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchContext } from '../runner/benchmark.ts';
import { here } from '../servers/checkout.ts';
import { ended } from '../servers/redis.ts';

const PATIENCE_MS = 300_000;

/** Sends inline commands on a new connection. @returns all replies; empty if the port is closed */
export function ask(port: number, ...commands: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    let replies = '';
    const socket = connect(port, '127.0.0.1').setEncoding('latin1');
    socket.write([...commands, 'QUIT', ''].join('\r\n'));
    socket.on('data', (text: string) => {
      replies += text;
      // A loading node refuses QUIT, too.
      if (replies.startsWith('-')) socket.destroy();
    });
    socket.on('error', () => {}).on('close', () => resolve(replies));
  });
}

/** Repeats commands until their replies match. */
export async function askUntil(
  port: number,
  wanted: RegExp,
  ...commands: readonly string[]
): Promise<void> {
  for (const endMs = performance.now() + PATIENCE_MS; ; await sleep(20)) {
    const replies = await ask(port, ...commands);
    if (wanted.test(replies)) return;
    if (performance.now() > endMs)
      throw new Error(`port ${port} answers ${commands} with: ${replies}`);
  }
}

/** A node of a cluster that grows: the first one begins alone, and the others join it. */
export class Member {
  readonly name: string;
  readonly port: number;
  readonly address: string;
  private readonly flags: readonly string[];
  private child: ChildProcess | null = null;

  constructor({ directory, onEnd, port }: BenchContext, number: number) {
    this.name = `n${number}`;
    this.port = port + number;
    this.address = `127.0.0.1:${this.port}`;
    const first = `127.0.0.1:${port + 1}`;
    const place =
      number === 1 ? [`--cluster=n1=${first}`] : [`--address=${this.address}`, `--join=${first}`];
    this.flags = [`--name=${this.name}`, `--data=${join(directory, this.name)}`, ...place];
    onEnd(() => this.kill());
  }

  get pid(): number {
    return this.child!.pid!;
  }

  start(tunables = ''): void {
    const env = { ...process.env, GLIBC_TUNABLES: tunables };
    this.child = spawn(process.execPath, [here.dkvs, 'serve', ...this.flags], {
      env,
      stdio: 'ignore',
    });
  }

  /** Waits until the node has this key in its own data. */
  async serves(key: string): Promise<void> {
    await askUntil(this.port, /^:1\r/m, 'READS stale', `EXISTS ${key}`);
  }

  /** KEYS with a prefix waits for the order of the keys. */
  async sorted(): Promise<void> {
    await askUntil(this.port, /^\*0\r/m, 'READS stale', 'KEYS none:*');
  }

  async kill(): Promise<void> {
    if (this.child !== null) await ended(this.child);
  }
}
