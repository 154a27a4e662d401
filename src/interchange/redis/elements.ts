import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { formatDouble } from '../../base/numbers/double.ts';
import { type Element, plainElement } from '../collection-chunks.ts';
import type { CollectionType } from '../json-lines.ts';
import { MalformedInput, type Reading, type ReadingEach } from './byte-input.ts';
import { intsetTexts, listpackTexts, ziplistTexts, zipmapTexts } from './packed.ts';
import type { RdbReader } from './rdb-reader.ts';

type Elements = ReadingEach<Element>;
type Texts = (packed: Uint8Array) => Iterable<Uint8Array>;

/** One of the formats that Redis has for a type. */
export interface Format {
  readonly type: CollectionType;
  read(reader: RdbReader): Elements;
}

/** Redis limits a packed collection to 1 GiB, and by default to 64 KiB. */
const PACKED_BYTES_MAX = 64 * 1024 * 1024;
/** The expiry time that Valkey stores for a field without a TTL: -1, read as an unsigned number. */
const NEVER_VALKEY = 2 ** 64;

const textsPerElement = { hash: 2, set: 1, zset: 2, list: 1 } as const;

export function* packedTexts(reader: RdbReader, texts: Texts): Reading<Iterable<Uint8Array>> {
  const value = yield* reader.text(PACKED_BYTES_MAX);
  return reader.tooLongBytes > PACKED_BYTES_MAX ? [] : texts(value);
}

function* grouped(texts: Iterable<Uint8Array>, size: number): Generator<Uint8Array[], void> {
  let group: Uint8Array[] = [];
  for (const text of texts) {
    group.push(text);
    if (group.length < size) continue;
    yield group;
    group = [];
  }
  if (group.length > 0) throw new MalformedInput('a packed collection lacks an element');
}

/** A format in which all elements are packed into one value. */
const packed = (type: keyof typeof textsPerElement, texts: Texts): Format => ({
  type,
  *read(reader) {
    const found = yield* packedTexts(reader, texts);
    for (const group of grouped(found, textsPerElement[type])) yield plainElement(...group);
  },
});

/** A format in which the number of elements comes first, followed by the elements. */
const counted = (
  type: CollectionType,
  readElement: (reader: RdbReader) => Reading<Element>,
): Format => ({
  type,
  *read(reader) {
    for (let left = yield* reader.length(); left > 0; left--) yield yield* readElement(reader);
  },
});

function* readText(reader: RdbReader): Reading<Element> {
  return plainElement(yield* reader.text());
}

function* readField(reader: RdbReader): Reading<Element> {
  return plainElement(yield* reader.text(), yield* reader.text());
}

function* readMember(reader: RdbReader): Reading<Element> {
  const member = yield* reader.text();
  return plainElement(member, bytesOf(formatDouble(yield* reader.double())));
}

/** Reads a score in the format before Redis 4. */
function* readOldMember(reader: RdbReader): Reading<Element> {
  const member = yield* reader.text();
  const length = yield* reader.input.byte();
  const special = ['nan', 'inf', '-inf'][length - 253];
  const score = special === undefined ? yield* reader.input.take(length) : bytesOf(special);
  return plainElement(member, score);
}

/** Reads a hash field with its expiry time, as Valkey stores it from version 9 on. */
function* readTimedField(reader: RdbReader): Reading<Element> {
  const texts = [yield* reader.text(), yield* reader.text()];
  const expiresAtMs = yield* reader.time();
  return { texts, expiresAtMs: expiresAtMs === NEVER_VALKEY ? 0 : expiresAtMs };
}

/** Makes the format of a list that is stored as a sequence of nodes, each with several elements. */
const nodes = (readNode: (reader: RdbReader) => Reading<Iterable<Uint8Array>>): Format => ({
  type: 'list',
  *read(reader) {
    for (let left = yield* reader.length(); left > 0; left--)
      for (const text of yield* readNode(reader)) yield plainElement(text);
  },
});

/** The kinds of list nodes from Redis 7 on. A long element has a plain node of its own. */
const NODE_PLAIN = 1;
const NODE_PACKED = 2;

function* readListpackNode(reader: RdbReader): Reading<Iterable<Uint8Array>> {
  const kind = yield* reader.length();
  if (kind === NODE_PLAIN) return [yield* reader.text()];
  if (kind === NODE_PACKED) return yield* packedTexts(reader, listpackTexts);
  throw new MalformedInput('a list is corrupt');
}

/** The packed format of hashes with field TTLs (Redis 7.4 and later): field, value and expiry time. */
const packedTimedFields: Format = {
  type: 'hash',
  *read(reader) {
    yield* reader.time();
    const found = yield* packedTexts(reader, listpackTexts);
    for (const [field, value, time] of grouped(found, 3))
      yield { texts: [field!, value!], expiresAtMs: Number(byteString(time!)) };
  },
};

/** The format of large hashes with field TTLs. Each expiry time is stored as its distance from a base
 *  time, plus 1, so that 0 can mean no TTL. */
const timedFields: Format = {
  type: 'hash',
  *read(reader) {
    const firstMs = yield* reader.time();
    for (let left = yield* reader.length(); left > 0; left--) {
      const time = yield* reader.length();
      const texts = [yield* reader.text(), yield* reader.text()];
      yield { texts, expiresAtMs: time === 0 ? 0 : firstMs + time - 1 };
    }
  },
};

/** The formats of collections, by their numbers. Redis and Valkey share those up to 21. */
const SHARED_FORMATS: ReadonlyMap<number, Format> = new Map([
  [1, counted('list', readText)],
  [2, counted('set', readText)],
  [3, counted('zset', readOldMember)],
  [4, counted('hash', readField)],
  [5, counted('zset', readMember)],
  [9, packed('hash', zipmapTexts)],
  [10, packed('list', ziplistTexts)],
  [11, packed('set', intsetTexts)],
  [12, packed('zset', ziplistTexts)],
  [13, packed('hash', ziplistTexts)],
  [14, nodes((reader) => packedTexts(reader, ziplistTexts))],
  [16, packed('hash', listpackTexts)],
  [17, packed('zset', listpackTexts)],
  [18, nodes(readListpackNode)],
  [20, packed('set', listpackTexts)],
]);
const REDIS_FORMATS: ReadonlyMap<number, Format> = new Map([
  [24, timedFields],
  [25, packedTimedFields],
]);
const VALKEY_FORMATS: ReadonlyMap<number, Format> = new Map([
  [22, counted('hash', readTimedField)],
]);

/** The format of a collection with this type number; undefined if the number isn't a collection's. */
export const formatOf = (code: number, isValkey: boolean): Format | undefined =>
  SHARED_FORMATS.get(code) ?? (isValkey ? VALKEY_FORMATS : REDIS_FORMATS).get(code);
