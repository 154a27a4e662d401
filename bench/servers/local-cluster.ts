import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { type Client, connect } from '../../src/api/client.ts';
import { askStatus } from '../../src/client/members/member-reports.ts';
import { CliError, ExitCode } from '../../src/nodejs/exit.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import type { Checkout } from './checkout.ts';

const NODES = 3;
const STATUS_MS = 2000;
const POLL_MS = 100;
const PATIENCE_MS = 60_000;

export const addressAt = (port: number): string => `127.0.0.1:${port}`;

/** `dkvs cluster` as a user starts it: three nodes, and the gateway in a process of its own. */
export class LocalCluster {
  /** The port of the gateway. */
  readonly gatewayPort: number;
  /** The process of the command, which runs the gateway. */
  readonly pid: number;
  readonly stop: () => Promise<void>;
  private readonly ports: readonly number[];
  private readonly client: Client;
  private printed = '';
  private hasEnded = false;

  /** Starts the command. It stops when the run ends. */
  constructor({ directory, onEnd, port }: BenchContext, { dkvs }: Checkout) {
    this.ports = Array.from({ length: NODES }, (_, i) => port + i);
    this.gatewayPort = port + NODES;
    this.client = connect(this.ports.map(addressAt), { tls: false });
    const flags = [`--port=${port}`, `--gateway-port=${this.gatewayPort}`, `--data=${directory}`];
    const child = spawn(process.execPath, [dkvs, 'cluster', ...flags], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    for (const output of [child.stdout, child.stderr]) {
      output.on('data', (chunk: Buffer) => {
        this.printed += chunk;
      });
    }
    const closed = once(child, 'close').then(() => {
      this.hasEnded = true;
    });
    this.pid = child.pid!;
    this.stop = () => {
      this.client.close();
      child.kill('SIGTERM');
      return closed;
    };
    onEnd(this.stop);
  }

  async killLeader(): Promise<void> {
    const { port } = await this.leader();
    const redis = new Redis(port, '127.0.0.1');
    const info = await redis.info('server').finally(() => redis.disconnect());
    this.printed = 'redis://';
    process.kill(Number(/^process_id:([1-9]\d*)/m.exec(info)![1]), 'SIGKILL');
  }

  /** Restarts the killed node, and waits until it follows the leader. */
  async restartNodes(): Promise<void> {
    while (!this.hasEnded && !this.printed.includes('To restart it')) await sleep(POLL_MS);
    process.kill(this.pid, 'SIGUSR2');
    await this.leader();
  }

  /** Waits until all nodes are in the term of a leader. @throws CliError */
  async leader(): Promise<{ readonly port: number; readonly term: number }> {
    const deadlineMs = performance.now() + PATIENCE_MS;
    while (!this.hasEnded && performance.now() < deadlineMs) {
      await sleep(POLL_MS);
      // The command moves the leadership to the first node before it prints its URL.
      if (!this.printed.includes('redis://')) continue;
      const reports = await Promise.all(
        this.ports.map((port) => askStatus(this.client, addressAt(port), STATUS_MS)),
      );
      const at = reports.findIndex((report) => report?.status?.role === 'leader');
      const term = reports[at]?.status?.term;
      if (term != null && reports.every((report) => report?.status?.term === term))
        return { port: this.ports[at]!, term };
    }
    const reason = this.hasEnded
      ? this.printed.trim()
      : `there is no leader after ${PATIENCE_MS} ms`;
    throw new CliError(ExitCode.Other, `dkvs cluster has failed: ${reason}`);
  }
}
