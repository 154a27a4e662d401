import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type Client, type ClientTls, connect } from '../../src/api/client.ts';
import { localMembers } from '../../src/cli/local/local-ports.ts';
import { Supervisor, type SupervisorOptions } from '../../src/cli/local/supervisor.ts';
import { formatAddress } from '../../src/client/address.ts';
import { askStatus, type MemberStatus } from '../../src/client/members/member-reports.ts';
import { CliError, ExitCode } from '../../src/nodejs/exit.ts';
import { LoadRefused, type Target } from '../load/load.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { here } from './checkout.ts';

const STATUS_MS = 500;
const POLL_MS = 10;
/** How often a task is tried if elections interrupt it. */
const TRIES_MAX = 3;
/** How long `until` waits. */
const PATIENCE_MS = 60_000;

/** The name and password with which loads log in. */
export const USER = ['app', 'the password of app'] as const;

/** V8 optimizes a function at once instead of in another thread. So the warm-up ends after the same
 *  requests, however busy the machine is. The code that it produces is the same. */
export const STEADY_NODE = [process.execPath, '--no-concurrent-recompilation'] as const;

export interface ClusterOptions
  extends Pick<SupervisorOptions, 'flags' | 'program' | 'onLogLine' | 'startMs'> {
  /** 3 by default. */
  readonly nodes?: number;
  /** Of the cluster's own client. */
  readonly tls?: ClientTls | false;
}

/** A cluster of real processes on this machine. */
export class BenchCluster implements Target {
  readonly supervisor: Supervisor;
  readonly client: Client;

  private constructor(supervisor: Supervisor, tls: ClientTls | false) {
    this.supervisor = supervisor;
    this.client = connect(supervisor.addresses, { tls });
  }

  /** Starts the nodes. They stop when the run ends. */
  static async start(
    { directory, port, onEnd }: BenchContext,
    { nodes = 3, tls = false, ...options }: ClusterOptions = {},
  ): Promise<BenchCluster> {
    const members = localMembers(port, nodes);
    const supervisor = new Supervisor({ ...options, members, directory });
    const cluster = new BenchCluster(supervisor, tls);
    onEnd(async () => {
      cluster.client.close();
      await supervisor.killAll();
    });
    await supervisor.startAll();
    return cluster;
  }

  get names(): readonly string[] {
    return this.supervisor.members.map(({ name }) => name);
  }

  /** The processes, in the order of the nodes' names. */
  get pids(): readonly number[] {
    return this.names.map((name) => this.pidOf(name));
  }

  /** Requires that the node is running. */
  pidOf(name: string): number {
    return this.supervisor.pid(name)!;
  }

  addressOf(name: string): string {
    return formatAddress(this.supervisor.members.find((member) => member.name === name)!);
  }

  portOf(name: string): number {
    return this.supervisor.members.find((member) => member.name === name)!.port;
  }

  /** Null if the node doesn't answer. */
  async status(name: string): Promise<MemberStatus | null> {
    return (await askStatus(this.client, this.addressOf(name), STATUS_MS))?.status ?? null;
  }

  /**
   * Waits until all nodes agree on the term and the leader, and have applied everything committed.
   * @returns the leader
   */
  async steady(): Promise<MemberStatus & { readonly name: string }> {
    return await this.until('the cluster is steady', async () => {
      const statuses = await Promise.all(this.names.map((name) => this.status(name)));
      const leaders = statuses.filter((status) => status?.role === 'leader');
      const leader = leaders[0];
      if (leaders.length !== 1 || leader?.name == null) return null;
      if (statuses.some((status) => status?.term !== leader.term)) return null;
      await Promise.all(this.names.map((name) => this.caughtUpWith(name, leader.commitIndex!)));
      return { ...leader, name: leader.name };
    });
  }

  /**
   * Runs a task on the leader, and again on the next one if an election interrupts it. Compare
   * terms to detect elections.
   */
  readonly run: Target['run'] = async (task) => {
    for (let tries = 1; ; tries++) {
      const leader = await this.steady();
      try {
        return await task(this.portOf(leader.name));
      } catch (error) {
        if (!(error instanceof LoadRefused) || tries === TRIES_MAX) throw error;
        const { term } = await this.steady();
        if (term === leader.term) throw error;
      }
    }
  };

  /** Creates `USER`, who may do everything. */
  async addUser(): Promise<void> {
    const rules = ['on', `>${USER[1]}`, '~*', '+@all'];
    await this.client.command(['ACL', 'SETUSER', USER[0], ...rules], { deadlineMs: PATIENCE_MS });
  }

  /** Hands the leadership to this node, unless it leads. */
  async makeLeader(name: string): Promise<void> {
    await this.until(`${name} leads`, async () => {
      const leader = await this.steady();
      if (leader.name === name) return leader;
      // An election can make the transfer fail. The next attempt shows who leads.
      await this.client.command(['TRANSFER', name]).catch(() => {});
      return null;
    });
  }

  /** Waits until this node has applied up to `index`. */
  async caughtUpWith(name: string, index: number): Promise<void> {
    await this.until(`${name} has applied ${index}`, async () => {
      const status = await this.status(name);
      return (status?.lastApplied ?? -1) >= index ? status : null;
    });
  }

  /** Makes the leader take a snapshot, as a backup does, but doesn't read it. */
  async takeSnapshot(leader: string, deadlineMs: number = PATIENCE_MS): Promise<void> {
    // The node keeps the snapshot for this connection, until it closes.
    const line = this.client.lineTo(this.addressOf(leader));
    const begun = await line.ask(['BACKUP', 'BEGIN'], deadlineMs).finally(() => line.close());
    if (begun.kind === 'error') throw new Error(`${leader} took no snapshot: ${begun.text}`);
  }

  /** Writes a backup of a node, which makes it take a snapshot. */
  async backUp(name: string, file: string): Promise<void> {
    const from = ['--connect', this.addressOf(name), '--node', name];
    await promisify(execFile)(process.execPath, [here.dkvs, 'backup', file, ...from]);
  }

  /** Resident memory of a node in MiB; null on other systems than Linux. */
  residentMib(name: string): number | null {
    try {
      const text = readFileSync(`/proc/${this.supervisor.pid(name)}/status`, 'utf8');
      return Number(/VmRSS:\s+(\d+) kB/.exec(text)![1]) / 1024;
    } catch {
      return null;
    }
  }

  private async until<T>(what: string, look: () => Promise<T | null>): Promise<T> {
    const deadlineMs = performance.now() + PATIENCE_MS;
    while (performance.now() < deadlineMs) {
      const seen = await look();
      if (seen !== null) return seen;
      await sleep(POLL_MS);
    }
    const reason = `timeout after ${PATIENCE_MS} ms: waited until ${what}`;
    throw new CliError(ExitCode.Other, reason, 'the machine may be too busy');
  }
}
