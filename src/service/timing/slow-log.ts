import { byteString } from '../../base/bytes/bytes.ts';
import { sha1Hex } from '../../base/bytes/sha1.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { DEFAULT_NAME } from '../../kv/access/user.ts';
import { decodeCommand, userOf } from '../../kv/commands/command.ts';
import { mainKeysOf } from '../../kv/commands/command-keys.ts';
import { type Command, definitionOf } from '../../kv/commands/definitions.ts';
import { commandIn } from '../../kv/commands/transaction.ts';
import { type ChangedSettings, shownSettings } from '../../kv/redis-settings.ts';
import type { StateView } from '../../kv/state-view.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Log } from '../../platform/log.ts';
import { LONG_COMMAND_MS } from '../../protocol/long-commands.ts';
import type { Measurements } from '../load/measurements.ts';
import type { Origin, Request } from '../requests/request.ts';
import { LongCommands } from './long-commands.ts';

/** A command that was slow to apply. It has no argument but a key, so no value and no password. */
export interface SlowLogEntry {
  readonly id: number;
  readonly wallMs: number;
  readonly durationUs: number;
  /** The name, as in the table of commands. */
  readonly command: string;
  /** The first key that the command works on; null if it names none. */
  readonly key: string | null;
  /** Null if no client of this node waited for the reply. */
  readonly origin: Origin | null;
}

/**
 * Times every command that this node applies, and keeps the slow ones for SLOWLOG. The end of one command
 * is the start of the next, so each costs one reading of the clock. `LongCommands` and `Measurements` get
 * the same times.
 */
export class SlowLog {
  /** The entries, newest first. */
  readonly entries: SlowLogEntry[] = [];
  readonly longCommands: LongCommands;
  private nextId = 0;
  /** When the current command began; Infinity if it isn't timed. */
  private startedMs = Number.POSITIVE_INFINITY;
  /** The settings from which the next two were read. */
  private settings: ChangedSettings | null = null;
  private thresholdMs = 0;
  private lengthMax = 0;
  /** The lowest of all thresholds, so that a quicker command costs one comparison. */
  private reportFromMs = 0;
  private readonly clock: Clock;
  private readonly machine: StateView;
  private readonly measurements: Measurements;

  constructor(clock: Clock, log: Log, machine: StateView, measurements: Measurements) {
    this.longCommands = new LongCommands(clock, log);
    this.clock = clock;
    this.machine = machine;
    this.measurements = measurements;
  }

  /** Called before a run of commands. @param isReplay they are from before the start of the node */
  begin(isReplay: boolean): void {
    this.startedMs = isReplay ? Number.POSITIVE_INFINITY : this.clock.now();
    if (!this.measurements.isActive && this.reportFromMs > 0) return;
    this.measurements.forgetKeys();
    this.chooseReports();
  }

  /** Called after each command. @param request null if no client of this node has sent it */
  ran(record: Uint8Array, request: Request | null, reply: Reply): void {
    const { startedMs } = this;
    if (startedMs === Number.POSITIVE_INFINITY) return;
    this.startedMs = this.clock.now();
    if (this.settings !== this.machine.changedSettings) this.readSettings();
    if (this.startedMs - startedMs < this.reportFromMs) return;
    this.report(record, request, reply, this.startedMs - startedMs);
  }

  private report(record: Uint8Array, request: Request | null, reply: Reply, ms: number): void {
    if (ms >= this.thresholdMs || ms >= LONG_COMMAND_MS) this.add(record, request, ms);
    if (this.measurements.isActive) this.measurements.ran(request, reply, ms);
    this.startedMs = this.clock.now();
  }

  private add(record: Uint8Array, request: Request | null, durationMs: number): void {
    const command = decodeCommand(record, ENTRY_HEADER_BYTES);
    if (typeof command === 'string') return;
    const definition = request?.countedAs ?? definitionOf(command);
    // Only the commands of clients have a syntax. The others are those that nodes append.
    if (!('syntax' in definition)) return;
    const origin = request?.connection.origin ?? null;
    if (durationMs >= LONG_COMMAND_MS) {
      const user = userOf(record, ENTRY_HEADER_BYTES)?.name ?? DEFAULT_NAME;
      this.longCommands.add(
        request?.sentAs()?.name ?? null,
        scriptOf(command),
        durationMs,
        user,
        origin,
      );
    }
    if (durationMs < this.thresholdMs) return;
    const key = firstKeyOf(command);
    this.entries.unshift({
      id: this.nextId++,
      wallMs: this.clock.wallMs(),
      durationUs: Math.round(1000 * durationMs),
      command: definition.name,
      key: key === undefined ? null : byteString(key),
      origin,
    });
    this.entries.splice(this.lengthMax);
  }

  private readSettings(): void {
    this.settings = this.machine.changedSettings;
    const all = new Map(shownSettings(this.settings));
    const numberOf = (name: string) => Number.parseInt(all.get(name)!, 10);
    const thresholdUs = numberOf('slowlog-log-slower-than');
    this.thresholdMs = thresholdUs < 0 ? Number.POSITIVE_INFINITY : thresholdUs / 1000;
    this.lengthMax = numberOf('slowlog-max-len');
    this.entries.splice(this.lengthMax);
    this.chooseReports();
  }

  private chooseReports(): void {
    this.reportFromMs = this.measurements.isActive
      ? 0
      : Math.min(this.thresholdMs, LONG_COMMAND_MS);
  }
}

/** The SHA-1 of a script names it without the values that its source may have. */
function scriptOf(command: Command): string | null {
  if (command.kind === 'eval') return sha1Hex(command.script);
  if (command.kind === 'evalsha')
    return /^[\da-f]{40}$/i.exec(byteString(command.script))?.[0] ?? null;
  if (command.kind !== 'transaction') return null;
  for (const operation of command.operations) {
    const inner = commandIn(operation);
    const script = inner && scriptOf(inner as Command);
    if (script !== null) return script;
  }
  return null;
}

function firstKeyOf(command: Command): Uint8Array | undefined {
  if (command.kind !== 'transaction') return mainKeysOf(command as object)[0];
  for (const operation of command.operations) {
    const [key] = mainKeysOf((commandIn(operation) ?? {}) as object);
    if (key !== undefined) return key;
  }
  return undefined;
}
