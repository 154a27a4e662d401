import { keyOf } from './parts.ts';

/**
 * What the tree of a stream has, in this order, by key. Groups and consumers have numbers, so that
 * their names are stored once. Entries are last, so new ones fill the last block.
 *
 *   header                    last ID · highest deleted ID · entries added · groups created
 *   group name                number · last ID · entries read + 1, or 0 · consumers created · 1, if
 *   indexed consumer group · name     number · seen at ms · active at ms + 1, or 0
 *   name     group · consumer name
 *   pending  group · ID       consumer · delivered at ms · deliveries
 *   held     group · consumer · ID
 *   held     group · 0 · delivered at ms · ID       only if the group is indexed (`indexIdleTimes`)
 *   entry    ID               fields
 */
export const Kind = {
  Header: 0,
  Group: 1,
  Consumer: 2,
  Name: 3,
  /** A pending entry, found by its ID. */
  Pending: 4,
  /** A pending entry in the index by consumer. */
  Held: 5,
  Entry: 6,
} as const;

/** A key that sorts after all keys of this kind that begin with these numbers, and before all later
 *  keys. */
export function nextKey(kind: number, ...numbers: readonly number[]): Uint8Array {
  const last = numbers.at(-1);
  if (last === undefined) return keyOf(kind + 1);
  return keyOf(kind, ...numbers.slice(0, -1), last + 1);
}
