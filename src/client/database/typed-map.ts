import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Change } from '../changes.ts';
import { ANY, limitArguments } from '../checks/argument-counts.ts';
import { checkFunction, keyOf, listOf, textOf } from '../checks/arguments.ts';
import { anyValue, checkedOptions, type OptionRules } from '../checks/option-check.ts';
import { type Caller, checkReplies, listIn } from '../context/caller.ts';
import { asText, keyText, storedText } from '../context/codec.ts';
import { roundedNumberIn } from '../context/exact-numbers.ts';
import { jsonOf } from '../context/json-text.ts';
import { isOutage } from '../context/outage.ts';
import { plainReply } from '../context/plain-reply.ts';
import {
  decodeAll,
  isPromise,
  parsed,
  type Schema,
  type SchemaWithInput,
  schemaOf,
} from '../context/schema.ts';
import type { Duration } from '../duration.ts';
import { msOf } from '../duration.ts';
import { ReplyError, UsageError, withKey } from '../errors.ts';
import { HeldKey, type HoldOptions } from '../lock/held-key.ts';
import { allOf, Holders } from '../lock/holders.ts';
import type { Condition } from '../lock/revision-key.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { transactionRequest } from '../requests/transaction.ts';
import { transact } from '../transactions/transact.ts';
import type { TransactionRun } from '../transactions/transaction-run.ts';
import type { TransactionScope } from '../transactions/transaction-scope.ts';
import { copiedOptions, type PageOptions, rangeOf } from '../values/page-options.ts';
import { ValuePages } from '../values/value-pages.ts';
import {
  DELETE_OPTIONS,
  type DeleteOptions,
  SET_OPTIONS,
  type SetOptions,
  TTL_OPTIONS,
  type TtlOptions,
  Values,
  wordsOf,
} from '../values/values.ts';
import { copied } from './copied.ts';
import { Feed, type FeedOptions } from './feed.ts';
import { failingWithoutKey, naming } from './listing-errors.ts';
import { Mirror, type MirrorOptions } from './mirror.ts';
import { SchemaUpdate, type UpdateTarget } from './updates/schema-update.ts';

/** The options of `db.map`. */
export interface MapOptions<T, Input = never> {
  /**
   * Time to live of each value, which each `set` and `update` restarts. With `keepTtl` in `set`, an
   * existing key keeps its expiry, and only a new one gets this TTL. Default: none.
   */
  readonly ttl?: Duration;
  /** Checks each value that is read or written. A function must return the value, or throw. */
  readonly schema?: Schema<T> | SchemaWithInput<T, Input>;
}

/** What happened to a key of a map. */
export interface TypedChange<T> {
  /** The key without the map's prefix; empty for `flushall`. */
  readonly key: string;
  readonly event: Change['event'];
  /** The new value for `set`, otherwise null. */
  readonly value: T | null;
  readonly revision: number;
  /**
   * Store this after you have handled the change, and pass it as `from` to continue after a restart.
   */
  readonly next: number;
}

export interface UpdateOptions<T> {
  /**
   * The value that `change` gets if the key doesn't exist. Without it, `update` skips a missing key.
   */
  readonly initial?: T;
}

/** A map within a transaction. `get` sees the transaction's own writes. */
export interface MapInTransaction<T, Input = never> {
  /** Reads a value, as `tx.get` does. */
  get(key: string): Promise<T | null>;
  /** Reads several values, each as `get` does. */
  getMany(keys: readonly string[]): Promise<(T | null)[]>;
  /** Sets a value when the transaction commits. */
  set(key: string, value: T | Input, options?: TtlOptions): void;
  /** Deletes a value when the transaction commits. */
  delete(key: string): void;
}

