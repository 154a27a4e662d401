import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CliError, ExitCode } from '../../src/nodejs/exit.ts';
import type { PemFiles } from '../../src/nodejs/tls/pem-files.ts';
import type { Target } from '../load/load.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { EtcdClient, type EtcdStatus } from './etcd-client.ts';
import { ended } from './redis.ts';

/** Distance of a member's port for its peers from its client port. */
const PEER_PORTS = 10_000;
const MEMBERS = 3;
const POLL_MS = 20;
const PATIENCE_MS = 60_000;

type EtcdContext = Pick<BenchContext, 'directory' | 'port' | 'onEnd'>;

interface EtcdOptions {
  /** Members listen this far above the ports that they announce to each other. */
  readonly listenOffset?: number;
  readonly flags?: readonly string[];
  /** The files for TLS with clients and between the members; without them, etcd uses no TLS. */
  readonly tls?: PemFiles | null;
}

interface Member {
  readonly name: string;
  readonly port: number;
  readonly client: EtcdClient;
  process: ChildProcess;
}

export interface EtcdLeader extends EtcdStatus {
  readonly port: number;
  readonly pid: number;
}

/** Three etcd servers on this machine, with the default settings, which sync every write. */
export class EtcdCluster implements Target {
  private readonly members: readonly Member[];
  private readonly start: (name: string, port: number) => ChildProcess;
  private nextMember = 0;

  private constructor(
    { directory, port, onEnd }: EtcdContext,
    { listenOffset = 0, flags = [], tls = null }: EtcdOptions,
  ) {
    const url = (at: number) => `${tls === null ? 'http' : 'https'}://127.0.0.1:${at}`;
    const places = Array.from({ length: MEMBERS }, (_, i) => ({
      name: `e${i + 1}`,
      port: port + i + listenOffset,
    }));
    const announced = (at: number) => url(at - listenOffset + PEER_PORTS);
    const peers = places.map((one) => `${one.name}=${announced(one.port)}`).join(',');
    this.start = (name, at) => {
      const client = url(at);
      const peer = url(at + PEER_PORTS);
      const args = [
        ...['--name', name, '--data-dir', join(directory, name)],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', announced(at)],
        ...['--initial-cluster', peers],
        ...(tls === null ? [] : tlsFlags(tls)),
        ...flags,
      ];
      return spawn('etcd', args, { stdio: 'ignore' });
    };
    this.members = places.map((one) => ({
      ...one,
      client: new EtcdClient(one.port, tls === null ? null : readFileSync(tls.ca!, 'latin1')),
      process: this.start(one.name, one.port),
    }));
    onEnd(async () => {
      for (const { client } of this.members) client.close();
      await Promise.all(this.members.map((member) => ended(member.process)));
    });
  }

  /** Starts the members. They stop when the run ends. */
  static async start(context: EtcdContext, options: EtcdOptions = {}): Promise<EtcdCluster> {
    const cluster = new EtcdCluster(context, options);
    await cluster.steady();
    return cluster;
  }

  get pids(): readonly number[] {
    return this.members.map((member) => member.process.pid!);
  }

  /** Waits until all members have the same leader and everything that was written. */
  async steady(): Promise<EtcdLeader> {
    const deadlineMs = performance.now() + PATIENCE_MS;
    while (performance.now() < deadlineMs) {
      const leader = await this.agreedLeader().catch(() => null);
      if (leader !== null) return leader;
      const failed = this.members.find((member) => member.process.exitCode);
      if (failed !== undefined)
        throw new CliError(
          ExitCode.Other,
          `etcd ${failed.name} exited with ${failed.process.exitCode}`,
        );
      await sleep(POLL_MS);
    }
    throw new CliError(ExitCode.Other, `etcd has no steady leader after ${PATIENCE_MS} ms`);
  }

  readonly run: Target['run'] = async (task) => await task((await this.steady()).port);

  /** Writes to any member that answers, as clients of etcd do. */
  async put(key: string, value: string): Promise<void> {
    const member = this.members[this.nextMember++ % MEMBERS]!;
    await member.client.put(key, value);
  }

  async keyCount(): Promise<number> {
    return await this.members[0]!.client.keyCount();
  }

  async get(key: string): Promise<string | null> {
    return await this.members[0]!.client.get(key);
  }

  /** Kills a member. */
  async kill(pid: number): Promise<void> {
    await ended(this.members.find((member) => member.process.pid === pid)!.process);
  }

  /** Starts the killed members with their data. */
  async restart(): Promise<void> {
    for (const member of this.members) {
      if (member.process.exitCode === null && member.process.signalCode === null) continue;
      member.process = this.start(member.name, member.port);
    }
    await this.steady();
  }

  private async agreedLeader(): Promise<EtcdLeader | null> {
    const statuses = await Promise.all(this.members.map(({ client }) => client.status()));
    // A member answers a linearizable read after it has applied everything before.
    await Promise.all(this.members.map(({ client }) => client.get('any')));
    const at = statuses.findIndex(({ isLeader }) => isLeader);
    if (at < 0 || statuses.some(({ leader }) => leader !== statuses[at]!.leader)) return null;
    const { port, process } = this.members[at]!;
    return { ...statuses[at]!, port, pid: process.pid! };
  }
}

/** As in DKVS, the members prove themselves to each other, and clients need no certificate. */
const tlsFlags = ({ ca, cert, key }: PemFiles): readonly string[] => [
  ...[`--cert-file=${cert}`, `--key-file=${key}`],
  ...[`--peer-cert-file=${cert}`, `--peer-key-file=${key}`, `--peer-trusted-ca-file=${ca}`],
];
