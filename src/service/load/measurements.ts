import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import { loopStep } from '../../base/long-loops.ts';
import type { Reply } from '../../base/replies/reply.ts';
import type { Permissions } from '../../kv/access/permissions.ts';
import { decodeCommand, findOperation, scopeOf } from '../../kv/commands/command.ts';
import { mainKeysOf } from '../../kv/commands/command-keys.ts';
import { roughReplyBytes } from '../../kv/commands/reply-size.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Clock } from '../../platform/clock.ts';
import type { CommandSpec } from '../../protocol/commands/command-table.ts';
import type { Load } from '../../protocol/top.ts';
import { isGatewayCommandLink } from '../gateway/gateway-link.ts';
import { type Deferred, isDeferred } from '../requests/deferred-reply.ts';
import { keyId } from './key-loads.ts';
import type { MeasuredClient } from './measured-client.ts';

/** Further keys of one command, script or transaction aren't counted. */
const KEYS_PER_COMMAND_MAX = 1024;
const NO_KEYS: ReadonlySet<string> = new Set();

/** One command that this node has run for a client. */
export interface Sample extends Load {
  readonly name: string;
  readonly client: MeasuredClient;
  /** Each key that it has used, as a `keyId`. The set is valid only during the call. */
  readonly keyIds: ReadonlySet<string>;
}

/** A request (requests/request.ts), as far as a measurement reads it. */
interface MeasuredRequest {
  readonly record: Uint8Array;
  readonly connection: { readonly sender?: { readonly client?: MeasuredClient } | undefined };
  sentAs(): CommandSpec | null;
}

export interface Measurement {
  add(sample: Sample): void;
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
 * A command counts at the node that computes its reply, so the sums of all members have it once. The
 * slow log times every command anyway, and passes that time on. The state machine reports the keys, so
 * those that a script computes count too. While nothing is measured, none of this runs.
 */
export class Measurements {
  isActive = false;
  /** The latest measurement of HOTKEYS, which may have ended; null if there is none. */
  hotKeys: KeptMeasurement | null = null;
  private readonly running = new Set<Measurement>();
  /** The keys of the current command. */
  private readonly keyIds = new Set<string>();
  private readonly clock: Clock;
  private readonly machine: StateView;

  constructor(clock: Clock, machine: StateView) {
    this.clock = clock;
    this.machine = machine;
  }

  get count(): number {
    return this.running.size;
  }

  begin(measurement: Measurement): void {
    this.running.add(measurement);
    this.isActive = true;
    this.machine.reportCommandsTo(this.noteKeys);
  }

  end(measurement: Measurement): void {
    this.running.delete(measurement);
    if (this.running.size > 0) return;
    this.isActive = false;
    this.machine.reportCommandsTo(null);
    this.forgetKeys();
  }

  private readonly noteKeys = (database: number, command: object): void => {
    for (const key of mainKeysOf(command)) {
      if (this.keyIds.size >= KEYS_PER_COMMAND_MAX) return;
      loopStep();
      this.keyIds.add(keyId(database, key));
    }
  };

  /** The state machine doesn't report a plain SET, which has a fast path, or a command that it refuses. */
  private noteKeysIn(record: Uint8Array): void {
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') return;
    this.noteKeys(scopeOf(record, ENTRY_HEADER_BYTES).database, command);
  }

  forgetKeys(): void {
    if (this.keyIds.size > 0) this.keyIds.clear();
  }

  /** Called after the state machine has run a command. @param request null if no client waits for it */
  ran(request: MeasuredRequest | null, reply: Reply, ms: number): void {
    const client = request?.connection.sender?.client;
    if (request !== null && client !== undefined) {
      const { record } = request;
      if (this.keyIds.size === 0) this.noteKeysIn(record);
      const at = findOperation(record, ENTRY_HEADER_BYTES) as number;
      const { name } = request.sentAs()!;
      this.add(name, client, this.keyIds, ms, record.length - at, roughReplyBytes(reply));
    }
    this.forgetKeys();
  }

  /** Called after the handler of a command that isn't replicated. */
  answered(
    client: MeasuredClient,
    spec: CommandSpec,
    args: readonly Uint8Array[],
    answer: Reply | Deferred,
    startedMs: number,
  ): void {
    if (client.isInternal) return;
    const { name } =
      spec.name === 'once' && isGatewayCommandLink(client) ? client.activity.lastCommand! : spec;
    // Such a transaction counts when it is applied.
    if (name === 'exec' && isDeferred(answer)) return;
    const inBytes = args.reduce((sum, { length }) => sum + length, 0);
    const outBytes = isDeferred(answer) ? 0 : roughReplyBytes(answer);
    this.add(name, client, NO_KEYS, this.clock.now() - startedMs, inBytes, outBytes);
  }

  private add(
    name: string,
    client: MeasuredClient,
    keyIds: ReadonlySet<string>,
    ms: number,
    inBytes: number,
    outBytes: number,
  ): void {
    const sample = { name, client, keyIds, connections: 0, commands: 1, ms, inBytes, outBytes };
    for (const measurement of this.running) measurement.add(sample);
  }

  closed(client: MeasuredClient): void {
    for (const measurement of this.running) measurement.closed?.(client);
  }

  close(): void {
    for (const measurement of this.running) measurement.stop();
  }
}