/** Each write checks the TTL, because a map that only reads doesn't use it. */
const MAP_OPTIONS: OptionRules<MapOptions<unknown>> = { ttl: anyValue, schema: schemaOf };
const UPDATE_OPTIONS: OptionRules<UpdateOptions<unknown>> = { initial: anyValue };
/** A map has no `ifValue`, because equal values can have different JSON. */
const { ifValue: _set, ...MAP_SET_OPTIONS } = SET_OPTIONS;
const { ifValue: _delete, ...MAP_DELETE_OPTIONS } = DELETE_OPTIONS;

const IF_EXISTING = ['XX', 'KEEPTTL'];

/**
 * The keys with one prefix, whose values are stored as JSON.
 * @typeParam Input what the schema accepts, if it transforms values
 */
export class TypedMap<T, Input = never> {
  readonly prefix: string;
  private readonly caller: Caller;
  private readonly options: MapOptions<T>;
  private readonly texts: Values<string>;
  private readonly holders: Holders;

  constructor(caller: Caller, prefix: string, options: MapOptions<T>) {
    if (typeof prefix !== 'string') throw new UsageError('the prefix must be text');
    this.prefix = prefix;
    this.caller = caller;
    this.options = checkedOptions('map', options, MAP_OPTIONS);
    this.texts = new Values(caller, asText);
    this.holders = Holders.of(caller);
  }

  /**
   * Reads a value.
   * @returns null if the key doesn't exist
   * @throws UsageError if the value isn't JSON, fails the schema, or has a whole number that
   *   JavaScript would round
   */
  async get(key: string): Promise<T | null> {
    const text = await this.texts.get(this.fullKey(key));
    return text === null ? null : this.parsed(key, text);
  }

  /**
   * Reads several values at one instant, so the result has all of a transaction or nothing.
   * @returns a value for each key, in the same order; null for a missing key
   * @throws UsageError as `get` does; ReplyError beyond the limits on a command's keys and its reply
   */
  async getMany(keys: readonly string[]): Promise<(T | null)[]> {
    const given = [...listOf(keys, 'the keys')];
    if (given.length === 0) return [];
    const command = ['MGET', ...given.map((key) => keyOf(this.fullKey(key)))];
    const replies = listIn(await this.caller.ask(command));
    return await decodeAll(replies, (reply, i) =>
      reply.kind === 'bulk' ? this.decoded(given[i]!, reply.bytes) : null,
    );
  }

  /**
   * Stores a value as JSON. A key that this client holds stays held, unless the `ttl` of this call or of
   * the map is longer than that of `hold`: such a value outlasts the holder.
   * @returns false if a condition didn't hold, and nothing was written
   * @throws UsageError if the schema rejects the value
   */
  async set(
    key: string,
    value: T | Input,
    options: Omit<SetOptions, 'ifValue'> = {},
  ): Promise<boolean> {
    options = checkedOptions('map.set', options, MAP_SET_OPTIONS);
    const text = this.jsonOf(key, value);
    const full = this.fullKey(key);
    const write = ['SET', keyOf(full), text];
    const args = this.keepsTtl(options)
      ? sentBy('map.set', this.keepingTtl(write, options))
      : [...write, ...wordsOf(this.withTtl(options))];
    const check = this.check(key, text);
    const pending = isPromise(check) ? check : undefined;
    const { caller, holders } = this;
    const holder = holders.find(full);
    // A value that is meant to outlast the holder must not go with its release.
    const outlasts = holder !== null && this.ttlMsOf(options) > holder.key.ttlMs;
    if (outlasts) holder.isOutlasted = true;
    if (holder === null || (outlasts && !this.keepsTtl(options))) {
      const checked = holder === null ? pending : allOf(pending, holder.checked);
      return isSet(write, (await caller.ask(args, undefined, checked)).take().value);
    }
    const otherwise = async () => isSet(write, await caller.askDirectly(args));
    // `keepTtl` must keep the TTL of such a value, so it doesn't take the key back.
    const ifNotLost = options.keepTtl && holder.isOutlasted ? () => true : null;
    return await holders
      .set(full, { text, check: pending }, conditionIn(options) ?? ifNotLost, otherwise)
      .catch(failingAs(args[0]!));
  }

