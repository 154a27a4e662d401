import { bytesEqual } from '../../base/bytes/bytes.ts';
import type { Answer } from '../calls/answer.ts';
import type { Client, CommandOptions } from '../client.ts';
import type { Argument } from '../requests/argument.ts';
import { textOf } from '../requests/keys.ts';
import { methodOf } from '../requests/method-names.ts';
import {
  afterError,
  HiddenValue,
  type StoredValue,
  storedValuesOf,
} from '../requests/stored-values.ts';
import type { Timers } from './timers.ts';

/** Stands for a value that was gone before its client could read it. */
export const UNREAD: unique symbol = Symbol('unread');
type Value = Argument | typeof UNREAD;

/** Ends a write. @param value what it has stored; null if nothing */
export type EndWrite = (value: Value | null) => void;

/** The result of a read of a key. */
type Found = Uint8Array | 'no value' | 'no answer';

const READ_PAUSE_MS = 100;

/** The value with which a lost held key returns: the last one that its client has written. */
export class LatestValue {
  private latest: Value;
  private writes = 0;
  /** The number of the write that has stored `latest`. Writes may end out of order. */
  private latestWrite = 0;
  private readonly pending = new Set<Promise<void>>();

  constructor(value: Argument) {
    this.latest = value;
  }

  get value(): Value {
    return this.latest;
  }

  /** Resolves when the writes that have begun so far have ended; null if they have. */
  get settled(): Promise<unknown> | null {
    return this.pending.size === 0 ? null : Promise.all(this.pending);
  }

  /** Notes a write at the moment when it takes its place in the order of the key. */
  begin(): EndWrite {
    const write = ++this.writes;
    let resolve: () => void;
    const ended = new Promise<void>((given) => {
      resolve = given;
    });
    this.pending.add(ended);
    return (value) => {
      if (value !== null && write > this.latestWrite) {
        this.latest = value;
        this.latestWrite = write;
      }
      this.pending.delete(ended);
      resolve();
    };
  }
}

/** Tells the holders of a client what it writes to their keys, so that a replaced value never returns. */
export class LatestValues {
  private readonly byKey = new Map<string, Set<LatestValue>>();
  private readonly client: Client;
  private readonly timers: Timers;

  constructor(client: Client, timers: Timers) {
    this.client = client;
    this.timers = timers;
  }

  add(key: string, latest: LatestValue): void {
    this.byKey.set(key, (this.byKey.get(key) ?? new Set<LatestValue>()).add(latest));
  }

  remove(key: string, latest: LatestValue): void {
    const all = this.byKey.get(key);
    if (all?.delete(latest) && all.size === 0) this.byKey.delete(key);
  }

  /** Whether a later `hold` has replaced this holder's value, and isn't released yet. */
  isReplaced(key: string, latest: LatestValue): boolean {
    const all = [...(this.byKey.get(key) ?? [])];
    return all.includes(latest) && all.at(-1) !== latest;
  }

  /** Notes a write for all holders of a key. @returns null if it has none */
  begin(key: string): EndWrite | null {
    const all = this.byKey.get(key);
    if (all === undefined) return null;
    const ends = Array.from(all, (latest) => latest.begin());
    return (value) => {
      for (const end of ends) end(value);
    };
  }

  /** Sends a command, and notes what it stores. A computed value is read before and after it. */
  send(args: readonly Argument[], options: CommandOptions | undefined): Promise<Answer> {
    const { byKey, client } = this;
    // The value of a further holder ends with its release, so the earlier holder keeps its own.
    if (byKey.size === 0 || methodOf(args) === 'map.hold') return client.ask(args, options);
    const held = storedValuesOf(args).filter(({ key }) => byKey.has(textOf(key)));
    const readAll = () => held.map(({ isComputed, key }) => (isComputed ? this.read(key) : null));
    const before = readAll();
    const answer = client.ask(args, options);
    const after = readAll();
    for (const [at, stored] of held.entries()) {
      const end = this.begin(textOf(stored.key))!;
      this.valueOf(stored, answer, before[at]!, after[at]!).then(end, () => end(null));
    }
    return answer;
  }

  /** What a command has stored; null if nothing. */
  private async valueOf(
    { isComputed, key, valueAfter }: StoredValue,
    answering: Promise<Answer>,
    before: Promise<Found> | null,
    after: Promise<Found> | null,
  ): Promise<Value | null> {
    const { isInDoubt, refusal, reply } = await answering;
    if (reply === null && refusal === null && !isInDoubt) return null;
    const value = refusal === null ? valueAfter(reply) : afterError(isComputed);
    if (!(value instanceof HiddenValue)) return value;
    let found = await (after ?? this.read(key));
    const isLate = found === 'no answer';
    while (found === 'no answer' && this.byKey.has(textOf(key)) && !this.client.isClosed) {
      await this.timers.pause(READ_PAUSE_MS);
      found = await this.read(key);
    }
    if (typeof found === 'string') {
      // The key of a script that was acknowledged may have had a new value until it expired.
      return value.isCertain || (isLate && reply !== null) ? UNREAD : null;
    }
    const old = await before;
    const hasChanged = !(old instanceof Uint8Array && bytesEqual(old, found));
    return value.isOwn(textOf(found), hasChanged) ? found : null;
  }

  /** Never rejects. */
  private async read(key: Argument): Promise<Found> {
    const answer = await this.client.ask(['GET', key], { reads: 'index' }).catch(() => null);
    if (answer?.reply?.kind === 'bulk') return new Uint8Array(answer.reply.bytes);
    return answer?.reply === null && answer.refusal === null ? 'no answer' : 'no value';
  }
}
