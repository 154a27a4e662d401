import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { assert } from '../../base/assert.ts';
import { listed } from '../../base/texts.ts';
import { formatAddress } from '../../client/address.ts';
import { CliError, ExitCode, usageError } from '../../nodejs/exit.ts';
import { dkvsProgram } from '../../nodejs/package-root.ts';
import type { LocalCondition } from '../../server/http/site.ts';
import { CONNECT, CUT_OFF } from '../../server/serve-contract.ts';
import type { MemberAddress } from '../../server/settings/member-addresses.ts';
import { guaranteed } from '../output/clean-up.ts';
import { eachLine } from '../output/each-line.ts';

export interface NodeExit {
  readonly code: number | null;
  readonly signal: string | null;
  readonly wanted: boolean;
  /** The last lines that the node wrote to standard error. */
  readonly lastLines: readonly string[];
}

type Program = readonly [string, ...string[]];

export interface SupervisorOptions {
  readonly members: readonly MemberAddress[];
  /** The parent of the data directories: a node uses `directory/NAME`. */
  readonly directory: string;
  /** Additional flags for `dkvs serve` of this member. */
  readonly flags?: (member: MemberAddress) => readonly string[];
  /** The program to run instead of this `dkvs`, with its first arguments; a function is asked at each
   *  start. */
  readonly program?: Program | ((name: string) => Program);
  readonly onPid?: (name: string, pid: number) => void;
  readonly onExit?: (name: string, exit: NodeExit) => void;
  /** Called for each line that a node writes to standard error. */
  readonly onLogLine?: (name: string, line: string) => void;
  readonly hintAfterFailedStart?: (name: string, lastLines: readonly string[]) => string;
  /** How long a node may take to start. */
  readonly startMs?: number;
}

/** Changes one start of a node. */
export interface SpecialStart {
  /** Turns the usual arguments of `dkvs` into those of this start. */
  readonly args: (usual: readonly string[]) => readonly string[];
  /** Additional environment variables. */
  readonly env: Readonly<Record<string, string>>;
}

interface NodeProcess {
  readonly child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly exited: Promise<NodeExit>;
  readonly ready: Promise<void>;
  readonly lastLines: string[];
  wanted: boolean;
  /** Continues the process; null unless it is frozen. */
  thaw: (() => void) | null;
  isCutOff: boolean;
}

/** A node that isn't ready after this long is taken to hang. A busy machine may need far longer than
 *  usual. */
const START_MS = 120_000;
const STOP_MS = 5000;
const LAST_LINES = 20;

/**
 * Starts, stops, kills and freezes the nodes of a cluster, one process each. Each node has its own
 * process group, so that Ctrl-C on the terminal doesn't reach it. A node stops by itself when the
 * pipe from this process closes.
 */
export class Supervisor {
  private readonly options: SupervisorOptions;
  private readonly nodes: Map<string, NodeProcess> = new Map();
  /** The signal that has ended each node's last process; null after an exit. */
  private readonly lastSignals: Map<string, string | null> = new Map();

  constructor(options: SupervisorOptions) {
    this.options = options;
  }

  get members(): readonly MemberAddress[] {
    return this.options.members;
  }

  get names(): readonly string[] {
    return this.members.map(({ name }) => name);
  }

  member(name: string): MemberAddress {
    const member = this.members.find((known) => known.name === name);
    assert(member !== undefined, () => `no member ${name}`);
    return member;
  }

  /** @throws CliError unless a node has this name, which a user has typed */
  checkName(name: string): void {
    if (this.names.includes(name)) return;
    const nodes = this.names.length === 1 ? 'the only node is' : 'the nodes are';
    throw usageError(`no node is named ${JSON.stringify(name)}`, `${nodes} ${listed(this.names)}`);
  }

  others(...names: readonly string[]): readonly string[] {
    return this.names.filter((name) => !names.includes(name));
  }

  dataDirectory(name: string): string {
    return join(this.options.directory, name);
  }

  /** Client addresses of all members, `host:port`. */
  get addresses(): readonly string[] {
    return this.members.map(formatAddress);
  }