  /**
   * Replaces a value by what `change` makes of it. If another client writes it meanwhile, `change` is
   * called again with the new value: so no update is lost. The updates of one client on one key run one
   * at a time. docs/reference/client.md says what is stored if a schema hides or transforms data.
   * A key that this client holds stays held, unless the map's `ttl` is longer than that of `hold`.
   * @param change returns null to delete the key
   * @returns the new value; null if there is none
   * @throws ConflictError after 100 attempts; UsageError if the schema rejects the new value or would
   *   change it again with each update, or if stored data would be rounded or lost unseen
   */
  update(
    key: string,
    change: (value: T) => T | Promise<T>,
    options: { readonly initial: T },
  ): Promise<T>;
  /** The result is null if the key is missing and there is no `initial`, or if `change` returns null. */
  update(
    key: string,
    change: (value: T) => T | null | Promise<T | null>,
    options?: UpdateOptions<T>,
  ): Promise<T | null>;
  async update(
    key: string,
    change: (value: T) => T | null | Promise<T | null>,
    options: UpdateOptions<T> = {},
  ): Promise<T | null> {
    const full = this.fullKey(key);
    checkFunction(change, 'the change');
    const initial = copied(checkedOptions('update', options, UPDATE_OPTIONS).initial);
    const ttlWords = wordsOf(this.withTtl({ keepTtl: true }));
    const target: UpdateTarget = {
      key: full,
      parse: (text) => this.parsed(key, text),
    };
    /** The old and the new value of the latest run, if it writes. */
    let texts: readonly [string | null, string | null] = [null, null];
    return await transact(this.caller, {
      commit: (run) =>
        run.hasWrites && this.holders.find(full) !== null
          ? this.holders.update(full, ...texts, this.ttlMsOf({}), () => run.commit())
          : run.commit(),
      method: 'map.update',
      keys: [full],
      conflict: `${full}: other clients kept changing it. Nothing was written.`,
      body: async (run) => {
        const { value: bytes } = await run.read(full);
        const present = bytes === null ? null : storedText(bytes, full);
        const stored = present ?? this.holders.textBeforeEnd(full, this.ttlMsOf({}));
        if (stored === null && initial === undefined) return null;
        // `change` may modify its argument, and may run again.
        const old = stored === null ? copied(initial!) : await this.parsed(key, stored);
        const update = this.options.schema && (await SchemaUpdate.begin(target, stored, old));
        const returned = await change(update ? update.argument : old);
        if (returned === null) {
          texts = [present, null];
          run.write(['DEL', full]);
          return null;
        }
        const { text, value } = update
          ? await update.finish(returned)
          : { text: this.jsonOf(key, returned), value: returned };
        if (stored !== null) checkDigits(full, stored, text);
        texts = [present, text];
        run.write(['SET', full, text, ...ttlWords]);
        return value;
      },
    });
  }

  /**
   * Stores a value for as long as this process lives and reaches the cluster, or until it is released.
   * It replaces any value that the key has, also that of another holder.
   * @throws UsageError if the schema rejects the value
   */
  async hold(
    key: string,
    value: T | Input,
    options: HoldOptions = {},
  ): Promise<HeldKey<T | Input>> {
    const encode = (one: T | Input) => {
      const text = this.jsonOf(key, one);
      const check = this.check(key, text);
      return { text, check: isPromise(check) ? check : undefined };
    };
    const { caller } = this;
    const target = { caller, name: this.fullKey(key), mapTtl: this.options.ttl, encode };
    return await HeldKey.open(target, value, options);
  }

