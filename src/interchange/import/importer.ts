import { byteString } from '../../base/bytes/bytes.ts';
import type { Argument } from '../../client/client.ts';
import { ReplyError } from '../../client/errors.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { ImportError, KeyNotStored } from '../error.ts';
import type { Collection, ExportedKey } from '../json-lines.ts';
import {
  addCommand,
  EMPTY,
  finishCommand,
  hasRepeats,
  type Length,
  lengthAfter,
  partsOf,
  plainCommands,
  unfinishedKey,
  WRONG_LENGTH,
} from './add-elements.ts';
import type { WallClock } from './cluster-clock.ts';
import { hasContent } from './compare.ts';
import { type FoundKey, placeOf } from './found.ts';
import { ADDED_BEFORE, largeEntryIn } from './large-entries.ts';
import type { SizeLimits } from './size-limits.ts';

/** The limits on the number and on the total size of the lines that are in flight at once. */
const WINDOW_LINES = 1024;
const WINDOW_BYTES = 4 * 1024 * 1024;
/** Matches the end of a script's error, which says where in the script the error happened. */
const PLACE_IN_SCRIPT = / script: [0-9a-f]{40}, on .*$/;
/** Matches the error of Redis and Valkey for a command in a script that they don't have. */
const UNKNOWN_IN_SCRIPT = /Unknown (\w+ )?command called from/;

export type Command = readonly Argument[];

/** Runs the commands of an import: `ClusterTarget` or `DryRun`. */
export interface Target {
  /**
   * Runs one command.
   * @param onRepeat called if it may run more than once, which only happens on a server without sessions
   * @param plain for a script, commands that may run in its place, if they run once and all or none
   * @throws the errors of the client library
   */
  command(args: Command, onRepeat?: () => void, plain?: readonly Command[]): Promise<RespValue>;
  /** Called when the import is done with a key. */
  completed?(key: Uint8Array): void;
}

export interface ImportOptions {
  readonly limits: SizeLimits;
  readonly keepsExisting: boolean;
  /** Whether the target undoes a script that fails. Only then may a script build a collection under its
   *  real key. */
  readonly undoesScripts: boolean;
  /** Whether to report what can't be imported and continue, instead of stopping there. */
  readonly skips: boolean;
  /** Returns the current time on the cluster's clock. */
  readonly now: WallClock;
}

export interface ImportCounts {
  /** The number of keys whose write was acknowledged. */
  set: number;
  /** With `--nx`, the number of keys that already existed and kept their values. */
  kept: number;
  /** The number of kept keys whose values differ from the source's, or couldn't be compared. */
  differing: number;
  /** With `--nx`, the number of keys that have either the old or the new value, because a server without
   *  sessions has lost a reply. */
  unsure: number;
  /** The number of keys that were skipped because they had expired. */
  expired: number;
  /** The number of keys and other items that couldn't be imported. */
  refused: number;
}

/** Takes what the user must know about single keys. */
export interface ImportReports {
  /** The target has refused a key, and the import skips such keys. */
  leaveOut(place: string, why: string): void;
  /** An existing key was kept. @param doubt why it couldn't be compared; null if its value differs */
  differs(key: ExportedKey, doubt: string | null): void;
}

/** A collection of which some elements have been found. */
interface OpenCollection {
  /** The temporary key under which the collection is built. */
  readonly unfinished: Uint8Array;
  /** How far the import of the collection is. `ignored` means that its remaining elements are skipped,
   *  because the key differs, has expired or was refused. `kept`: they are only compared. */
  state: 'new' | 'growing' | 'kept' | 'ignored';
  /** The length of the collection after the elements that were sent so far. */
  length: Length;
}

interface Outcome {
  readonly reply: RespValue;
  /** Whether the reply may be that to a second run of the command. */
  readonly isRepeated: boolean;
}

/**
 * Sets keys of one database, many at a time, and waits for each acknowledgement. Two lines with the same
 * key are never in flight together, so the later one wins.
 */
export class Importer {
  private readonly counts: ImportCounts;
  /** The number of pending stream entries that couldn't be created, because the entries were deleted. */
  forgottenPending = 0;
  private readonly target: Target;
  private readonly options: ImportOptions;
  private readonly reports: ImportReports;
  /** The keys whose writes are in flight, as byte strings. */
  private readonly inFlight = new Map<string, Promise<void>>();
  private inFlightBytes = 0;
  private readonly open = new Map<string, OpenCollection>();
  private failure: unknown = null;
  /** Wakes up `take` when a line is finished, so that it can send the next one. */
  private wake = () => {};

  constructor(
    target: Target,
    options: ImportOptions,
    counts: ImportCounts,
    reports: ImportReports,
  ) {
    this.counts = counts;
    this.target = target;
    this.options = options;
    this.reports = reports;
  }

