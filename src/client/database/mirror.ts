import { native } from '../../base/bytes/native.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import { type Change, type PositionOrigin, TooOldError } from '../changes.ts';
import { limitArguments } from '../checks/argument-counts.ts';
import { checkedOptions, listener, type OptionRules } from '../checks/option-check.ts';
import { type Caller, catchRejection } from '../context/caller.ts';
import { Cancellation } from '../context/cancellation.ts';
import { keyText, storedText } from '../context/codec.ts';
import { isOutage } from '../context/outage.ts';
import { UnavailableError } from '../errors.ts';
import { copyKey, copyPrefix } from './prefix-copy.ts';
import type { TypedChange } from './typed-map.ts';

/** The options of `map.mirror`. */
export interface MirrorOptions<T> {
  /**
   * Called after each change of the copy, and not awaited. The copy then has all changes of the same
   * transaction.
   */
  readonly onChange?: (change: TypedChange<T>) => void;
  /** Called if a value is invalid and was left out, `onChange` has failed, or the copy can't follow the
   *  cluster. The mirror goes on by itself. Default: a process warning. */
  readonly onProblem?: (error: Error) => void;
  /** Called when `isCurrent` has become true again, as after an outage. */
  readonly onCurrent?: () => void;
}

const OPTIONS: OptionRules<MirrorOptions<unknown>> = {
  onChange: listener,
  onProblem: listener,
  onCurrent: listener,
};

/** The keys that a mirror copies. */
export interface Mirrored<T> {
  readonly caller: Caller;
  readonly prefix: string;
  /** Whether it copies only the key that equals the prefix. */
  readonly isOneKey: boolean;
  /** Converts a stored value. It throws or rejects if the value is invalid. */
  parse(text: string, key: string): T | Promise<T>;
}

interface Copied<T> {
  readonly value: T;
  /** The revision of the key's last change. */
  readonly revision: number;
  /** The checksum of the stored value. The revision can't tell whether the value has changed: a new TTL
   *  raises it, and after a restore the same revision may have another value. */
  readonly checksum: number;
}

const PAUSE_MS = 500;
/** The longest pause between retries. It is long because a refusal, such as a missing permission, tends
 *  to last. */
const PAUSE_MAX_MS = 30_000;

/**
 * A read-only copy of a `TypedMap` in memory. It follows the cluster within milliseconds, and has all of
 * a transaction or nothing. In an outage it keeps its last values. If it has missed changes, as after a
 * restore, it loads the keys again and calls `onChange` for those that differ.
 */
export class Mirror<T> implements Iterable<[string, T]> {
  private readonly source: Mirrored<T>;
  private readonly options: MirrorOptions<T>;
  private readonly closing: Cancellation;
  private copies = new Map<string, Copied<T>>();
  private origin: PositionOrigin = { clusterId: null };
  /** Whether the copy may have missed changes, and hasn't caught up since. */
  private isBehind = false;

  static async open<T>(source: Mirrored<T>, options: MirrorOptions<T>): Promise<Mirror<T>> {
    const mirror = new Mirror(source, checkedOptions('mirror', options, OPTIONS));
    try {
      void mirror.follow(await mirror.load());
    } catch (error) {
      mirror.close();
      throw error;
    }
    return mirror;
  }

  private constructor(source: Mirrored<T>, options: MirrorOptions<T>) {
    this.source = source;
    this.options = options;
    this.closing = new Cancellation(source.caller.activity.ending);
  }

  /**
   * The value in the copy; undefined if the key is missing or its value is invalid. All readers get the
   * same object, so **don't modify it**: use `toSorted`, not `sort`.
   */
  get(key: string): T | undefined {
    return this.copies.get(key)?.value;
  }

  /** Whether the copy has this key. */
  has(key: string): boolean {
    return this.copies.has(key);
  }

  get size(): number {
    return this.copies.size;
  }

  /**
   * Whether the copy follows the cluster, for a readiness check. It is false from the report of an outage
   * (after five to ten seconds) or a refusal until the copy has caught up, while it loads again, and
   * after `close`.
   */
  get isCurrent(): boolean {
    return !this.isBehind && !this.closing.aborted;
  }

  /** The keys of the copy, each with its value. */
  *[Symbol.iterator](): Generator<[string, T], void, undefined> {
    for (const [key, { value }] of this.copies) yield [key, value];
  }