  isRunning(name: string): boolean {
    return this.nodes.has(name);
  }

  /** Whether the node is down because of SIGKILL. */
  wasKilled(name: string): boolean {
    return !this.isRunning(name) && this.lastSignals.get(name) === 'SIGKILL';
  }

  /** The process id of a node, or null if it isn't running. */
  pid(name: string): number | null {
    return this.nodes.get(name)?.child.pid ?? null;
  }

  /**
   * Starts a node and waits until it is ready.
   * @throws CliError if it ends before that or takes too long. Then the node isn't running.
   */
  start(name: string): Promise<void> {
    return this.startWith(name, null);
  }

  /** As `start`, but can change the node's arguments and environment. */
  async startWith(name: string, special: SpecialStart | null): Promise<void> {
    // The node would refuse too, but only its message reaches the user, not its remedy.
    if (process.platform === 'win32')
      throw new CliError(ExitCode.Other, "a node can't run on Windows", 'run DKVS in WSL');
    const limitMs = this.options.startMs ?? START_MS;
    const node = this.spawn(name, special);
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<'late'>((resolve) => {
      timer = setTimeout(() => resolve('late'), limitMs);
    });
    const outcome = await Promise.race([node.ready, node.exited, late]);
    clearTimeout(timer);
    if (outcome === undefined) return;
    await this.kill(name);
    const reason = outcome === 'late' ? `it wasn't ready after ${limitMs} ms` : exitText(outcome);
    const hint = this.options.hintAfterFailedStart?.(name, node.lastLines);
    throw new CliError(ExitCode.Other, `${name} didn't start: ${reason}`, hint);
  }

  /**
   * Starts all nodes that aren't running, at the same time. Throws as soon as one has failed,
   * because in a first start the others would wait for it.
   * @param except nodes that stay down
   */
  async startAll(except: readonly string[] = []): Promise<void> {
    const names = this.others(...except).filter((name) => !this.isRunning(name));
    await Promise.all(names.map((name) => this.start(name)));
  }

  /** Sends SIGKILL, and resolves when the process has ended. */
  async kill(name: string): Promise<void> {
    await this.end(name, 'SIGKILL');
  }

  /** Sends SIGTERM, and SIGKILL if the node is still running after `graceMs`. */
  async stop(name: string, graceMs: number = STOP_MS): Promise<void> {
    const timer = setTimeout(() => this.signal(name, 'SIGKILL'), graceMs);
    // A frozen process handles SIGTERM only when it continues.
    this.signal(name, 'SIGCONT');
    await this.end(name, 'SIGTERM');
    clearTimeout(timer);
  }