  /**
   * Imports the next key.
   * @returns a promise if too much is in flight, which the caller must await
   * @throws KeyNotStored for this key or an earlier one; the caller should then call `abandon`.
   */
  take(found: FoundKey): Promise<void> | null {
    const name = byteString(found.key.key);
    const { bytes } = found;
    if (this.failure !== null) throw this.failure;
    if (this.mustWait(name, bytes)) return this.takeLater(found, name);
    this.inFlightBytes += bytes;
    this.inFlight.set(name, this.run(found, name));
    return null;
  }

  private mustWait(name: string, bytes: number): boolean {
    const { inFlight, inFlightBytes } = this;
    const isFull = inFlightBytes > 0 && inFlightBytes + bytes > WINDOW_BYTES;
    return isFull || inFlight.size >= WINDOW_LINES || inFlight.has(name);
  }

  private async takeLater(found: FoundKey, name: string): Promise<void> {
    while (this.failure === null && this.mustWait(name, found.bytes)) {
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
    await this.take(found);
  }

  private async run(found: FoundKey, name: string): Promise<void> {
    try {
      await this.store(found, name);
    } catch (error) {
      await this.failed(found, name, error);
    }
    const { content, key } = found.key;
    if (content.type === 'string' || !content.hasMore) {
      if (this.open.get(name)?.state !== 'growing') this.open.delete(name);
      this.target.completed?.(key);
    }
    this.inFlight.delete(name);
    this.inFlightBytes -= found.bytes;
    this.wake();
  }

  /** Waits until everything is stored. @throws KeyNotStored */
  async end(): Promise<void> {
    await this.settle();
    if (this.failure !== null) throw this.failure;
  }

  /** Waits for everything in flight, whatever its outcome, and deletes unfinished collections. */
  async abandon(): Promise<void> {
    await this.settle();
    for (const open of this.open.values()) await this.discard(open);
  }

  /** Abandons a collection whose remaining elements can't be stored. The key keeps its old value. */
  async drop(key: Uint8Array): Promise<void> {
    const name = byteString(key);
    await this.inFlight.get(name);
    await this.discard(this.open.get(name));
    this.open.delete(name);
  }

  private async discard(open: OpenCollection | undefined): Promise<void> {
    if (open === undefined) return;
    // If the deletion fails, the temporary key stays. The user can find it by the end of its name.
    if (open.state === 'growing')
      await this.target.command(['DEL', open.unfinished]).catch(() => {});
    open.state = 'ignored';
  }

  private async failed(found: FoundKey, name: string, error: unknown): Promise<void> {
    const place = placeOf(found);
    if (error instanceof ReplyError) {
      const [wrongLength] = WRONG_LENGTH.exec(error.message) ?? [];
      const why = whyRefused(found.key, error);
      if (wrongLength === undefined && this.options.skips && isAboutValue(error)) {
        this.reports.leaveOut(place, why);
        return await this.discard(this.open.get(name));
      }
      this.failure ??= new KeyNotStored(place, new ReplyError(wrongLength ?? why));
    }
    this.failure ??= new KeyNotStored(place, error);
  }

  private async settle(): Promise<void> {
    await Promise.all(this.inFlight.values());
  }

  private async store({ key: line }: FoundKey, name: string): Promise<void> {
    const { keepsExisting, now, undoesScripts } = this.options;
    const { key, content, expiresAtMs } = line;
    let open = this.open.get(name);
    if (open === undefined && expiresAtMs !== null && expiresAtMs <= now()) {
      // An expired key is skipped, because writing it with a past expiry time would delete an existing
      // key.
      this.counts.expired++;
      this.begin(name, key).state = 'ignored';
      return;
    }
    if (content.type === 'string') {
      const outcome = await this.write(setCommand(line, content.value, keepsExisting));
      if (this.count(outcome) === 'kept') await this.compare(line, EMPTY);
      return;
    }
    const parts = partsOf(content);
    const isOneCommand = parts.length === 1 && largeEntryIn(content) === null;
    if (undoesScripts && open === undefined && !content.hasMore && isOneCommand) {
      const options = { keepsExisting, expiresAtMs, length: lengthAfter(EMPTY, content) };
      // Only the script can keep an existing key, or notice a wrong length in time.
      const isPlain = !keepsExisting && !hasRepeats(content);
      const plain = isPlain ? plainCommands(key, content, true, expiresAtMs) : undefined;
      const outcome = await this.add(addCommand(key, content, true, options), plain);
      if (this.count(outcome) === 'kept') await this.compare(line, EMPTY);
      return;
    }
    if (open === undefined) {
      open = this.begin(name, key);
      if (keepsExisting && integerIn(await this.target.command(['EXISTS', key])) === 1) {
        this.counts.kept++;
        open.state = 'kept';
      }
    }
    if (open.state === 'ignored') return;
    if (open.state === 'kept') {
      if (!(await this.compare(line, open.length))) open.state = 'ignored';
      open.length = lengthAfter(open.length, content);
      return;
    }
    for (const part of parts) await this.grow(open, part);
    if (!content.hasMore) await this.finish(line, content, open);
  }

  /** Compares a line with the key that was kept, and reports a difference. @returns whether they agree */
  private async compare(line: ExportedKey, before: Length): Promise<boolean> {
    const read = (args: readonly Argument[]) => this.target.command(args);
    try {
      if (await hasContent(read, line.key, line.content, before)) return true;
      this.reports.differs(line, null);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.reports.differs(line, error.replyCode === 'WRONGTYPE' ? null : error.message);
    }
    return false;
  }

  private begin(name: string, key: Uint8Array): OpenCollection {
    const unfinished = unfinishedKey(key, this.options.limits.keyBytesMax);
    const open: OpenCollection = { unfinished, state: 'new', length: EMPTY };
    this.open.set(name, open);
    return open;
  }

  /** Adds elements to a collection under its temporary key. */
  private async grow(open: OpenCollection, part: Collection): Promise<void> {
    const isFirst = open.state === 'new';
    open.state = 'growing';
    open.length = lengthAfter(open.length, part);
    const options = { keepsExisting: false, expiresAtMs: null, length: open.length };
    const entry = largeEntryIn(part);
    if (entry !== null) await this.write(['XADD', open.unfinished, ...entry], ADDED_BEFORE);
    else {
      // The plain commands don't check the length, but `finish` does.
      const plain = plainCommands(open.unfinished, part, isFirst, null);
      await this.add(addCommand(open.unfinished, part, isFirst, options), plain);
    }
  }

  private async add(command: Command, plain: readonly Command[] | undefined): Promise<Outcome> {
    const outcome = await this.write(command, undefined, plain);
    this.forgottenPending += integerIn(outcome.reply) ?? 0;
    return outcome;
  }

  /** Replaces the key by the complete collection. */
  private async finish(
    line: ExportedKey,
    { type }: Collection,
    open: OpenCollection,
  ): Promise<void> {
    const { key, expiresAtMs } = line;
    const { length, unfinished } = open;
    const options = { keepsExisting: this.options.keepsExisting, expiresAtMs, length };
    const outcome = await this.write(finishCommand(key, unfinished, type, options));
    open.state = 'ignored';
    const isGone = integerIn(outcome.reply) === 0 && !outcome.isRepeated;
    if (isGone && length.least > 0) {
      throw new ImportError(`it has 0 elements instead of ${length.most}`);
    }
    if (isGone) this.counts.expired++;
    else if (this.count(outcome) === 'kept')
      this.reports.differs(line, 'it was created during the import');
  }

  /** Counts the outcome of a key's write. A null reply means that the key existed and was kept. */
  private count({ reply, isRepeated }: Outcome): keyof ImportCounts {
    const result = reply.kind !== 'null' ? 'set' : isRepeated ? 'unsure' : 'kept';
    this.counts[result]++;
    return result;
  }

  /** @param doneBefore matches the error that a second run of the command gets */
  private async write(
    args: Command,
    doneBefore?: RegExp,
    plain?: readonly Command[],
  ): Promise<Outcome> {
    let isRepeated = false;
    try {
      const onRepeat = () => {
        isRepeated = true;
      };
      const reply = await this.target.command(args, onRepeat, plain);
      return { reply, isRepeated };
    } catch (error) {
      if (isRepeated && error instanceof ReplyError && doneBefore?.test(error.message))
        return { reply: { kind: 'null' }, isRepeated };
      throw error;
    }
  }
}

const integerIn = (reply: RespValue): number | null =>
  reply.kind === 'integer' ? Number(reply.value) : null;

/** Explains why the target has refused a key. */
function whyRefused({ content }: ExportedKey, { message }: ReplyError): string {
  const hasFieldTtls = content.type !== 'string' && content.expiries.length > 0;
  return hasFieldTtls && UNKNOWN_IN_SCRIPT.test(message)
    ? 'TTLs of hash fields need Redis 7.4 or newer, and this server has no HPEXPIREAT'
    : message.replace(PLACE_IN_SCRIPT, '');
}

/** Whether an error concerns only this value, so that the import can continue with other keys. A lack of
 *  memory or of permissions has another error code. */
const isAboutValue = ({ replyCode, message }: ReplyError): boolean =>
  ['ERR', 'NOGROUP'].includes(replyCode) &&
  (PLACE_IN_SCRIPT.test(message) || /; the limit is |xadd|stream/i.test(message));

function setCommand({ key, expiresAtMs }: ExportedKey, value: Uint8Array, keeps: boolean) {
  const args: Argument[] = ['SET', key, value];
  if (keeps) args.push('NX');
  if (expiresAtMs !== null) args.push('PXAT', String(expiresAtMs));
  return args;
}