  /** Stops following the cluster. The copy stays readable. */
  close(): void {
    this.closing.cancel(null);
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  /**
   * Loads all keys, replacing the copy.
   * @returns the revision of the first change that the new copy lacks
   */
  private async load(): Promise<number> {
    const { caller, isOneKey, prefix } = this.source;
    const copy = isOneKey ? copyKey : copyPrefix;
    const { entries, hasGap, next, origin } = await copy(caller, prefix);
    if (hasGap)
      this.reportLag(
        'changes are forgotten faster than they are read, or permissions have changed',
      );
    const copies = new Map<string, Copied<T>>();
    for (const entry of entries) {
      const copied = await this.copyOf(entry);
      if (copied !== null) copies.set(this.keyOf(entry), copied);
    }
    this.copies = copies;
    this.origin = origin;
    return next;
  }

  /** Loads the copy again after changes were missed, and reports the differences as changes. */
  private async reload(): Promise<number> {
    const before = this.copies;
    const next = await this.load();
    const differs = (event: Change['event'], key: string, value: T | null, revision: number) =>
      this.notify({ key, event, value, revision, next });
    for (const [key, { checksum, revision, value }] of this.copies) {
      if (before.get(key)?.checksum !== checksum) differs('set', key, value, revision);
    }
    for (const key of before.keys()) if (!this.copies.has(key)) differs('del', key, null, next - 1);
    return next;
  }

  /** Applies changes to the copy until the mirror is closed. Never rejects, and never keeps the process
   *  running. */
  private async follow(first: number): Promise<void> {
    const { closing } = this;
    let from: number | null = first;
    let pauseMs = PAUSE_MS;
    while (!closing.aborted) {
      try {
        from ??= await this.reload();
        for await (const changes of this.revisionsFrom(from)) {
          await this.apply(changes);
          from = changes.at(-1)!.next;
          pauseMs = PAUSE_MS;
        }
        return;
      } catch (error) {
        if (closing.aborted) return;
        if (!this.isBehind) pauseMs = PAUSE_MS;
        this.isBehind = true;
        // The cluster has forgotten changes or was replaced, or the user may read other keys now.
        if (error instanceof TooOldError) from = null;
        else {
          this.report(error);
          await this.source.caller.timers.pauseInBackground(pauseMs, closing);
          pauseMs = isOutage(error) ? PAUSE_MS : Math.min(2 * pauseMs, PAUSE_MAX_MS);
        }
      }
    }
  }

  /** Yields the changes from a revision on, grouped by the command or transaction that made them. */
  private async *revisionsFrom(from: number): AsyncGenerator<readonly Change[], void> {
    const { caller, prefix } = this.source;
    let isInOutage = false;
    const onTrouble = (reason: string | null) => {
      isInOutage = reason !== null;
      if (reason !== null) this.reportLag(reason);
    };
    const catchUp = {
      isWanted: () => this.isBehind && !isInOutage,
      done: () => {
        this.isBehind = isInOutage;
        if (!isInOutage) this.callListener(() => this.options.onCurrent?.());
      },
    };
    let changes: Change[] = [];
    const options = { catchUp, from, onTrouble, signal: this.closing };
    for await (const change of caller.client.follow(prefix, options, this.origin)) {
      changes.push(change);
      if (change.next === change.revision) continue;
      yield changes;
      changes = [];
    }
  }

  /**
   * A schema may be asynchronous. So all values are checked first, and then the copy changes in one
   * step.
   */
  private async apply(changes: readonly Change[]): Promise<void> {
    const checked: (Copied<T> | null)[] = [];
    for (const change of changes) checked.push(await this.copyOf(change));
    const { copies } = this;
    const applied: TypedChange<T>[] = [];
    for (const [i, change] of changes.entries()) {
      const { event, next, revision } = change;
      if (event === 'expire') continue;
      const key = this.keyOf(change);
      if (this.source.isOneKey && key !== '') continue;
      const copied = checked[i]!;
      const isInvalid = event === 'set' && copied === null;
      if (isInvalid && !copies.has(key)) continue;
      if (event === 'flushall') copies.clear();
      else if (copied === null) copies.delete(key);
      else copies.set(key, copied);
      applied.push({
        key,
        event: isInvalid ? 'del' : event,
        value: copied?.value ?? null,
        revision,
        next,
      });
    }
    for (const change of applied) this.notify(change);
  }

  /** Parses a stored value for the copy. @returns null if there is no value, or an invalid one */
  private async copyOf(
    stored: Pick<Change, 'key' | 'value' | 'revision'>,
  ): Promise<Copied<T> | null> {
    const { key, revision, value } = stored;
    if (value === null) return null;
    try {
      return {
        value: await this.source.parse(storedText(value, key), keyText(key)),
        revision,
        checksum: native.crc32(value, 0, value.length, 0),
      };
    } catch (error) {
      this.report(error);
      return null;
    }
  }

  private keyOf({ key }: Pick<Change, 'key'>): string {
    return utf8Decode(key).slice(this.source.prefix.length);
  }

  private notify(change: TypedChange<T>): void {
    this.callListener(() => this.options.onChange?.(change));
  }

  private callListener(call: () => unknown): void {
    if (this.closing.aborted) return;
    try {
      catchRejection(call(), (error) => this.report(error));
    } catch (error) {
      this.report(error);
    }
  }

  private reportLag(reason: string): void {
    this.isBehind = true;
    this.report(new UnavailableError(`the mirror may be out of date: ${reason}`));
  }

  private report(error: unknown): void {
    const { caller, prefix } = this.source;
    caller.report(`${prefix}*`, error, this.options.onProblem);
  }
}

limitArguments('mirror', Mirror.prototype, { get: 1, has: 1, close: 0 });
