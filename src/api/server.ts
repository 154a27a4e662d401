/// <reference lib="esnext.disposable" preserve="true" />
// The line above stays in the declarations: without @types/node, programs need it for `await using`.

import { readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { performance } from 'node:perf_hooks';
import { checkNoSurplus, limitArguments } from '../client/checks/argument-counts.ts';
import { pairsOf, textOf } from '../client/checks/arguments.ts';
import {
  anyValue,
  checkedOptions,
  duration,
  durationOrZero,
  listener,
  type OptionRules,
  orNull,
} from '../client/checks/option-check.ts';
import type { Database } from '../client/database/database.ts';
import { type Duration, msOf, msOrZeroOf } from '../client/duration.ts';
import { UsageError, type WriteOutcome } from '../client/errors.ts';
import { realTimers } from '../nodejs/time/real-timers.ts';
import { DATABASE_OPTIONS } from './connect-options.ts';
import type { NodeLogLine, NodeSettings, ReadyNode } from './embedded/messages.ts';
import { NodeProcess } from './embedded/node-process.ts';
import { type ClientTls, connect, type DatabaseOptions } from './index.ts';

export type { NodeLogLine } from './embedded/messages.ts';

/** Lets `options.cluster?.['n1']` compile. A type that accepts text can't do that for all names. @inline */
type WithoutNames = { readonly [Name in `n${1 | 2 | 3 | 4 | 5 | 6 | 7}`]?: never };

/** The options of `startNode`. */
export interface NodeOptions {
  /** The data directory, which is created if it is missing. */
  readonly data: string;
  /** Each member's address by its name, such as `{ n1: '10.0.0.1:7001', … }`, or as on the command line:
   *  `'n1=10.0.0.1:7001,…'`. Edit it as the cluster grows: a node without data joins the others. Default:
   *  only this node, at 127.0.0.1:7001. */
  readonly cluster?:
    | Readonly<Record<string, string>>
    | (string & WithoutNames)
    | (readonly string[] & WithoutNames);
  /** Which member this node is. Default: the one whose address belongs to this machine. */
  readonly name?: string;
  /** Instead of `cluster`: some members of a running cluster, which this node joins. */
  readonly join?: readonly string[];
  /** With `join`: where the others reach this node. */
  readonly address?: string;
  /** The name of a lost member whose place this node takes, which may be its own. It applies only if the
   *  data directory is empty. */
  readonly replace?: string;
  /** How long to wait while another process uses the data directory, as a predecessor does during
   *  `pm2 reload`. Default: 30 s. */
  readonly wait?: Duration | 0;
  /** Any other setting of `dkvs serve`, such as `{ 'peer-secret-file': 'secret' }`. */
  readonly settings?: Readonly<Record<string, string | number | boolean | undefined>>;
  /** Gets each line of the node's log. Default: warnings and errors go to standard error. */
  readonly log?: (line: NodeLogLine) => void;
}

/** The node has refused to start, or has ended by itself. The message says why, and what to do. */
export class NodeError extends Error {
  override readonly name = 'NodeError';
  readonly code = 'NODE';
  /** `unknown` if `leave` has failed, because the cluster may still apply the removal. */
  readonly outcome: WriteOutcome = 'not-applied';
}

/** The node checks names and addresses. */
const OPTIONS: OptionRules<NodeOptions> = {
  data: anyValue,
  cluster: anyValue,
  name: orNull(textOf),
  join: anyValue,
  address: textOf,
  replace: textOf,
  wait: durationOrZero,
  settings: anyValue,
  log: listener,
};
const WAIT_OPTIONS: OptionRules<{ readonly timeout?: Duration }> = { timeout: duration };

const ALONE = { n1: '127.0.0.1:7001' };
const WAIT = '30s';
const LEAVE_TIMEOUT = '30s';
const READY_CHECK_MS = 50;
const LOG_LEVELS_SHOWN: readonly string[] = ['warn', 'error'];

/**
 * Starts a node for this program, in a child process that ends with it:
 *
 *     const node = await startNode({ data: './data' });
 *     const db = node.connect();
 *     …
 *     await node.stop();
 *
 * It is a node like that of `dkvs serve`, with the same data directory and guarantees.
 * @throws NodeError if it can't start, UsageError
 */
export function startNode(options: NodeOptions): Promise<EmbeddedNode>;
export async function startNode(given: NodeOptions, ...surplus: []): Promise<EmbeddedNode> {
  checkNoSurplus('startNode', 1, surplus);
  const options = checkedOptions('startNode', given, OPTIONS);
  const cluster = membersIn(options.cluster ?? ALONE);
  const name = options.name ?? (options.join === undefined ? nameIn(cluster) : hostname());
  const waitMs = msOrZeroOf(options.wait ?? WAIT, 'wait');
  const log = options.log ?? show;
  const child = processWith(settingsIn(options, name, cluster), waitMs, log);
  const outcome = await Promise.race([child.ready, child.ended]);
  if ('kind' in outcome)
    throw new NodeError(outcome.kind === 'failed' ? outcome.reason : 'the node has stopped');
  const node = new EmbeddedNode(child, name, outcome);
  // A process that was killed can't log its own end.
  void node.failed.then(({ message }) => {
    const line = {
      time: new Date().toISOString(),
      level: 'error',
      node: name,
      event: 'node-failed',
      message,
    } as const;
    log(line);
  });
  return node;
}

/** A node that runs inside this program. */
export class EmbeddedNode {
  readonly name: string;
  /** The address at which clients reach the node, as `host:port`. */
  readonly address: string;
  /** Resolves with the reason if the node ends by itself, for example because its disk has failed. It
   *  isn't restarted, so end your process then. The reason is also logged, as `node-failed`. */
  readonly failed: Promise<NodeError>;
  private readonly child: NodeProcess;
  private readonly access: ReadyNode;
  private leaving: Promise<string | null> | null = null;
  private isStopping = false;

  /** @internal */
  constructor(child: NodeProcess, name: string, ready: ReadyNode) {
    this.child = child;
    this.access = ready;
    this.name = name;
    this.address = ready.address;
    this.failed = new Promise((resolve) => {
      void child.ended.then((ending) => {
        if (ending.kind === 'failed' && !this.isStopping) resolve(new NodeError(ending.reason));
      });
    });
  }

  /**
   * Returns a client of the whole cluster, which keeps working if this node stops. It uses the
   * node's TLS settings unless the options have their own.
   */
  connect(options: DatabaseOptions = {}): Database {
    const { nodes, tls } = this.access;
    const checked = checkedOptions('connect', options, DATABASE_OPTIONS);
    if (checked.tls === false && tls?.mode === 'required')
      throw new UsageError('tls is false, but the node requires TLS: leave that option out');
    return connect(nodes, { ...checked, tls: checked.tls ?? clientTls(tls) });
  }

  /** Why the cluster can't count on this node now, as a sentence; null if it has its data, a vote and a
   *  leader. */
  async whyNotReady(): Promise<string | null> {
    return await this.child.check();
  }

  /**
   * Resolves once this node has its data, a vote and a leader. Only then may the next instance restart.
   * @param timeout Default: no limit.
   * @throws NodeError with the reason if the time is over, or the node has ended
   */
  async ready(options: { readonly timeout?: Duration } = {}): Promise<void> {
    const { timeout } = checkedOptions('ready', options, WAIT_OPTIONS);
    const waitMs = timeout === undefined ? Number.POSITIVE_INFINITY : msOf(timeout, 'timeout');
    const untilMs = performance.now() + waitMs;
    for (;;) {
      const reason = await this.whyNotReady();
      if (reason === null) return;
      if (this.child.hasEnded || performance.now() >= untilMs) throw new NodeError(reason);
      await new Promise((resolve) => realTimers().setTimeout(resolve, READY_CHECK_MS));
    }
  }

  /** Hands the leadership over, answers what is pending, and ends the node. It stays a member. */
  async stop(): Promise<void> {
    this.isStopping = true;
    await this.child.stop();
  }

  /**
   * Removes this node from the cluster, and then stops it. If it is started again, it joins
   * as a new member.
   * @param timeout how long to try, for example while there is no leader. Default: 30 s.
   * @throws NodeError if it is still a member, such as the last one. Then it keeps running.
   */
  async leave(options: { readonly timeout?: Duration } = {}): Promise<void> {
    const { timeout = LEAVE_TIMEOUT } = checkedOptions('leave', options, WAIT_OPTIONS);
    this.leaving ??= this.child.leave(msOf(timeout, 'timeout')).finally(() => {
      this.leaving = null;
    });
    const reason = await this.leaving;
    if (reason !== null) throw Object.assign(new NodeError(reason), { outcome: 'unknown' });
  }

  /** Calls `stop`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}

limitArguments('node', EmbeddedNode.prototype, {
  connect: 1,
  whyNotReady: 0,
  ready: 1,
  stop: 0,
  leave: 1,
});

/** Starts the node's child process. @throws NodeError */
function processWith(
  settings: NodeSettings,
  waitMs: number,
  log: (line: NodeLogLine) => void,
): NodeProcess {
  try {
    return new NodeProcess(settings, waitMs, log);
  } catch (error) {
    throw new NodeError((error as Error).message, { cause: error });
  }
}

/** A member's name and address. */
type Listed = readonly [name: string, address: string];

/** Reads the option `cluster` in any of its forms. The node checks names and addresses. @throws UsageError */
function membersIn(cluster: NonNullable<NodeOptions['cluster']>): readonly Listed[] {
  if (typeof cluster !== 'string' && !Array.isArray(cluster)) return Object.entries(cluster);
  return (String(cluster).match(/[^\s,]+/g) ?? []).map((member) => {
    const equals = member.indexOf('=');
    if (equals >= 0) return [member.slice(0, equals), member.slice(equals + 1)];
    throw new UsageError(`a member of cluster needs a name, as in "n1=${member}"`);
  });
}

/** Converts the options of `startNode` into the settings of `dkvs serve`. @throws UsageError */
function settingsIn(
  { address, cluster: listed, data, join, replace, settings = {} }: NodeOptions,
  name: string,
  cluster: readonly Listed[],
): NodeSettings {
  if (typeof data !== 'string' || data === '') throw new UsageError('data must name a directory');
  if (join === undefined && address !== undefined)
    throw new UsageError("address works only with join: put this node's address in cluster");
  if (join !== undefined && listed !== undefined && cluster.length > 1)
    throw new UsageError('join takes the place of cluster: remove one of the two');
  const members = cluster.map(([member, at]) => `${member}=${at}`);
  const place = join === undefined ? { cluster: members } : { join, address };
  const others = pairsOf(settings, 'settings').filter(([, value]) => value !== undefined);
  for (const [setting, value] of others) {
    if (['address', 'cluster', 'data', 'join', 'name', 'replace'].includes(setting))
      throw new UsageError(`${setting} is an option of startNode: move it out of settings`);
    if (!Array.isArray(value) && !['string', 'number', 'boolean'].includes(typeof value))
      throw new UsageError(`the setting ${setting} must be text, a number or a boolean`);
  }
  const own = Object.entries({ name, data, replace, ...place });
  const given = [...own.filter(([, value]) => value !== undefined), ...others];
  return Object.fromEntries(given.map(([setting, value]) => [setting, String(value)]));
}

/**
 * The TLS options for a client of the node. The files are read anew each time, because certificates are
 * renewed.
 * @throws UsageError
 */
function clientTls(tls: ReadyNode['tls']): ClientTls | false {
  if (tls === null) return false;
  try {
    const pems = Object.entries(tls.files).map(([kind, file]) => [
      kind,
      readFileSync(file, 'latin1'),
    ]);
    return { mode: tls.mode, ...Object.fromEntries(pems) };
  } catch (error) {
    throw new UsageError(`can't use TLS: ${(error as Error).message}`);
  }
}

/** Finds the name of the only member whose address belongs to this machine. @throws UsageError */
function nameIn(cluster: readonly Listed[]): string {
  const own = new Set([hostname(), 'localhost']);
  for (const addresses of Object.values(networkInterfaces())) {
    for (const { address } of addresses ?? []) own.add(address);
  }
  const hostOf = (address: string) => address.replace(/:\d+(@\d+)?$/, '').replace(/^\[|\]$/g, '');
  const here = cluster.filter(([, address]) => own.has(hostOf(address)));
  if (here.length === 1) return here[0]![0];
  const why = here.length === 0 ? 'no member is' : 'several members are';
  throw new UsageError(`set the name of this node, because ${why} at an address of this machine`);
}

function show({ event, level, message }: NodeLogLine): void {
  if (LOG_LEVELS_SHOWN.includes(level)) process.stderr.write(`dkvs: ${event}: ${message}\n`);
}
