import type { Pair } from './encoding.ts';

/** The names that parsed commands give to their keys. No other field may have one of these names. */
interface KeyFields {
  readonly key?: Uint8Array;
  readonly source?: Uint8Array;
  readonly keys?: readonly Uint8Array[];
  readonly streams?: readonly Pair[];
  readonly pairs?: readonly Pair[];
  /** The arguments of a GEO search, which begin with a key. */
  readonly args?: readonly Uint8Array[];
  /** A script's keys are the first `keyCount` of its `words`. */
  readonly keyCount?: number;
  readonly words?: readonly Uint8Array[];
}

/** The keys that a parsed command works on, for statistics. One that stores a result may have more. */
export function mainKeysOf(command: KeyFields): readonly Uint8Array[] {
  const key = command.key ?? command.source ?? command.args?.[0];
  if (key !== undefined) return [key];
  const { keyCount = 0, keys, pairs, streams, words = [] } = command;
  return keys ?? (streams ?? pairs)?.map((pair) => pair.key) ?? words.slice(0, keyCount);
}
