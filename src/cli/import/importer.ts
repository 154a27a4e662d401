import { byteString, bytesOf, concatBytes } from '../../base/bytes.ts';
import type { Argument, Client } from '../../client/client.ts';
import { UnavailableError, UnknownOutcomeError } from '../../client/errors.ts';
import { CliError, ExitCode } from '../../host/exit.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Content, ExportedKey } from '../backup/json-lines.ts';
import { asCliError } from '../client-errors.ts';
import { ADD_ELEMENTS, ADDING, FINISH } from './add-elements.ts';
import type { WallClock } from './cluster-clock.ts';
import { type FoundKey, placeOfKey } from './found.ts';
import type { KeySink } from './run-import.ts';

/** Maximum number of lines in flight, and their size. */
const WINDOW_LINES = 256;
const WINDOW_BYTES = 4 * 1024 * 1024;
/** How often a command is sent if its outcome is unknown or no node was available. */
const ATTEMPTS_MAX = 10;
/** A large collection is built under a temporary key with this suffix, and renamed when it is
 *  complete. */
const UNFINISHED = bytesOf(':unfinished-import');

export interface ImportCounts {
  /** Keys whose write was acknowledged. */
  set: number;
  /** With `--nx`: keys that existed and kept their values. */
  kept: number;
  /** With `--nx`: keys that exist, but with the old or the new value, because a reply was lost. */
  unsure: number;
  /** Keys that had expired. */
  expired: number;
}

export const newCounts = (): ImportCounts => ({ set: 0, kept: 0, unsure: 0, expired: 0 });

type Collection = Exclude<Content, { readonly type: 'string' }>;

/** A collection of which some elements have been found. */
interface OpenCollection {
  readonly key: Uint8Array;
  /** In the states `kept` and `expired`, the collection's remaining elements are ignored. */
  readonly state: 'growing' | 'kept' | 'expired';
  /** The elements that were sent. */
  count: number;
}

interface Outcome {
  readonly reply: RespValue;
  /** An earlier attempt may have been applied. */
  readonly isRepeated: boolean;
}

/**
 * Sets keys, many at a time, and waits for each acknowledgement. Two lines with the same key are
 * never in flight together, so the later one wins.
 *
 * A write with an unknown outcome is sent again. That is safe unless another client writes the same
 * key in between. The client library never retries a write by itself, because most commands aren't
 * idempotent.
 */
export class Importer implements KeySink {
  readonly counts: ImportCounts = newCounts();
  private readonly client: Client;
  private readonly keepsExisting: boolean;
  private readonly now: WallClock;
  /** The keys whose writes are in flight, as byte strings. */
  private readonly inFlight = new Map<string, Promise<void>>();
  private inFlightBytes = 0;
  private readonly open = new Map<string, OpenCollection>();
  private failure: unknown = null;
  /** Called when a line is finished. */
  private wake = () => {};

  /** @param now the time of the cluster */
  constructor(client: Client, keepsExisting: boolean, now: WallClock) {
    this.client = client;
    this.keepsExisting = keepsExisting;
    this.now = now;
  }

  /**
   * Takes the next key; waits while too much is in flight.
   * @throws CliError for this key or an earlier one; `abandon` should follow.
   */
  async take(found: FoundKey): Promise<void> {
    const name = byteString(found.key.key);
    const { bytes } = found;
    const isFull = () =>
      this.inFlight.size >= WINDOW_LINES ||
      (this.inFlightBytes > 0 && this.inFlightBytes + bytes > WINDOW_BYTES);
    while (this.failure === null && (isFull() || this.inFlight.has(name))) {
      await new Promise<void>((resolve) => {
        this.wake = resolve;
      });
    }
    if (this.failure !== null) throw this.failure;
    this.inFlightBytes += bytes;
    const storing = this.store(found, name)
      .catch((error) => {
        this.failure ??= atPlace(found.place, asCliError(error));
      })
      .finally(() => {
        this.inFlight.delete(name);
        this.inFlightBytes -= bytes;
        this.wake();
      });
    this.inFlight.set(name, storing);
  }

  /** Waits until everything is stored. @throws CliError when something failed. */
  async end(): Promise<void> {
    await this.settle();
    if (this.failure !== null) throw this.failure;
    const [unfinished] = this.open.values();
    if (unfinished === undefined) return;
    const place = placeOfKey(unfinished.key);
    throw new CliError(ExitCode.Other, `${place} is incomplete: its last elements are missing`);
  }

  /** Waits for everything in flight, whatever its outcome, and deletes unfinished collections. */
  async abandon(): Promise<void> {
    await this.settle();
    for (const { key } of [...this.open.values()]) await this.drop(key);
  }

