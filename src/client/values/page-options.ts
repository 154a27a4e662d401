import { countOf, isRecord, nameOf } from '../checks/arguments.ts';
import { anyValue, checkedOptions, type OptionRules, orNull } from '../checks/option-check.ts';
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

const OPTIONS: OptionRules<PageOptions<unknown>> = { after: anyValue, limit: orNull(countOf) };

/** Copies the options at the call, because a generator doesn't run until its first value is requested. */
export function copiedOptions<Key>(options?: PageOptions<Key>): PageOptions<Key> | undefined {
  if (!isRecord(options)) return options;
  const { after, limit } = options;
  const copy = after instanceof Uint8Array ? (new Uint8Array(after) as Key) : after;
  return { ...options, after: copy, limit };
}

/** Checks the options. @param fullKey checks `after`, and returns its stored key @throws UsageError */
export function rangeOf(
  method: string,
  options: PageOptions<unknown> | undefined,
  fullKey: (after: unknown) => Argument,
): KeyRange {
  const { after, limit } = checkedOptions(method, options ?? {}, OPTIONS);
  return {
    after: after == null ? null : nameOf(fullKey(after)),
    limit: limit ?? Number.POSITIVE_INFINITY,
    isResumable: options !== undefined,
  };
}
