import { type ChildProcess, fork } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { nodeFlags } from '../../nodejs/node-flags.ts';
import type { FromNode, NodeLogLine, NodeSettings, ReadyNode, Start, ToNode } from './messages.ts';

/** How much of the child's standard error is kept: enough for what Node.js prints when it crashes. */
const CRASH_TEXT_MAX = 8192;
/** The flags of Node.js that the node shares with the program: the size of the heap, TLS and DNS. */
const SHARED_FLAGS: readonly RegExp[] = [
  /^--max[-_]old[-_]space[-_]size(-percentage)?=/,
  /^--(use-\w+-ca|tls-m(in|ax)-v[\d.]+|(enable|force)-fips)$/,
  /^--(tls-cipher-list|openssl-config|dns-result-order)=/,
];
/** Variables that would load the program's code or tools into the node, or weaken it. */
const PROGRAM_VARIABLE =
  /^(NODE_(?!EXTRA_CA_CERTS$|USE_SYSTEM_CA$)|UV_THREADPOOL_SIZE$|WATCH_REPORT_DEPENDENCIES$)/;

const BUNDLED =
  "startNode can't find the file that runs the node, because dkvs was bundled into this program. Keep " +
  'the package "dkvs" external (for esbuild: --external:dkvs), and install it beside the bundle';

const IS_STARTING = 'The node is starting.';
const HAS_ENDED = 'The node has ended.';

/** How the process of a node has ended. */
export type Ending = Extract<FromNode, { readonly kind: 'stopped' | 'failed' }>;

/**
 * The child process that runs an embedded node (node-main.ts). A thread would not do: all threads share
 * one pool for disk syncs, DNS and password hashes, which the program can fill.
 */
export class NodeProcess {
  /** Resolves when the node is ready for clients. It stays pending if the node ends first. */
  readonly ready: Promise<ReadyNode>;
  /** Resolves when the process is gone. */
  readonly ended: Promise<Ending>;
  private readonly whenReady = Promise.withResolvers<ReadyNode>();
  private readonly whenEnded = Promise.withResolvers<Ending>();
  private readonly log: (line: NodeLogLine) => void;
  private child: ChildProcess;
  private isStopping = false;
  private stays = Promise.withResolvers<string>();
  /** The calls of `check` that await their answers, in order. */
  private readonly checks: ((reason: string | null) => void)[] = [];
  /** Whether the process is gone. */
  hasEnded = false;

  /** @throws Error if the child process can't be started */
  constructor(settings: NodeSettings, waitMs: number, log: (line: NodeLogLine) => void) {
    this.log = log;
    this.ready = this.whenReady.promise;
    this.ended = this.whenEnded.promise;
    this.child = this.spawn({ kind: 'start', settings, waitMs, isLost: false });
    void this.ended.then(() => {
      this.hasEnded = true;
      for (const answer of this.checks.splice(0)) answer(HAS_ENDED);
    });
  }

  private spawn(start: Start): ChildProcess {
    const { log, whenEnded: ended, whenReady: ready } = this;
    const { env } = process;
    // Standard input stays open and unused. Its end tells the node that the program is gone.
    const child = fork(mainScript(), [], {
      execArgv: nodeFlags().filter((flag) => SHARED_FLAGS.some((shared) => shared.test(flag))),
      env: Object.fromEntries(Object.entries(env).filter(([name]) => !PROGRAM_VARIABLE.test(name))),
      stdio: ['pipe', 'ignore', 'pipe', 'ipc'],
    });
    let ending: Ending | { readonly kind: 'lost' } | null = null;
    let printed = '';
    child.on('message', (message: FromNode) => {
      if (message.kind === 'log') log(message.line);
      else if (message.kind === 'ready') ready.resolve(message.node);
      else if (message.kind === 'stays') this.stays.resolve(message.reason);
      else if (message.kind === 'checked') this.checks.shift()?.(message.reason);
      else ending = message;
    });
    child.stderr?.on('data', (chunk: Buffer) => {
      printed = (printed + chunk.toString()).slice(-CRASH_TEXT_MAX);
    });
    child.on('error', ({ message }) => {
      ended.resolve({ kind: 'failed', reason: `can't start the process of the node: ${message}` });
    });
    child.on('close', (code, signal) => {
      const reason = `the process of the node has ended with ${signal ?? `code ${code}`}\n${printed}`;
      if (ending?.kind === 'lost') this.replaceLost(start);
      else ended.resolve(ending ?? { kind: 'failed', reason: reason.trim() });
    });
    if (child.connected) child.send(start, () => {});
    return child;
  }

  /** Starts the node again, to take its own place. A node that has failed can't go on in its process. */
  private replaceLost(start: Start): void {
    for (const answer of this.checks.splice(0)) answer(IS_STARTING);
    this.stays.resolve(IS_STARTING);
    try {
      if (this.isStopping) this.whenEnded.resolve({ kind: 'stopped', hasLeft: false });
      else this.child = this.spawn({ ...start, isLost: true });
    } catch (error) {
      this.whenEnded.resolve({ kind: 'failed', reason: (error as Error).message });
    }
  }

  /** Asks why the cluster can't count on the node's vote. @returns null if it can */
  check(): Promise<string | null> {
    if (this.hasEnded) return Promise.resolve(HAS_ENDED);
    this.send({ kind: 'check' });
    return new Promise((resolve) => this.checks.push(resolve));
  }

  stop(): Promise<Ending> {
    this.isStopping = true;
    this.send({ kind: 'stop' });
    return this.ended;
  }

  /**
   * Asks the node to leave its cluster. Calls must not overlap.
   * @returns why the node has not left; null if it has left and ended
   */
  async leave(timeoutMs: number): Promise<string | null> {
    this.stays = Promise.withResolvers<string>();
    this.send({ kind: 'leave', timeoutMs });
    const outcome = await Promise.race([this.stays.promise, this.ended]);
    if (typeof outcome === 'string') return outcome;
    if (outcome.kind === 'failed') return outcome.reason;
    return outcome.hasLeft ? null : 'the node was stopped before it had left the cluster';
  }

  /** Sends a message to the node. If its process has ended, the message is dropped, and `ended` says
   *  why. */
  private send(message: ToNode): void {
    if (this.child.connected) this.child.send(message, () => {});
  }
}

/** The path of the child's main script. It avoids `new URL(name, import.meta.url)`, because bundlers
 *  would then copy that file without those that it imports. */
function mainScript(): string {
  // A bundle in CommonJS has no URL.
  const url: string | undefined = import.meta.url;
  const script = url?.startsWith('file:') && join(dirname(fileURLToPath(url)), 'node-main.js');
  if (script && existsSync(script)) return script;
  throw new Error(BUNDLED);
}
