import { type Change, type ChangesOptions, replyOf } from '../changes.ts';
import { argumentOf } from './arguments.ts';
import { type Caller, catchRejection } from './caller.ts';
import { Cancellation } from './cancellation.ts';
import type { OptionNames } from './unknown-options.ts';

export type FeedOptions = ChangesOptions;

const OPTIONS: OptionNames<FeedOptions> = { from: true, signal: true, onTrouble: true };

/** The abort reason of a `Feed` that its reader has closed. */
const CLOSED = Symbol('closed');

/**
 * Changes of keys, one after the other, without a gap:
 *
 *     await using changes = await db.changes('config:');
 *     for await (const { key, value } of changes) …
 */
export class Feed<T> implements AsyncIterable<T> {
  private readonly caller: Caller;
  private readonly source: AsyncIterable<Change>;
  private readonly convert: (change: Change) => T | Promise<T>;
  private readonly cancellation: Cancellation;
  /** The first revision whose changes the feed returns. */
  readonly from: number;

  /** Opens a feed. It resolves once no change after this call can be missed. */
  static async open<T>(
    caller: Caller,
    prefix: string,
    options: FeedOptions,
    convert: (change: Change) => T | Promise<T>,
  ): Promise<Feed<T>> {
    const given = argumentOf(prefix, 'the prefix');
    caller.options.check('changes', options, OPTIONS);
    const warn = (reason: string | null) => {
      if (reason !== null) caller.report(`${prefix}*`, `changes are delayed: ${reason}`);
    };
    const { onTrouble: listener = warn, signal } = options;
    const onTrouble = (reason: string | null) =>
      catchRejection(listener?.(reason), (error) => caller.report(`${prefix}*`, error));
    const now = ['CHANGES', '', 'FROM', 'NOW'];
    const from = options.from ?? replyOf(await caller.command(now, signal ? { signal } : {})).next;
    const cancellation = new Cancellation(signal, caller.activity.ending);
    const source = caller.client.changes(given, { from, onTrouble, signal: cancellation });
    return new Feed(caller, source, convert, cancellation, from);
  }

  private constructor(
    caller: Caller,
    source: AsyncIterable<Change>,
    convert: (change: Change) => T | Promise<T>,
    cancellation: Cancellation,
    from: number,
  ) {
    this.caller = caller;
    this.source = source;
    this.convert = convert;
    this.cancellation = cancellation;
    this.from = from;
  }

  /**
   * Iterates over the changes.
   * @throws TooOldError if the reader was so slow that the cluster has forgotten changes
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    const release = this.caller.host.keepRunning();
    try {
      yield* this.inBackground();
    } finally {
      release();
    }
  }

  /** @deprecated Internal. */
  async *inBackground(): AsyncGenerator<T, void, undefined> {
    try {
      for await (const change of this.source) yield await this.convert(change);
    } catch (error) {
      const { ending } = this.caller.activity;
      if (error !== CLOSED && !(ending.aborted && error === ending.reason)) throw error;
    } finally {
      this.cancellation.detach();
    }
  }

  /** Ends the iteration. */
  close(): void {
    this.cancellation.cancel(CLOSED);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}
