import { bytesEqual } from '../../base/bytes/bytes.ts';
import { utf8Decode, utf8Encode } from '../../base/bytes/utf8.ts';
import { countOf, nameOf } from '../context/arguments.ts';
import type { Caller } from '../context/caller.ts';
import { anyValue, type OptionRules, orNull } from '../context/option-check.ts';
import type { Argument } from '../requests/argument.ts';
import type { KeyRange } from './key-scan.ts';

/** The options of `map.entries` and `db.keys`. */
export interface PageOptions<Key = string> {
  /**
   * Lists only the keys after this one, in byte order. Pass the last key of the previous page, as the
   * loop has returned it. The key needn't exist. Default: the listing starts at the first key.
   */
  readonly after?: Key | null | undefined;
  /** The most results. The loop returns fewer only at the end of the keys. Default: no limit. */
  readonly limit?: number | undefined;
}

const NOT_TEXT = "a listing has skipped keys that aren't UTF-8: db.bytes.keys lists them";
const OPTIONS: OptionRules<PageOptions<unknown>> = { after: anyValue, limit: orNull(countOf) };

/** Copies the options at the call, because a generator doesn't run until its first value is requested. */
export function copiedOptions<Key>(options?: PageOptions<Key>): PageOptions<Key> | undefined {
  if (typeof options !== 'object' || options === null) return options;
  const { after, limit } = options;
  const copy = after instanceof Uint8Array ? (new Uint8Array(after) as Key) : after;
  return { ...options, after: copy, limit };
}

/** Checks the options. @param fullKey checks `after`, and returns its stored key @throws UsageError */
export function rangeOf(
  caller: Caller,
  method: string,
  options: PageOptions<unknown> | undefined,
  fullKey: (after: unknown) => Argument,
): KeyRange {
  const { after, limit } = caller.options.check(method, options ?? {}, OPTIONS);
  return {
    after: after == null ? null : nameOf(fullKey(after)),
    limit: limit ?? Number.POSITIVE_INFINITY,
    isResumable: options !== undefined,
  };
}

/** The keys to list as text. As `after`, the text of one that isn't UTF-8 would repeat or skip others. */
export function textKeysIn(caller: Caller, range: KeyRange, keys: Uint8Array[]): Uint8Array[] {
  if (!range.isResumable) return keys;
  const valid = keys.filter(isUtf8);
  if (valid.length < keys.length) caller.warnOnce(NOT_TEXT, NOT_TEXT);
  return valid;
}

const isUtf8 = (key: Uint8Array): boolean =>
  key.every((byte) => byte < 0x80) || bytesEqual(utf8Encode(utf8Decode(key)), key);
