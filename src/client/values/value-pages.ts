import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { type Caller, unexpected } from '../context/caller.ts';
import { withoutDoubt } from '../context/outage.ts';
import type { Argument } from '../requests/argument.ts';
import { sentBy } from '../requests/method-names.ts';
import { repliesOf, transactionRequest } from '../requests/transaction.ts';
import { type KeyRange, keysWith, nullIfRefused } from './key-scan.ts';
import { halvesOf, KEYS_MAX, mayBeTooLong } from './values.ts';

const PAGE_BYTES_MIN = 256 * 1024;
const PAGE_BYTES_MAX = 8 * 1024 * 1024;
/** A page may be this many times as long as the one before. */
const GROWTH = 4;
/** At the speed of the last page, the next one takes this share of the timeout at most. */
const TIMEOUT_SHARE = 0.2;
/** The most keys that are measured together, after the first `KEYS_MAX`. */
const MEASURED_KEYS_MAX = 2048;
/** The most bytes of values that are read together with their lengths. */
const PREVIEW_BYTES = 128 * 1024;
/** The assumed length of the first values, if they can't be measured. A small map is then one page. */
const FIRST_ESTIMATE_BYTES = Math.floor(PAGE_BYTES_MIN / KEYS_MAX);
/** The same for a listing with revisions, whose caller needs no page to be complete. */
const CAUTIOUS_ESTIMATE_BYTES = PAGE_BYTES_MIN;

/** A key as the cluster has it. */
export interface StoredEntry {
  readonly key: Uint8Array;
  /** The key's value; null if the key is gone, or has a collection. */
  readonly value: Uint8Array | null;
  /** 0 in a listing without revisions. */
  readonly revision: number;
}

interface Item {
  readonly key: Uint8Array;
  revision: number;
  /** The length of the value; null if unknown. */
  readonly length: number | null;
  /** Null until it is read, and if the key is gone or has a collection. */
  value: Uint8Array | null;
}

type Page = (readonly [key: Uint8Array, value: Uint8Array])[];

/**
 * One listing of keys with their values, in pages that are bounded in bytes.
 *
 * No command limits its reply, and earlier values say nothing about later ones. So a transaction measures
 * the values first, and each MGET then asks for as many as fit a page, at least one. For a few keys, that
 * transaction also reads the beginning of each value, so that short values need no further round trip.
 */
export class ValuePages {
  private readonly caller: Caller;
  private readonly method: string;
  private readonly hasRevisions: boolean;
  private pageBytes = PAGE_BYTES_MIN;
  /** False once the cluster has refused to measure, as for a user without STRLEN. */
  private mayMeasure = true;
  /** The mean length of the last page's values. It stands for the lengths that are unknown. */
  private estimateBytes: number;
  private keysMax = KEYS_MAX;

  /** @param method the method of the library that errors name */
  constructor(caller: Caller, method: string, { hasRevisions = false } = {}) {
    this.caller = caller;
    this.method = method;
    this.hasRevisions = hasRevisions;
    this.estimateBytes = hasRevisions ? CAUTIOUS_ESTIMATE_BYTES : FIRST_ESTIMATE_BYTES;
  }

  async *withPrefix(prefix: string, range: KeyRange): AsyncGenerator<Page, void> {
    let left = range.limit;
    // Keys without a value don't count towards the limit. After many of them, more keys are read ahead.
    let skipped = 0;
    for await (const keys of keysWith(this.caller, prefix, range)) {
      for await (const entries of this.of(keys, () => left + skipped)) {
        const page: Page = [];
        for (const { key, value } of entries) if (value !== null) page.push([key, value]);
        yield page.slice(0, left);
        skipped += entries.length - page.length;
        left -= page.length;
        if (left <= 0) return;
      }
    }
  }

