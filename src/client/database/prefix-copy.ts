import { byteString } from '../../base/bytes/bytes.ts';
import { utf8Encode } from '../../base/bytes/utf8.ts';
import { type PositionOrigin, replyOf } from '../changes.ts';
import type { Caller } from '../context/caller.ts';
import { withoutDoubt } from '../context/outage.ts';
import { ReplyError, UnavailableError } from '../errors.ts';
import type { Argument } from '../requests/argument.ts';
import { valueAndRevisionOf } from '../requests/transaction.ts';
import { keysWith } from '../values/key-scan.ts';
import { type StoredEntry, ValuePages } from '../values/value-pages.ts';

/** All keys with a prefix, as they were at one moment. */
export interface PrefixCopy {
  readonly entries: readonly StoredEntry[];
  /** The revision of the first change that the copy lacks. */
  readonly next: number;
  readonly origin: PositionOrigin;
  /** CHANGES has answered TOOOLD during the copy, so it must be made again. */
  readonly hasGap: boolean;
}

/** The pause between two requests to a node that lags behind. */
const PAUSE_MS = 20;
/** The changes are read once for this many copied keys. A long value counts as several keys. */
const KEYS_PER_READ = 256;
const BYTES_PER_KEY = 1024;

/**
 * Copies all keys with a prefix. The pages are read at different times, so together they may have half
 * of a transaction. Replaying the changes that were made meanwhile corrects that.
 */
export async function copyPrefix(caller: Caller, prefix: string): Promise<PrefixCopy> {
  const changes = new RecentChanges(caller, prefix);
  const first = await changes.begin();
  const origin = caller.client.origin();
  // The keys are listed with a linearizable read, because a stale one could miss a key that was written
  // before the replayed changes begin.
  const fresh = { ask: (args: readonly Argument[]) => caller.ask(args, { reads: 'index' }) };
  const pages: Uint8Array[][] = [];
  for await (const page of keysWith(fresh, prefix)) {
    pages.push(page);
    changes.advance(page.length);
  }
  const entries = new Map<string, StoredEntry>();
  let newest = 0;
  try {
    const values = new ValuePages(caller, 'map.mirror', { hasRevisions: true });
    for await (const page of values.of(pages.flat())) {
      for (const entry of page) {
        entries.set(byteString(entry.key), entry);
        newest = Math.max(newest, entry.revision);
      }
      changes.advance(
        page.length,
        page.reduce((sum, { value }) => sum + (value?.length ?? 0), 0),
      );
    }
  } catch (error) {
    throw withoutDoubt(error);
  }
  await changes.finish(newest);
  changes.applyTo(entries);
  const { hasGap, next } = changes;
  return { entries: [...entries.values()], next: hasGap ? first : next, origin, hasGap };
}

/** Copies one key, without listing the others that begin with its name. */
export async function copyKey(caller: Caller, key: string): Promise<PrefixCopy> {
  const first = await new RecentChanges(caller, key).begin();
  const origin = caller.client.origin();
  const found = valueAndRevisionOf(await caller.command(['GETREV', key], { reads: 'index' }));
  const next = Math.max(first, found.revision + 1);
  return { entries: [{ key: utf8Encode(key), ...found }], next, origin, hasGap: false };
}

/** The changes during a copy. They are read beside its pages, before a busy cluster forgets them. */
class RecentChanges {
  next = 0;
  hasGap = false;
  private readonly caller: Caller;
  private readonly prefix: string;
  private readonly latest = new Map<string, StoredEntry>();
  private wasFlushed = false;
  private reading: Promise<void> | null = null;
  private keysSinceRead = 0;

  constructor(caller: Caller, prefix: string) {
    this.caller = caller;
    this.prefix = prefix;
  }

  async begin(): Promise<number> {
    this.next = (await this.ask('NOW')).next;
    return this.next;
  }

  /** Called when the copy has got more keys. A read that fails here is retried by `finish`. */
  advance(keys: number, bytes = 0): void {
    this.keysSinceRead += keys + bytes / BYTES_PER_KEY;
    if (this.keysSinceRead < KEYS_PER_READ || this.reading !== null || this.hasGap) return;
    this.keysSinceRead = 0;
    const done = () => {
      this.reading = null;
    };
    this.reading = this.read().then(done, done);
  }

  /** Reads all changes so far, and at least those up to this revision. */
  async finish(revision: number): Promise<void> {
    const { caller, prefix } = this;
    await this.reading;
    const newest = Math.max(revision, (await this.ask('NOW')).next - 1);
    for (let movedAtMs = caller.nowMs; this.next <= newest;) {
      const from = this.next;
      await this.read();
      if (this.hasGap) return;
      if (this.next > from) movedAtMs = caller.nowMs;
      else if (caller.nowMs - movedAtMs < caller.timeoutMs) {
        await caller.whileWaiting(() => caller.timers.pause(PAUSE_MS));
      } else throw new UnavailableError(`${prefix}*: no node has the latest changes`);
    }
  }

  applyTo(entries: Map<string, StoredEntry>): void {
    // Changes before a gap may be older than the pages.
    if (this.hasGap) return;
    if (this.wasFlushed) entries.clear();
    for (const [key, change] of this.latest) entries.set(key, change);
  }

  private async read(): Promise<void> {
    const reply = await this.ask(String(this.next)).catch((error: unknown) => {
      if (error instanceof ReplyError && error.replyCode === 'TOOOLD') return null;
      throw error;
    });
    this.hasGap = reply === null;
    if (reply === null) return;
    for (const change of reply.changes) {
      if (change.event === 'flushall') {
        this.latest.clear();
        this.wasFlushed = true;
      } else if (change.event !== 'expire') this.latest.set(byteString(change.key), change);
    }
    this.next = Math.max(this.next, reply.next);
  }

  private async ask(from: string) {
    return replyOf(await this.caller.command(['CHANGES', this.prefix, 'FROM', from]));
  }
}
