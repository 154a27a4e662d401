import { bytesOf } from '../../base/bytes/bytes.ts';
import { murmur3 } from '../../kv/murmur3.ts';
import type { StreamModel } from './streams.ts';

// A model of how collections are stored, written from docs/internals/collections.md.

/** The parts of the reference machine that commands on collections need. */
export interface CollectionStore {
  /** The collection at this key; undefined if the key doesn't exist, or holds a string. */
  collection(key: string): Collection | undefined;
  /** Replaces the elements of a collection and keeps its TTL. If there are none, the key is deleted. */
  change(key: string, type: CollectionType, entries: readonly Entry[], stream?: StreamModel): void;
}

export interface Collection {
  readonly type: CollectionType;
  /** The contents in the collection's order: fields with their values, or elements without values. */
  readonly entries: readonly Entry[];
  readonly isLarge: boolean;
  /** For a stream, the model that its entries encode. */
  readonly stream?: StreamModel | undefined;
}

export type Entry = readonly [key: string, value: string];

/** The types of collections. `integers` is a set of integers, which is sorted by number. */
export type CollectionType = keyof typeof CODES;

const CODES = { hash: 1, set: 2, integers: 3, zset: 4, list: 5, stream: 6 } as const;
/** The number that is added to a collection's type code if the collection is large. */
const LARGE = 8;

/** The number of the type in the hash of the state. */
export const codeOf = ({ type, isLarge }: Collection): number =>
  CODES[type] + (isLarge ? LARGE : 0);

export const nameOf = (type: CollectionType | 'string'): string =>
  type === 'integers' ? 'set' : type;

/** A collection becomes large when its packed elements reach this size, and small again at half of it. */
const LARGE_BYTES = 1024;
/** The base of the polynomial hash of a large list: each element's weight is this factor times that of
 *  the one before, modulo 2^32. */
const LIST_FACTOR = 0x01000193;

/** The types whose collections keep their order when they become large. */
const ORDERED: ReadonlySet<CollectionType> = new Set(['zset', 'list', 'stream']);

/**
 * Returns the collection with new elements. Large hashes and sets are sorted by the hashes of their
 * names.
 */
export function changed(
  before: Collection | undefined,
  type: CollectionType,
  entries: readonly Entry[],
): Collection {
  const isSorted = !ORDERED.has(type);
  const sortable = isSorted ? entries.map(withHash) : entries;
  const isLarge =
    before?.isLarge === true
      ? packed(sortable).length > LARGE_BYTES / 2
      : packed(entries).length > LARGE_BYTES;
  if (!isLarge || !isSorted) return { type, entries, isLarge };
  const order = sortable.toSorted(([a], [b]) => (a < b ? -1 : 1));
  return {
    type: type === 'integers' ? 'set' : type,
    entries: order.map(([name, value]) => [name.slice(4), value]),
    isLarge,
  };
}

/** What the state stores under the collection's key: the packed elements, or a summary if it is large. */
export function textOf({ type, entries, isLarge }: Collection): string {
  if (!isLarge) return packed(entries);
  const isList = type === 'list';
  const sortable = ORDERED.has(type) ? entries : entries.map(withHash);
  let digest = 0;
  let factor = 1;
  for (const [name, value] of sortable) {
    digest = (digest + Math.imul(hashOf(value, hashOf(name)), factor)) | 0;
    if (isList) factor = Math.imul(factor, LIST_FACTOR);
  }
  const { length } = packed(sortable);
  return littleEndian(entries.length, 8) + littleEndian(length, 8) + littleEndian(digest >>> 0, 4);
}

/** Packs entries. Each is encoded as the key's length, the value's length times two, the key, and the
 *  value. */
const packed = (entries: readonly Entry[]): string =>
  entries
    .map(([key, value]) => `${lengthText(key.length)}${lengthText(2 * value.length)}${key}${value}`)
    .join('');

/** Encodes a length as a varint: seven bits in each char, the lowest first. */
const lengthText = (length: number): string =>
  length < 128
    ? String.fromCharCode(length)
    : String.fromCharCode((length % 128) + 128) + lengthText(Math.floor(length / 128));

const withHash = ([name, value]: Entry): Entry => [
  [...littleEndian(hashOf(name) >>> 0, 4)].reverse().join('') + name,
  value,
];

function hashOf(text: string, seed = 0): number {
  const bytes = bytesOf(text);
  return murmur3(bytes, 0, bytes.length, seed);
}

function littleEndian(value: number, length: number): string {
  const bytes = Array.from({ length }, (_, at) => Math.floor(value / 256 ** at) % 256);
  return String.fromCharCode(...bytes);
}