  /** Reads these keys. Each page shows one instant. @param wanted how many keys to read ahead at most */
  async *of(
    keys: readonly Uint8Array[],
    wanted: () => number = () => keys.length,
  ): AsyncGenerator<readonly StoredEntry[], void> {
    for (let at = 0; at < keys.length; this.keysMax = MEASURED_KEYS_MAX) {
      const items = await this.measure(keys.slice(at, at + Math.min(this.keysMax, wanted())));
      at += items.length;
      while (items.length > 0) {
        const page = items.splice(0, this.countThatFits(items));
        // Previewed values are read again with the others, so that a page shows one instant.
        if (page.some(({ value }) => value === null)) await this.read(page);
        yield page;
      }
    }
  }

  private async measure(keys: readonly Uint8Array[]): Promise<Item[]> {
    const commands: Argument[][] = keys.map((key) => ['STRLEN', key]);
    if (keys.length <= KEYS_MAX) {
      const last = String(Math.floor(PREVIEW_BYTES / keys.length) - 1);
      for (const key of keys) commands.push(['GETRANGE', key, '0', last]);
      if (this.hasRevisions) commands.push(['KEYREV', ...keys]);
    }
    const replies = this.mayMeasure ? await this.run(commands) : null;
    this.mayMeasure = replies !== null;
    return keys.map((key, i) => {
      const [size, preview] = [replies?.[i], replies?.[keys.length + i]];
      const length = size === undefined ? null : size.kind === 'integer' ? Number(size.value) : 0;
      // Only MGET can tell an empty value from a missing key.
      const isWhole = length !== 0 && preview?.kind === 'bulk' && preview.bytes.length === length;
      const revision = revisionIn(replies?.[2 * keys.length], i);
      return { key, length, revision, value: isWhole ? preview.bytes : null };
    });
  }

  /** @returns null if the cluster refuses the transaction */
  private run(commands: readonly Argument[][]): Promise<readonly RespValue[] | null> {
    return this.caller
      .command(sentBy(this.method, transactionRequest(commands)))
      .then(repliesOf, (error: unknown) => nullIfRefused(withoutDoubt(error)));
  }

  private countThatFits(items: readonly Item[]): number {
    let bytes = 0;
    for (const [i, { length }] of items.entries()) {
      bytes += length ?? this.estimateBytes;
      if (bytes > this.pageBytes || (length === null && i === KEYS_MAX)) return Math.max(1, i);
    }
    return items.length;
  }

  /** Fills in the values of these items, and sizes the next page. */
  private async read(items: readonly Item[]): Promise<void> {
    const { caller } = this;
    const startMs = caller.nowMs;
    const keys = items.map(({ key }) => key);
    const command = ['MGET', ...keys];
    const commands = this.hasRevisions ? [command, ['KEYREV', ...keys]] : [command];
    let bytes = 0;
    try {
      // A transaction is as fresh as the previews, and its timeout isn't blamed on an election.
      const [values, revisions] = await caller.atOnce(this.method, commands);
      if (values?.kind !== 'array') throw unexpected(command, values ?? { kind: 'null' });
      for (const [i, reply] of values.items.entries()) {
        const value = reply.kind === 'bulk' ? reply.bytes : null;
        items[i]!.value = value;
        items[i]!.revision = revisionIn(revisions, i);
        bytes += value?.length ?? 0;
      }
    } catch (error) {
      if (!mayBeTooLong(error, items)) throw withoutDoubt(error);
      for (const half of halvesOf(items)) await this.read(half);
      return;
    }
    const bytesInTime = (bytes * TIMEOUT_SHARE * caller.timeoutMs) / (caller.nowMs - startMs + 1);
    const mostBytes = Math.min(bytesInTime, GROWTH * this.pageBytes, PAGE_BYTES_MAX);
    this.pageBytes = Math.max(PAGE_BYTES_MIN, mostBytes);
    this.estimateBytes = bytes / items.length;
  }
}

/** One number of the reply to KEYREV; 0 if there is no such reply. */
function revisionIn(reply: RespValue | undefined, i: number): number {
  const item = reply?.kind === 'array' ? reply.items[i] : undefined;
  return item?.kind === 'integer' ? Number(item.value) : 0;
}
