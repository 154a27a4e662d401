import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import { loopStep, mapLong } from '../../base/long-loops.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { Permissions } from '../../kv/access/permissions.ts';
import { decodeCommand, findOperation, scopeOf } from '../../kv/commands/command.ts';
import { keyPlaces } from '../../kv/commands/command-info.ts';
import { ifreply } from '../../kv/commands/guards.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Clock } from '../../platform/clock.ts';
import { clusterErrorCode } from '../../protocol/cluster-error.ts';
import { type CommandSpec, resolveCommand } from '../../protocol/commands/command-table.ts';
import { isAboutCluster } from '../../protocol/error-kinds.ts';
import { Copy } from '../../protocol/gateway-reports.ts';
import type { ErrorRow, Program } from '../../protocol/top.ts';
import { isGatewayCommandLink } from '../gateway/gateway-link.ts';
import { type Deferred, isDeferred } from '../requests/deferred-reply.ts';
import type { InnerCommand, SentCommand } from '../timing/sent-commands.ts';
import { isOnceWait, nameOf, namesInTransaction, unwrapped } from './command-names.ts';
import { EntryParts, KEYS_PER_COMMAND_MAX, type Part } from './entry-parts.ts';
import { type Cost, keyId, NO_COST } from './key-loads.ts';
import type { MeasuredClient } from './measured-client.ts';

type Args = readonly Uint8Array[];

const NO_KEYS: ReadonlyMap<string, Cost> = new Map();
const NO_COMMANDS: readonly InnerCommand[] = [];
const WRAPPERS: ReadonlySet<string> = new Set(['once', 'indb', 'reads', 'as']);

/** What this node has spent on one command of a client. */
export interface Sample extends Cost {
  /** Null if the client's gateway has sent it for itself. */
  readonly name: string | null;
  readonly client: MeasuredClient;
  /** The part of each key, by `keyId`. */
  readonly keys: ReadonlyMap<string, Cost>;
  /** Whether an earlier sample was about the same command. */
  readonly isRepeat: boolean;
}

/** A request (requests/request.ts), as far as a measurement reads it. */
interface MeasuredRequest {
  readonly record: Uint8Array;
  readonly connection: { readonly sender?: { readonly client?: MeasuredClient } | undefined };
  readonly sent: SentCommand | null;
  sentAs(): CommandSpec | null;
}

export interface Measurement {
  add(sample: Sample): void;
  /** Called once for each command of a client, whatever becomes of it. */
  received?(client: MeasuredClient, name: string): void;
  /** The same for commands that a gateway has answered by itself. */
  reported?(program: Program, name: string, count: number): void;
  failed?(errors: ErrorRow): void;
  closed?(client: MeasuredClient): void;
  /** Ends the measurement, because the node stops. */
  stop(): void;
}

/** A measurement whose result stays at the node. */
export interface KeptMeasurement extends Measurement {
  readonly isRunning: boolean;
  replyFor(permissions: Permissions | null): Reply;
}

/**
 * Tells the running measurements of TOP (top.ts) and HOTKEYS (hotkeys.ts) about each command.
 *
 * A command and its error count at the node to which its client is connected. Its time and its keys count
 * at the node that computes the reply. So the sums of all members have each of them once. The slow log
 * times every entry anyway, and passes that time on. The state machine reports the commands within it, so
 * the keys that a script computes count too. While nothing is measured, none of this runs.
 */
export class Measurements {
  isActive = false;
  /** The latest measurement of HOTKEYS, which may have ended; null if there is none. */
  hotKeys: KeptMeasurement | null = null;
  private readonly running = new Set<Measurement>();
  private readonly parts: EntryParts;
  private readonly clock: Clock;
  private readonly machine: StateView;

  constructor(clock: Clock, machine: StateView) {
    this.clock = clock;
    this.machine = machine;
    this.parts = new EntryParts(clock);
  }

  get count(): number {
    return this.running.size;
  }

  begin(measurement: Measurement): void {
    this.running.add(measurement);
    this.isActive = true;
    this.machine.reportCommandsTo(this.parts);
  }

  end(measurement: Measurement): void {
    this.running.delete(measurement);
    if (this.running.size > 0) return;
    this.isActive = false;
    this.machine.reportCommandsTo(null);
    this.forgetKeys();
  }

  forgetKeys(): void {
    if (!this.parts.isEmpty) this.parts.take();
  }

  /** Called before a request is dispatched, if this is active or the client's `SentCommands` are busy.
   *  @param request empty if it isn't in the Redis protocol */
  arrived(client: MeasuredClient, request: Args): void {
    const { sent } = client.activity;
    const args = unwrapped(request, isGatewayCommandLink(client));
    const claimed = sent.takeCopy(args !== null);
    const copy = isOnceWait(request) && claimed < Copy.Ran ? Copy.Ran : claimed;
    if (!this.isActive && copy === Copy.First) {
      sent.arrived(null);
      return;
    }
    const name = args && nameOf(args);
    const inner = args === null ? NO_COMMANDS : innerOf(client, name!, args);
    sent.arrived({ name, inner, copy, hasRun: copy >= Copy.Ran });
    if (name === null || copy !== Copy.First || client.isInternal) return;
    for (const measurement of this.running) {
      measurement.received?.(client, name);
      if (name === 'transaction') for (const one of inner) measurement.received?.(client, one.name);
    }
    if (isGatewayCommandLink(client)) this.countAwaitedKeys(client, sent.current!, args!);
  }