  /**
   * Deletes a key, and releases it if this client holds it.
   * @returns true if the key existed and the conditions held
   */
  async delete(key: string, options: Omit<DeleteOptions, 'ifValue'> = {}): Promise<boolean> {
    const { caller, holders } = this;
    const full = this.fullKey(key);
    const checked = checkedOptions('map.delete', options, MAP_DELETE_OPTIONS);
    const ordinary = () => this.texts.delete(full, checked);
    if (holders.find(full) === null) return await ordinary();
    if (checked.ifRevision !== undefined) return await holders.releaseIf(full, ordinary);
    return await holders
      .delete(full, async () => plainReply(await caller.askDirectly(['DEL', full])) === 1)
      .catch(failingAs('DEL'));
  }

  /**
   * Iterates over the keys and values, in the order of `db.keys`. It reads pages, so it isn't a snapshot,
   * even in a transaction: use `getMany` for that.
   * Its user needs the commands `SCAN` and `MGET`. Without `STRLEN` and `GETRANGE`, the size of a page is
   * only an estimate.
   * @throws UsageError for an invalid value, or the error of a schema function. With options, these
   *   errors and no others have the field `key`, which includes the map's prefix
   */
  entries(
    options?: PageOptions<string | Uint8Array>,
  ): AsyncGenerator<[string, T], void, undefined> {
    return this.entriesIn(copiedOptions(options));
  }

  private async *entriesIn(
    options?: PageOptions<string | Uint8Array>,
  ): AsyncGenerator<[string, T], void, undefined> {
    const { caller, prefix } = this;
    const range = rangeOf('entries', options, (after) =>
      // Bytes come from the error for a key that isn't UTF-8, and include the prefix.
      after instanceof Uint8Array ? after : prefix + textOf(after, 'after'),
    );
    const pages = new ValuePages(caller, 'map.entries').withPrefix(prefix, range);
    for await (const page of range.isResumable ? failingWithoutKey(pages) : pages) {
      for (const [name, bytes] of page) {
        const key = keyText(name).slice(prefix.length);
        let value: T | Promise<T>;
        try {
          value = this.decoded(key, bytes);
          if (isPromise(value)) value = await value;
        } catch (error) {
          throw naming(prefix + key, error, range.isResumable);
        }
        yield [key, value];
      }
    }
  }

  /** Follows all changes from now on. Resolves once no later change can be missed. */
  async changes(options: FeedOptions = {}): Promise<Feed<TypedChange<T>>> {
    return Feed.open(this.caller, this.prefix, options, async (change) => {
      const key = keyText(change.key).slice(this.prefix.length);
      const { event, next, revision } = change;
      const value = change.value === null ? null : await this.decoded(key, change.value);
      return { key, event, value, revision, next };
    });
  }

  /**
   * A copy in memory that follows all changes. Resolves once it is complete. It has the keys that its
   * user may read, and that user needs the commands `SCAN`, `KEYREV` and `CHANGES`.
   */
  async mirror(options: MirrorOptions<T> = {}): Promise<Mirror<T>> {
    const { caller, prefix } = this;
    const parse = (text: string, key: string) => parsed(this.options.schema, text, key);
    return await Mirror.open({ caller, prefix, isOneKey: false, parse }, options);
  }

  /** For `tx.in`. @internal */
  viewIn(run: TransactionRun, scope: TransactionScope): MapInTransaction<T, Input> {
    const read = async (key: string): Promise<T | null> => {
      const text = await scope.get(this.fullKey(key));
      return text === null ? null : this.parsed(key, text);
    };
    const get = async (key: string) => await run.tracked(read(key));
    const view: MapInTransaction<T, Input> = {
      get,
      getMany: async (keys) => await Promise.all(Array.from(listOf(keys, 'the keys'), get)),
      set: (key, value, given) => {
        const options = checkedOptions('set in a transaction', given, TTL_OPTIONS);
        const text = this.jsonOf(key, value);
        const check = this.check(key, text);
        run.checkBeforeCommit(isPromise(check) ? check : undefined);
        const full = this.fullKey(key);
        const own = this.withTtl(options);
        if (!this.keepsTtl(options)) return scope.store(full, text, own);
        run.write(['SET', full, text, ...IF_EXISTING]);
        scope.store(full, text, { ...own, ifAbsent: true });
      },
      delete: (key) => scope.delete(this.fullKey(key)),
    };
    return limitArguments('map', view, { get: 1, getMany: 1, set: 3, delete: 1 });
  }