  async stopAll(graceMs: number = STOP_MS): Promise<void> {
    await Promise.all([...this.nodes.keys()].map((name) => this.stop(name, graceMs)));
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.nodes.keys()].map((name) => this.kill(name)));
  }

  /**
   * Suspends the process (SIGSTOP). Its sockets stay open. It continues if this process ends, because it
   * would otherwise never notice its closed pipe.
   */
  freeze(name: string): void {
    const node = this.nodes.get(name);
    if (node === undefined) return;
    node.thaw ??= guaranteed(() => {
      node.thaw = null;
      node.child.kill('SIGCONT');
    });
    node.child.kill('SIGSTOP');
  }

  /** Continues the process (SIGCONT). */
  thaw(name: string): void {
    this.nodes.get(name)?.thaw?.();
    // Another program may have suspended it.
    this.signal(name, 'SIGCONT');
  }

  /** Drops all traffic between the node and the other members. Clients still reach it. */
  cutOff(name: string): void {
    this.setCutOff(name, true);
  }

  reconnect(name: string): void {
    this.setCutOff(name, false);
  }

  private setCutOff(name: string, isCutOff: boolean): void {
    const node = this.nodes.get(name);
    if (node === undefined) return;
    node.isCutOff = isCutOff;
    node.child.stdin.write(`${isCutOff ? CUT_OFF : CONNECT}\n`);
  }

  /** Whether `freeze` has suspended the node. It may be cut off as well. */
  isFrozen(name: string): boolean {
    return this.conditionOf(name) === 'frozen';
  }

  isCutOff(name: string): boolean {
    return this.nodes.get(name)?.isCutOff === true;
  }

  /** Whether the node was stopped, frozen or cut off; null if it runs normally. */
  conditionOf(name: string): LocalCondition | null {
    const node = this.nodes.get(name);
    if (node === undefined) return 'stopped';
    if (node.thaw !== null) return 'frozen';
    return node.isCutOff ? 'cut-off' : null;
  }

  /** Closes the pipe to a node, as if this process had ended. For tests. */
  abandon(name: string): void {
    this.nodes.get(name)?.child.stdin.end();
  }

  private async end(name: string, signal: NodeJS.Signals): Promise<void> {
    const node = this.nodes.get(name);
    if (node === undefined) return;
    node.wanted = true;
    this.signal(name, signal);
    await node.exited;
  }

  private signal(name: string, signal: NodeJS.Signals): void {
    this.nodes.get(name)?.child.kill(signal);
  }

  private spawn(name: string, special: SpecialStart | null): NodeProcess {
    const member = this.member(name);
    assert(!this.isRunning(name), () => `${name} is running`);
    mkdirSync(this.options.directory, { recursive: true });
    const { program: chosen = thisDkvs } = this.options;
    const [program, ...first] = typeof chosen === 'function' ? chosen(name) : chosen;
    const usual = this.serveArguments(member);
    const child = spawn(program, [...first, ...(special?.args(usual) ?? usual)], {
      env: { ...process.env, ...special?.env },
      detached: true,
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    // Writing to a node's standard input fails if it has exited. `onExit` reports that, so it is ignored
    // here.
    child.stdin.on('error', () => {});
    const lastLines: string[] = [];
    eachLine(child.stderr, (line) => {
      lastLines.push(line);
      if (lastLines.length > LAST_LINES) lastLines.shift();
      this.options.onLogLine?.(name, line);
    });
    const ready = new Promise<void>((resolve) => {
      eachLine(child.stdout, (line) => {
        if (line.startsWith(`ready ${name} `)) resolve();
      });
    });
    const node: NodeProcess = {
      child,
      ready,
      lastLines,
      wanted: false,
      thaw: null,
      isCutOff: false,
      exited: new Promise((resolve) => {
        const ended = (code: number | null, signal: string | null) => {
          if (!this.nodes.delete(name)) return;
          this.lastSignals.set(name, signal);
          node.thaw?.();
          const exit = { code, signal, wanted: node.wanted, lastLines };
          this.options.onExit?.(name, exit);
          resolve(exit);
        };
        // The 'close' event is used because it follows the node's last output, which says why it ended.
        child.on('close', ended);
        child.on('error', (error) => {
          lastLines.push(error.message);
          ended(null, null);
        });
      }),
    };
    this.nodes.set(name, node);
    if (child.pid !== undefined) this.options.onPid?.(name, child.pid);
    return node;
  }

  private serveArguments(member: MemberAddress): readonly string[] {
    const { members, flags } = this.options;
    const cluster = members.map((known) => {
      return `${known.name}=${formatAddress(known)}@${known.peerPort}`;
    });
    return [
      'serve',
      '--supervised',
      `--name=${member.name}`,
      `--cluster=${cluster.join(',')}`,
      `--data=${this.dataDirectory(member.name)}`,
      ...(flags?.(member) ?? []),
    ];
  }
}

const thisDkvs: Program = [process.execPath, dkvsProgram];

/** Describes how a process ended: its signal or exit code, and the reason that it printed. */
export function exitText({ code, signal, lastLines }: NodeExit): string {
  const how = signal !== null ? `killed by ${signal}` : `exit code ${code ?? 'unknown'}`;
  // `dkvs` prints its error as `dkvs: …`, and sometimes a hint after it. Without such a line, the
  // last line that isn't a log line is the best explanation.
  const failure =
    lastLines.findLast((line) => line.startsWith('dkvs: ')) ??
    lastLines.findLast((line) => line !== '' && !line.startsWith('{'));
  return failure === undefined ? how : `${how}: ${failure.replace(/^dkvs: /, '')}`;
}