  /** A gateway's blocking command may wait behind others without ever running. */
  private countAwaitedKeys(client: MeasuredClient, sent: SentCommand, args: Args): void {
    const spec = resolveCommand(args);
    if ('kind' in spec || spec.where === 'connection' || client.transaction.isQueueing) return;
    if (spec.waiting === null || spec.waiting.timeoutMs(args) === null) return;
    const places = keyPlaces(spec.keys, args).filter((at) => at < args.length);
    const ids = places
      .slice(0, KEYS_PER_COMMAND_MAX)
      .map((at) => keyId(client.settings.database, args[at]!));
    const keys = new Map(ids.map((id) => [id, NO_COST]));
    this.add({ ...NO_COST, name: sent.name, client, keys, isRepeat: false });
    sent.hasRun = true;
  }

  /** Called after the state machine has run a command. @param request null if no client waits for it */
  ran(request: MeasuredRequest | null, reply: Reply, ms: number): void {
    const client = request?.connection.sender?.client;
    if (request === null || client === undefined) {
      this.forgetKeys();
      return;
    }
    const { record, sent } = request;
    const hasRun = !isAboutCluster(clusterErrorCode(reply));
    if (this.parts.isEmpty && hasRun) this.addPartOf(record, reply);
    const [own, ...inner] = this.parts.take();
    const isRepeat = sent?.hasRun === true;
    if (sent !== null && hasRun) sent.hasRun = true;
    const add = (name: string | null, part: Part | undefined, cost: Cost) => {
      const { inBytes, ms, outBytes } = cost;
      const keys = part?.divide(cost) ?? NO_KEYS;
      this.add({ name, client, keys, isRepeat, ms, inBytes, outBytes });
    };
    const name = sent === null ? request.sentAs()!.name : sent.name;
    const at = findOperation(record, ENTRY_HEADER_BYTES) as number;
    const rest = { ms, inBytes: record.length - at, outBytes: roughReplyBytes(reply) };
    const applied = sent?.inner.filter(({ isApplied }) => isApplied) ?? NO_COMMANDS;
    let place = 0;
    for (const part of inner) {
      loopStep();
      add(part.kind === ifreply.name ? name : (applied[place++]?.name ?? part.kind), part, part);
      for (const field of ['ms', 'inBytes', 'outBytes'] as const)
        rest[field] = Math.max(0, rest[field] - part[field]);
    }
    add(name, own, rest);
  }

  /** The state machine doesn't report a plain SET, which has a fast path, or a command that it refuses. */
  private addPartOf(record: Uint8Array, reply: Reply): void {
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') return;
    this.parts.began(scopeOf(record, ENTRY_HEADER_BYTES).database, command);
    this.parts.ended(command, reply);
  }

  /** Called after the handler of a command that isn't replicated. */
  answered(
    client: MeasuredClient,
    spec: CommandSpec,
    args: Args,
    answer: Reply | Deferred,
    startedMs: number,
  ): void {
    const { current } = client.activity.sent;
    if (client.isInternal) return;
    this.add({
      name: current !== null && WRAPPERS.has(spec.name) ? current.name : spec.name,
      client,
      keys: NO_KEYS,
      isRepeat: false,
      ms: this.clock.now() - startedMs,
      inBytes: args.reduce((sum, { length }) => sum + length, 0),
      outBytes: isDeferred(answer) ? 0 : roughReplyBytes(answer),
    });
  }

  private add(sample: Sample): void {
    for (const measurement of this.running) measurement.add(sample);
  }

  reported(program: Program, name: string, count: number): void {
    for (const measurement of this.running) measurement.reported?.(program, name, count);
  }

  failed(errors: ErrorRow): void {
    for (const measurement of this.running) measurement.failed?.(errors);
  }

  closed(client: MeasuredClient): void {
    for (const measurement of this.running) measurement.closed?.(client);
  }

  close(): void {
    for (const measurement of this.running) measurement.stop();
  }
}

/** The commands that EXEC or TRANSACTION runs. It remembers the names of queued commands, because the
 *  queue keeps only the error of an invalid one. */
function innerOf(client: MeasuredClient, name: string, args: Args): readonly InnerCommand[] {
  if (name === 'transaction')
    return namesInTransaction(args).map((one) => ({ name: one, isApplied: true }));
  const { sent } = client.activity;
  const { isQueueing, queue } = client.transaction;
  if (!isQueueing) sent.queuedNames = null;
  else if (name !== 'exec') (sent.queuedNames ??= [])[queue.length] = name;
  if (name !== 'exec') return NO_COMMANDS;
  return mapLong(queue, (queued, at) => ({
    name: sent.queuedNames?.[at] ?? ('args' in queued ? nameOf(queued.args as Args) : name),
    isApplied: 'operation' in queued,
  }));
}
