import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import type { BenchContext } from '../runner/benchmark.ts';
import { here } from './checkout.ts';
import type { BenchCluster } from './cluster.ts';

/** A node that joins a running cluster, and leaves it again. */
export class NewNode {
  private readonly context: BenchContext;
  private readonly cluster: BenchCluster;
  readonly name: string;
  readonly port: number;
  private child: ChildProcess | null = null;

  constructor(context: BenchContext, cluster: BenchCluster, number: number) {
    this.context = context;
    this.cluster = cluster;
    this.name = `new${number}`;
    this.port = context.port + 10 + number;
  }

  /** Resolves when it serves clients, before it has the data. */
  async start(flags: readonly string[] = []): Promise<void> {
    const child = spawn(process.execPath, [
      here.dkvs,
      'serve',
      `--name=${this.name}`,
      `--address=127.0.0.1:${this.port}`,
      `--join=${this.cluster.supervisor.addresses.join(',')}`,
      `--data=${join(this.context.directory, this.name)}`,
      ...flags,
    ]);
    this.child = child;
    this.context.onEnd(() => this.end());
    child.stderr.resume();
    await once(child.stdout, 'data');
  }

  async leave(): Promise<void> {
    await this.cluster.client.command(['MEMBER', 'REMOVE', this.name]);
    await this.end();
  }

  private async end(): Promise<void> {
    const { child } = this;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }
}