  /** Abandons a collection whose remaining elements can't be stored. The key keeps its old value. */
  async drop(key: Uint8Array): Promise<void> {
    const name = byteString(key);
    await this.inFlight.get(name);
    if (this.open.get(name)?.state === 'growing') {
      // If this fails, the temporary key stays until the next import of this key overwrites it.
      await this.client.command(['DEL', unfinished(key)]).catch(() => {});
    }
    this.open.delete(name);
  }

  private async settle(): Promise<void> {
    await Promise.all(this.inFlight.values());
  }

  private async store({ key: line }: FoundKey, name: string): Promise<void> {
    const { content, expiresAtMs } = line;
    const open = this.open.get(name);
    if (open === undefined && expiresAtMs !== null && expiresAtMs <= this.now()) {
      // A command with a time that has passed would delete the key.
      this.counts.expired++;
      if (content.type !== 'string' && content.hasMore) this.begin(name, line.key, 'expired');
    } else if (content.type === 'string') {
      this.count(await this.send(setCommand(line, content.value, this.keepsExisting)));
    } else if (open === undefined && !content.hasMore) {
      const options = { keepsExisting: this.keepsExisting, before: 0, expiresAtMs };
      this.count(await this.send(addCommand(line.key, content, options)));
    } else {
      await this.grow(line, content, open ?? (await this.openFor(line.key, name)));
      if (!content.hasMore) this.open.delete(name);
    }
  }

  private begin(name: string, key: Uint8Array, state: OpenCollection['state']): OpenCollection {
    const open = { key, state, count: 0 };
    this.open.set(name, open);
    return open;
  }

  private async openFor(key: Uint8Array, name: string): Promise<OpenCollection> {
    const isKept = this.keepsExisting && isOne((await this.send(['EXISTS', key])).reply);
    if (isKept) this.counts.kept++;
    return this.begin(name, key, isKept ? 'kept' : 'growing');
  }

  /** Adds elements to a large collection. After the last ones, it replaces the key. */
  private async grow(
    { key, expiresAtMs }: ExportedKey,
    content: Collection,
    open: OpenCollection,
  ): Promise<void> {
    if (open.state !== 'growing') return;
    const options = { keepsExisting: false, before: open.count, expiresAtMs: null };
    await this.send(addCommand(unfinished(key), content, options));
    open.count += content.elements.length;
    if (content.hasMore) return;
    const keeps = this.keepsExisting ? '1' : '0';
    const finish = ['EVAL', FINISH, '2', unfinished(key), key, keeps, `${expiresAtMs ?? ''}`];
    this.count(await this.send(finish));
  }

  /** @param outcome the reply is null if the key existed and was kept. */
  private count({ reply, isRepeated }: Outcome): void {
    if (reply.kind === 'simple') this.counts.set++;
    else if (isRepeated) this.counts.unsure++;
    else this.counts.kept++;
  }

  /** @throws the error of the client */
  private async send(args: readonly Argument[]): Promise<Outcome> {
    let isRepeated = false;
    for (let attempt = 1; ; attempt++) {
      try {
        return { reply: await this.client.command(args), isRepeated };
      } catch (error) {
        const isUnknown = error instanceof UnknownOutcomeError;
        const mayRepeat = isUnknown || error instanceof UnavailableError;
        isRepeated ||= isUnknown;
        if (!mayRepeat || attempt === ATTEMPTS_MAX || this.failure !== null) throw error;
      }
    }
  }
}

const unfinished = (key: Uint8Array): Uint8Array => concatBytes([key, UNFINISHED]);

const isOne = (reply: RespValue): boolean => reply.kind === 'integer' && reply.value === 1;

function setCommand({ key, expiresAtMs }: ExportedKey, value: Uint8Array, keeps: boolean) {
  const args: Argument[] = ['SET', key, value];
  if (keeps) args.push('NX');
  if (expiresAtMs !== null) args.push('PXAT', String(expiresAtMs));
  return args;
}

interface AddOptions {
  readonly keepsExisting: boolean;
  /** How many elements were added before. With 0, the command replaces the key. */
  readonly before: number;
  readonly expiresAtMs: number | null;
}

function addCommand(key: Uint8Array, content: Collection, options: AddOptions): Argument[] {
  const { type, elements, deadlines } = content;
  const keeps = options.keepsExisting ? '1' : '0';
  const expiry = `${options.expiresAtMs ?? ''}`;
  const args: Argument[] = ['EVAL', ADD_ELEMENTS, '1', key, ADDING[type], keeps];
  args.push(String(options.before), expiry, String(deadlines.length));
  for (const { field, expiresAtMs } of deadlines) args.push(String(expiresAtMs), field);
  // ZADD takes the score first.
  for (const element of elements) {
    if (type === 'stream') args.push(String(element.length));
    args.push(...(type === 'zset' ? element.toReversed() : element));
  }
  return args;
}

function atPlace(place: string, error: unknown): unknown {
  if (!(error instanceof CliError)) return error;
  return new CliError(error.exitCode, `${place}: ${error.message}`, error.hint);
}
