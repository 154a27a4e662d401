import { type ChildProcess, spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '../../api/client.ts';
import { formatAddress } from '../../client/address.ts';
import { askAll, askStatus, leaderAmong } from '../../client/members/member-reports.ts';
import { CliError, ExitCode } from '../../nodejs/exit.ts';
import { dkvsProgram } from '../../nodejs/package-root.ts';
import { withoutSettings } from '../../nodejs/settings/environment.ts';
import { NO_TLS } from '../../nodejs/tls/local-certificates.ts';
import { NO_ADMINISTRATOR } from '../../server/settings/admin-password.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import { NO_OLD_SECRET } from '../../server/settings/peer-secret.ts';
import { NO_HTTP } from '../local/local-page.ts';
import { exitText, Supervisor } from '../local/supervisor.ts';
import { readLog } from './logs.ts';
import { textAt, valuesOf } from './writers.ts';

const PATIENCE_MS = 15_000;
const LOOK_MS = 5;
const ASK_MS = 300;

export interface DemoNodeStatus {
  readonly role: string;
  readonly term: number;
  readonly commitIndex: number;
  readonly lastApplied: number;
  readonly lastIndex: number;
  readonly revision: number;
  readonly keys: number;
}

export interface CliRun {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The cluster of the demo: starts, stops and kills its nodes, and reads their state. */
export class DemoCluster extends Supervisor {
  /** Resolves with the reason if a node ends by itself. */
  readonly broken: Promise<CliError>;
  private readonly directory: string;
  private readonly client: Client;
  private readonly runs: Set<ChildProcess> = new Set();
  /** The log lines of each node since its last start, as JSON. */
  private readonly logs: Map<string, string[]>;
  private isClosed = false;

  constructor(members: readonly MemberAddress[], directory: string) {
    const broken = Promise.withResolvers<CliError>();
    const logs = new Map<string, string[]>();
    super({
      members,
      directory,
      flags: () => [
        NO_OLD_SECRET,
        ...NO_ADMINISTRATOR,
        ...NO_TLS.flags,
        ...NO_HTTP,
        '--sentinel-port=off',
      ],
      onExit: (name, exit) => {
        if (exit.wanted) return;
        broken.resolve(new CliError(ExitCode.Other, `${name}: ${exitText(exit)}`));
      },
      onLogLine: (name, line) => logs.get(name)?.push(line),
    });
    this.broken = broken.promise;
    this.directory = directory;
    this.logs = logs;
    this.client = connect(this.addresses);
  }

  override async start(...names: readonly string[]): Promise<void> {
    // No node may start once `close` has stopped them all.
    if (this.isClosed) return;
    for (const name of names) this.logs.set(name, []);
    await Promise.all(names.map((name) => super.start(name)));
  }

  /** The message of the first log line with this event name since the node's start; null if there is
   *  none. */
  logMessage(name: string, event: string): string | null {
    for (const line of this.logs.get(name) ?? []) {
      if (!line.startsWith('{')) continue;
      const fields = JSON.parse(line) as { event?: string; message?: string };
      if (fields.event === event) return fields.message ?? null;
    }
    return null;
  }

  async status(name: string): Promise<DemoNodeStatus> {
    return await this.until(`a reply from ${name}`, () => this.ask(name));
  }

  /** Waits for a leader of a later term than `afterTerm`. */
  async leader(afterTerm = 0): Promise<{ readonly name: string; readonly term: number }> {
    return await this.until('a leader', async () => {
      const running = this.members.filter(({ name }) => this.isRunning(name));
      const reports = await askAll(this.client, running.map(formatAddress), ASK_MS);
      const { name = null, term = null } = leaderAmong(reports) ?? {};
      return name === null || term === null || term <= afterTerm ? null : { name, term };
    });
  }

  /** Waits until `look` returns a result. @throws CliError after a time limit. */
  async until<T>(what: string, look: () => Promise<T | null>): Promise<T> {
    const deadline = performance.now() + PATIENCE_MS;
    for (;;) {
      const found = await look();
      if (found !== null) return found;
      if (performance.now() > deadline || this.isClosed) {
        throw new CliError(
          ExitCode.Other,
          `still waiting for ${what} after ${PATIENCE_MS / 1000} s`,
        );
      }
      await sleep(LOOK_MS);
    }
  }

  async untilStatus(
    name: string,
    what: string,
    isTrue: (status: DemoNodeStatus) => boolean,
  ): Promise<DemoNodeStatus> {
    return await this.until(`${name} ${what}`, async () => {
      const status = await this.ask(name);
      return status !== null && isTrue(status) ? status : null;
    });
  }

  async untilApplied(name: string, index: number): Promise<DemoNodeStatus> {
    const hasApplied = (status: DemoNodeStatus) => status.lastApplied >= index;
    return await this.untilStatus(name, `to apply entry ${index}`, hasApplied);
  }

  async untilCut(name: string, index: number): Promise<void> {
    await this.until(`${name} to truncate its log at entry ${index}`, async () => {
      try {
        return readLog(this.dataDirectory(name)).cuts.some((from) => from === index) || null;
      } catch {
        // The line is incomplete, because the node was still writing it.
        return null;
      }
    });
  }

  /** The level at which the leader reads for a client that asks for none. */
  async readLevel(leader: string): Promise<string> {
    const reply = await this.client.commandTo(formatAddress(this.member(leader)), ['READS']);
    const level = reply.kind === 'array' ? reply.items[0] : undefined;
    if (level?.kind !== 'bulk') throw new Error(`${leader} didn't name its read level`);
    return Buffer.from(level.bytes).toString();
  }

  get(key: string): Promise<string | null> {
    return textAt(this.client, key);
  }

  read(keys: readonly string[]): Promise<ReadonlyMap<string, string>> {
    return valuesOf(this.client, keys);
  }

  /**
   * Runs `dkvs` in its own process, with the settings for this cluster instead of the user's. The data
   * directories of the nodes are in its working directory.
   */
  async cli(...args: readonly string[]): Promise<CliRun> {
    if (this.isClosed) return { code: 1, stdout: '', stderr: '' };
    const env = {
      ...withoutSettings(process.env),
      DKVS_CONNECT: this.addresses.join(','),
      DKVS_TIMEOUT: `${PATIENCE_MS}ms`,
    };
    const child = spawn(process.execPath, [dkvsProgram, ...args], {
      env,
      cwd: this.directory,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.runs.add(child);
    let [stdout, stderr] = ['', ''];
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      stdout += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr += text;
    });
    const code = await new Promise<number>((resolve, reject) => {
      child.on('error', reject).on('close', (exitCode) => resolve(exitCode ?? 1));
    });
    this.runs.delete(child);
    return { code, stdout, stderr };
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.client.close();
    for (const child of this.runs) child.kill('SIGKILL');
    await this.killAll();
  }

  /** Asks a node for its status. Returns null if it doesn't answer. */
  private async ask(name: string): Promise<DemoNodeStatus | null> {
    const reply = await askStatus(this.client, formatAddress(this.member(name)), ASK_MS);
    // The cast is safe, because the demo's nodes run this build, which reports all status fields.
    return reply === null ? null : ({ ...reply.status, ...reply.details } as DemoNodeStatus);
  }
}
