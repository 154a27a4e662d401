import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { limitArguments } from '../checks/argument-counts.ts';
import { argumentOf, keyOf, listOf, type Plain } from '../checks/arguments.ts';
import {
  checkedOptions,
  condition,
  flag,
  type OptionRules,
  orNull,
  revision,
} from '../checks/option-check.ts';
import { bytesIn, type Caller, countIn, listIn } from '../context/caller.ts';
import { asText, type Codec } from '../context/codec.ts';
import { amountOf, sumIn } from '../context/exact-numbers.ts';
import { type Duration, msOf } from '../duration.ts';
import { ReplyError, UsageError } from '../errors.ts';
import type { OwnCommandOptions } from '../options.ts';
import type { Argument } from '../requests/argument.ts';
import { keysWith } from './key-scan.ts';
import { copiedOptions, type PageOptions, rangeOf } from './page-options.ts';

/** The conditions of a write, and the TTL of its value. A condition that is undefined is an error. */
export interface SetOptions {
  /** The key expires after this time. Default: never. */
  readonly ttl?: Duration | undefined;
  /** Keeps the key's current TTL instead of removing it. */
  readonly keepTtl?: boolean | undefined;
  /** Writes only if the key doesn't exist. */
  readonly ifAbsent?: boolean;
  /** Writes or deletes only if the key has this value. */
  readonly ifValue?: Plain;
  /** Writes or deletes only if the key still has this revision, which `entry` returns. */
  readonly ifRevision?: number;
}

/** The options of `delete`. */
export type DeleteOptions = Pick<SetOptions, 'ifValue' | 'ifRevision'>;

/** The options of a write in a transaction, where the reads take the place of conditions. @inline */
export type TtlOptions = Pick<SetOptions, 'ttl' | 'keepTtl'>;

export const DELETE_OPTIONS: OptionRules<DeleteOptions> = {
  ifValue: condition(argumentOf),
  ifRevision: condition(revision),
};
/** A `ttl` of null is refused, because it could mean the TTL of a map, or none. */
export const TTL_OPTIONS: OptionRules<TtlOptions> = {
  ttl: (value, name) => msOf(value as Duration, name),
  keepTtl: orNull(flag),
};
export const SET_OPTIONS: OptionRules<SetOptions> = {
  ...TTL_OPTIONS,
  ifAbsent: condition(flag),
  ...DELETE_OPTIONS,
};

/** A value with everything that the cluster knows about its key. */
export interface Entry<V> {
  readonly value: V;
  /** The key's revision, which rises with each write. Pass it as `ifRevision` for a compare-and-set. */
  readonly revision: number;
  /** When the key expires, in ms since 1970; null: never. */
  readonly expiresAt: number | null;
}

/** For commands whose bytes were all copied when their arguments were checked. */
const OWNS_BYTES: OwnCommandOptions = { ownsBytes: true };

/** The library puts at most this many keys into one command. */
export const KEYS_MAX = 500;

/**
 * The methods for keys with plain values. The client retries each call by itself, and it takes effect
 * once.
 * @typeParam V the type of the values that it returns
 */
export class Values<V> {
  protected readonly caller: Caller;
  private readonly codec: Codec<V>;

  constructor(caller: Caller, codec: Codec<V>) {
    this.caller = caller;
    this.codec = codec;
  }

  /** Reads a value. @returns null if the key doesn't exist @throws UsageError if text isn't UTF-8 */
  async get(key: Plain): Promise<V | null> {
    const given = keyOf(key);
    const bytes = bytesIn(await this.caller.ask(['GET', given]));
    return bytes === null ? null : this.codec.decode(bytes, given);
  }

  /**
   * Reads several values: up to 500 at one instant, if they fit a reply. A map's `getMany` is never split.
   * @returns one for each key, in the same order; null for a missing key
   */
  async getMany(keys: readonly Plain[]): Promise<(V | null)[]> {
    const given = [...listOf(keys, 'the keys')].map((key) => keyOf(key));
    const replies = await Promise.all(pages(given).map((page) => this.valuesOf(page)));
    return replies
      .flat()
      .map((reply, i) =>
        reply.kind === 'bulk' ? this.codec.decode(reply.bytes, given[i]!) : null,
      );
  }

  private async valuesOf(page: readonly Argument[]): Promise<readonly RespValue[]> {
    const ending = await this.caller.ask(['MGET', ...page]);
    try {
      return listIn(ending);
    } catch (error) {
      if (!mayBeTooLong(error, page)) throw error;
      const halves = await Promise.all(halvesOf(page).map((half) => this.valuesOf(half)));
      return halves.flat();
    }
  }

  /** Writes a value. @returns false if a condition didn't hold, and nothing was written */
  async set(key: Plain, value: Plain, options?: SetOptions): Promise<boolean> {
    const args = ['SET', keyOf(key), this.codec.encode(value, 'the value')];
    if (options !== undefined) args.push(...wordsOf(checkedOptions('set', options, SET_OPTIONS)));
    return (await this.caller.ask(args, OWNS_BYTES)).take().value.kind !== 'null';
  }

