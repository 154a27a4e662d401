import { utf8Decode } from '../../base/bytes/utf8.ts';
import { type Change, type ChangesOptions, type PositionOrigin, replyOf } from '../changes.ts';
import { limitArguments } from '../checks/argument-counts.ts';
import { argumentOf } from '../checks/arguments.ts';
import { CHANGES_OPTIONS } from '../checks/command-checks.ts';
import { checkedOptions } from '../checks/option-check.ts';
import { type Caller, catchRejection } from '../context/caller.ts';
import { Cancellation } from '../context/cancellation.ts';
import type { Argument } from '../requests/argument.ts';

/** The options of `db.changes` and `map.changes`. */
export type FeedOptions = ChangesOptions;

/** The abort reason of a `Feed` that its reader has closed. */
const CLOSED = Symbol('closed');

/** What a feed gives its reader next: a converted change, or the error of converting one. */
type Item<T> = { readonly value: T } | { readonly error: unknown };

/**
 * Changes of keys, one after the other, without a gap:
 *
 *     await using changes = await db.changes('config:');
 *     for await (const { key, value } of changes) …
 *
 * It has a connection only while a loop runs. After a `break` or an error, the next loop goes on with the
 * next change.
 */
export class Feed<T> implements AsyncIterable<T> {
  private readonly caller: Caller;
  private readonly prefix: Argument;
  private readonly options: FeedOptions;
  private readonly convert: (change: Change) => T | Promise<T>;
  private readonly closing = new Cancellation();
  /** The first revision whose changes the feed returns. */
  readonly from: number;
  /** The revision at which the next loop goes on, and how many of its changes were handled. */
  private position: { readonly next: number; readonly handled: number };
  private readonly origin: PositionOrigin;
  /** The errors of invalid values. They wait for the end of their revision, so that a reader who resumes
   *  at their `next` neither meets them again nor misses a valid change. */
  private readonly errors: unknown[] = [];
  /** The iteration that all running loops share; null if there is none. */
  private source: AsyncGenerator<Item<T>, void, undefined> | null = null;
  private loops = 0;

  /** Opens a feed. It resolves once no change after this call can be missed. */
  static async open<T>(
    caller: Caller,
    prefix: string,
    options: FeedOptions,
    convert: (change: Change) => T | Promise<T>,
  ): Promise<Feed<T>> {
    const given = argumentOf(prefix, 'the prefix');
    const checked = checkedOptions('changes', options, CHANGES_OPTIONS);
    const warn = (reason: string | null) => {
      if (reason !== null) caller.report(`${prefix}*`, `changes are delayed: ${reason}`);
    };
    const { onTrouble: tell = warn, signal } = checked;
    const onTrouble = (reason: string | null) =>
      catchRejection(tell?.(reason), (error) => caller.report(`${prefix}*`, error));
    const now = ['CHANGES', '', 'FROM', 'NOW'];
    const from = checked.from ?? replyOf(await caller.command(now, signal ? { signal } : {})).next;
    return new Feed(caller, given, { ...checked, onTrouble }, convert, from);
  }

  private constructor(
    caller: Caller,
    prefix: Argument,
    options: FeedOptions,
    convert: (change: Change) => T | Promise<T>,
    from: number,
  ) {
    this.caller = caller;
    this.prefix = prefix;
    this.options = options;
    this.convert = convert;
    this.from = from;
    this.position = { next: from, handled: 0 };
    // A stored position doesn't say which cluster it is from.
    this.origin = from === options.from ? { clusterId: null } : caller.client.origin();
  }

  /**
   * Iterates over the changes.
   * @throws TooOldError if the cluster has forgotten changes that the reader hasn't got yet, or was
   *   replaced, or the user may read other keys now; for an invalid value, its error with the fields
   *   `key`, `revision` and `next`
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    const release = this.caller.timers.keepRunning();
    this.source ??= this.items();
    const { source } = this;
    this.loops++;
    try {
      for (let step = await source.next(); !step.done; step = await source.next()) {
        if ('error' in step.value) throw step.value.error;
        yield step.value.value;
      }
    } catch (error) {
      const { ending } = this.caller.activity;
      if (error !== CLOSED && !(ending.aborted && error === ending.reason)) throw error;
    } finally {
      release();
      if (--this.loops === 0) {
        this.source = null;
        await source.return();
      }
    }
  }

  /** Follows the changes from `position` on. */
  private async *items(): AsyncGenerator<Item<T>, void, undefined> {
    const { caller, options, origin, prefix } = this;
    const { next: from } = this.position;
    let skipped = this.position.handled;
    if (this.closing.aborted) return;
    const signal = new Cancellation(options.signal, this.closing, caller.activity.ending);
    try {
      yield* this.dueErrors();
      const changes = caller.client.follow(prefix, { ...options, from, signal }, origin);
      for await (const change of changes) {
        if (skipped-- > 0) continue;
        const item = await this.itemOf(change);
        const isLast = change.next > change.revision;
        this.position = { next: change.next, handled: isLast ? 0 : this.position.handled + 1 };
        if ('error' in item) this.errors.push(item.error);
        else yield item;
        if (this.errors.length > 0) yield* this.dueErrors();
      }
    } finally {
      signal.detach();
    }
  }

  private *dueErrors(): Generator<Item<T>, void, undefined> {
    while (this.position.handled === 0 && this.errors.length > 0)
      yield { error: this.errors.shift() };
  }

  private async itemOf(change: Change): Promise<Item<T>> {
    try {
      return { value: await this.convert(change) };
    } catch (error) {
      // A schema function may throw anything, even a frozen object, which `Reflect.set` leaves alone.
      if (typeof error !== 'object' || error === null) return { error };
      const place = {
        key: utf8Decode(change.key),
        revision: change.revision,
        next: change.revision + 1,
      };
      for (const [name, value] of Object.entries(place)) Reflect.set(error, name, value);
      return { error };
    }
  }

  /** Ends the iteration. */
  close(): void {
    this.closing.cancel(CLOSED);
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}

limitArguments('feed', Feed.prototype, { close: 0 });