  /** The key with the map's prefix. @throws UsageError */
  private fullKey(key: string): string {
    return this.prefix + textOf(key, 'the key');
  }

  /** Adds the map's TTL to the options, unless they have their own. */
  private withTtl(options: SetOptions): SetOptions {
    const ttl = options.ttl ?? this.options.ttl;
    if (options.keepTtl && options.ttl !== undefined) throw new UsageError('keepTtl excludes ttl');
    return ttl === undefined ? options : { ...options, ttl, keepTtl: undefined };
  }

  /** The TTL of a write with these options; 0 if it has none. */
  private ttlMsOf(options: SetOptions): number {
    const ttl = options.ttl ?? this.options.ttl;
    return ttl == null ? 0 : msOf(ttl, 'ttl');
  }

  /** Whether an existing key is to keep its TTL, while a new one gets that of the map. */
  private keepsTtl(options: SetOptions): boolean {
    const { ifAbsent, keepTtl, ttl } = options;
    return Boolean(keepTtl) && !ifAbsent && ttl === undefined && this.options.ttl !== undefined;
  }

  /** The request for `keepsTtl`: two writes, of which exactly one takes effect. */
  private keepingTtl(write: readonly Argument[], options: SetOptions): readonly Argument[] {
    const { ifRevision: revision } = options;
    const ifNew = wordsOf(this.withTtl({ ifAbsent: true }));
    const guards = revision === undefined ? [] : [{ key: write[1]!, revision }];
    return transactionRequest(
      [
        [...write, ...IF_EXISTING],
        [...write, ...ifNew],
      ],
      guards,
    );
  }

  private jsonOf(key: string, value: unknown): string {
    return jsonOf(value, this.fullKey(key), JSON.stringify(key));
  }

  private decoded(key: string, bytes: Uint8Array): T | Promise<T> {
    return this.parsed(key, storedText(bytes, this.prefix + key));
  }

  private parsed(key: string, text: string): T | Promise<T> {
    return parsed(this.options.schema, text, this.prefix + key);
  }

  /** Throws if the schema would reject this JSON on a read. The schema's result isn't stored, because a
   *  schema may transform the value. */
  private check(key: string, text: string): unknown {
    return this.options.schema === undefined ? undefined : this.parsed(key, text);
  }
}

limitArguments('map', TypedMap.prototype, {
  get: 1,
  getMany: 1,
  set: 3,
  update: 3,
  hold: 3,
  delete: 2,
  entries: 1,
  changes: 1,
  mirror: 1,
  viewIn: ANY,
});

/** Whether the request of `set` has written its value. @throws ReplyError */
function isSet(write: readonly Argument[], reply: RespValue): boolean {
  if (reply.kind === 'array') checkReplies([write, write], reply.items);
  return reply.kind !== 'null';
}

/** The condition of `set`, for a held key; null if it has none. */
function conditionIn(options: SetOptions): Condition | null {
  const { ifAbsent, ifRevision } = options;
  if (ifRevision !== undefined) return (present) => present?.revision === Number(ifRevision);
  return ifAbsent ? (present) => present === null : null;
}

/** Gives the error of a holder's write the `command` that the same call has for any other key. */
function failingAs(command: Argument): (error: unknown) => never {
  return (error) => {
    throw isOutage(error) || error instanceof ReplyError
      ? Object.assign(error, { command })
      : error;
  };
}

/** Refuses an update that would store a number with other digits than it had. @throws UsageError */
function checkDigits(key: string, stored: string, text: string): void {
  const digits = roundedNumberIn(stored, text);
  if (digits === null) return;
  const problem = `it has ${digits}, which a JavaScript number can't hold. Store such numbers as strings.`;
  throw withKey(key, new UsageError(`${key} was not updated: ${problem}`));
}