  /**
   * Adds to a number; a missing key counts as 0. A whole `by` needs a whole number in the key.
   * @returns the sum
   * @throws InexactSumError if the sum is beyond 2^53. `db.call('INCRBY', key, 1)` returns a bigint then
   */
  async increment(key: Plain, by = 1): Promise<number> {
    const name = Number.isSafeInteger(by) ? 'INCRBY' : 'INCRBYFLOAT';
    return sumIn(await this.caller.ask([name, keyOf(key), amountOf(by)]));
  }

  /** Deletes a key. @returns true if the key existed and the conditions held */
  async delete(key: Plain, options: DeleteOptions = {}): Promise<boolean> {
    const comparison = conditionOf(checkedOptions('delete', options, DELETE_OPTIONS));
    const name = comparison.length === 0 ? 'DEL' : 'DELEX';
    return countIn(await this.caller.ask([name, keyOf(key), ...comparison])) === 1;
  }

  /** Gives the key a new TTL; null removes it. @returns whether the key exists */
  async expire(key: Plain, ttl: Duration | null): Promise<boolean> {
    if (ttl !== null) {
      const args = ['PEXPIRE', keyOf(key), String(msOf(ttl, 'ttl'))];
      return countIn(await this.caller.ask(args)) === 1;
    }
    const [existed] = await this.caller.atOnce('db.expire', [
      ['EXISTS', keyOf(key)],
      ['PERSIST', keyOf(key)],
    ]);
    return existed?.kind === 'integer' && Number(existed.value) === 1;
  }

  /** Reads a value with its revision and expiry. @returns null if the key doesn't exist */
  async entry(key: Plain): Promise<Entry<V> | null> {
    const given = keyOf(key);
    const [found, expiry] = await this.caller.atOnce('db.entry', [
      ['GETREV', given],
      ['PEXPIRETIME', given],
    ]);
    const [value, revision] = found?.kind === 'array' ? found.items : [];
    if (value?.kind !== 'bulk' || revision?.kind !== 'integer') return null;
    const expiresAtMs = expiry?.kind === 'integer' ? Number(expiry.value) : -1;
    return {
      value: this.codec.decode(value.bytes, given),
      revision: Number(revision.value),
      expiresAt: expiresAtMs < 0 ? null : expiresAtMs,
    };
  }

  /**
   * Iterates over the keys that begin with `prefix`, in byte order. It reads pages, not a snapshot, and
   * leaves out keys that are created meanwhile. If the user's key rules aren't prefixes, as `~*:public`,
   * it visits all keys, and sorts them only for `after` or `limit`. If these rules change during the loop,
   * it can fail with `ERR invalid cursor`: start it again.
   */
  keys(prefix: Plain = '', options?: PageOptions<Plain>): AsyncGenerator<V, void, undefined> {
    // The prefix is copied now, because a generator doesn't run until its first value is requested.
    const copy = prefix instanceof Uint8Array ? new Uint8Array(prefix) : prefix;
    return this.keysWith(copy, copiedOptions(options));
  }

  private async *keysWith(
    prefix: Plain,
    options?: PageOptions<Plain>,
  ): AsyncGenerator<V, void, undefined> {
    const given = argumentOf(prefix, 'the prefix');
    const range = rangeOf('keys', options, (after) => argumentOf(after, 'after'));
    let left = range.limit;
    for await (const page of keysWith(this.caller, given, range)) {
      for (const key of page) {
        yield this.codec.decodeKey(key);
        if (--left === 0) return;
      }
    }
  }
}

limitArguments('db', Values.prototype, {
  get: 1,
  getMany: 1,
  set: 3,
  increment: 2,
  delete: 2,
  expire: 2,
  entry: 1,
  keys: 2,
});

/**
 * Whether the error may mean that the values are too long for one reply, so that fewer keys could work.
 */
export const mayBeTooLong = (error: unknown, page: readonly unknown[]): boolean =>
  error instanceof ReplyError && error.replyCode === 'ERR' && page.length > 1;

export function halvesOf<T>(page: readonly T[]): readonly (readonly T[])[] {
  const middle = page.length >> 1;
  return [page.slice(0, middle), page.slice(middle)];
}

function pages(keys: readonly Argument[]): Argument[][] {
  const found: Argument[][] = [];
  for (let at = 0; at < keys.length; at += KEYS_MAX) {
    found.push(keys.slice(at, at + KEYS_MAX));
  }
  return found;
}

/** Converts checked options to the arguments of SET. @throws UsageError */
export function wordsOf(options: SetOptions): readonly Argument[] {
  const { ifAbsent = false, keepTtl = false, ttl } = options;
  const comparison = conditionOf(options);
  if (ifAbsent && comparison.length > 0) {
    throw new UsageError('ifAbsent excludes ifValue and ifRevision');
  }
  if (keepTtl && ttl !== undefined) throw new UsageError('keepTtl excludes ttl');
  return [
    ...(ifAbsent ? ['NX'] : comparison),
    ...(keepTtl ? ['KEEPTTL'] : []),
    ...(ttl === undefined ? [] : ['PX', String(msOf(ttl, 'ttl'))]),
  ];
}

function conditionOf({ ifRevision, ifValue }: DeleteOptions): readonly Argument[] {
  if (ifValue !== undefined && ifRevision !== undefined) {
    throw new UsageError('ifValue excludes ifRevision');
  }
  if (ifValue !== undefined) return ['IFEQ', asText.encode(ifValue, 'ifValue')];
  return ifRevision === undefined ? [] : ['IFREV', String(ifRevision)];
}
