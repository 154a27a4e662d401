import { byteString, bytesOf } from '../../base/bytes/bytes.ts';
import { INT64_MAX } from '../../base/numbers/int64.ts';
import {
  formatId,
  idOf,
  msOf,
  type StreamId,
  sequenceOf,
} from '../../kv/collections/streams/stream-id.ts';
import type { Element } from '../collection-chunks.ts';
import { checkCount, MalformedInput, type Reading, type ReadingEach } from './byte-input.ts';
import { type Format, packedTexts } from './elements.ts';
import { listpackTexts } from './packed.ts';
import type { RdbReader } from './rdb-reader.ts';

const ID_BYTES = 16;
/** The flags of a stream entry in the RDB format. */
const DELETED = 1;
const SAME_FIELDS = 2;

/** The name of the consumer that gets the pending entries released with XNACK. Redis shows them under the
 *  same name. */
const NO_CONSUMER = '';

/** The version of the stream format, by the type number in an RDB file. */
const VERSIONS: ReadonlyMap<number, number> = new Map([
  [15, 1],
  [19, 2],
  [21, 3],
  [26, 4],
  [27, 5],
]);
/** The format versions that added counters and times. */
const WITH_COUNTS = 2;
const WITH_ACTIVE_TIMES = 3;
const WITH_PRODUCERS = 4;
const WITH_RELEASED = 5;

/** The format of a stream with this type number; undefined if the number isn't a stream's. */
export function streamFormatOf(code: number): Format | undefined {
  const version = VERSIONS.get(code);
  return version === undefined
    ? undefined
    : { type: 'stream', read: (reader) => readStream(reader, version) };
}

/** Makes a command that creates part of a stream. As in an export, the key is left out. */
const command = (...words: readonly (string | Uint8Array)[]): Element => ({
  texts: words.map((word) => (typeof word === 'string' ? bytesOf(word) : word)),
  expiresAtMs: 0,
});

function* readStream(reader: RdbReader, version: number): ReadingEach<Element> {
  let found = 0;
  for (let left = yield* reader.length(); left > 0; left--) {
    const firstId = idIn(yield* reader.text(ID_BYTES));
    for (const entry of entriesIn(yield* packedTexts(reader, listpackTexts), firstId)) {
      found++;
      yield entry;
    }
  }
  // Old versions of Redis can miscount the length of a stream, so only its entries count.
  yield* reader.skipLengths(1);
  const lastId = yield* readId(reader);
  let deletedId = idOf(0, 0);
  let added: number | bigint = found;
  if (version >= WITH_COUNTS) {
    yield* readId(reader);
    deletedId = yield* readId(reader);
    const stated = yield* readCounter(reader);
    if (stated > found) added = stated;
  }
  // An empty stream is created by adding an entry that MAXLEN 0 removes at once.
  if (found === 0) yield command('XADD', 'MAXLEN', '0', '0-1', 'no', 'entry');
  const counts = ['ENTRIESADDED', `${added}`, 'MAXDELETEDID', formatId(deletedId)];
  yield command('XSETID', formatId(lastId), ...counts);
  for (let left = yield* reader.length(); left > 0; left--) yield* readGroup(reader, version);
  if (version >= WITH_PRODUCERS) yield* skipProducers(reader);
}

function* readId(reader: RdbReader): Reading<StreamId> {
  return idOf(yield* reader.wideLength(), yield* reader.wideLength());
}

/** Reads a 64-bit counter of a stream, capped at INT64_MAX because commands accept nothing higher. */
function* readCounter(reader: RdbReader): Reading<number | bigint> {
  const count = yield* reader.wideLength();
  if (count > INT64_MAX) return INT64_MAX;
  return count;
}

function idIn(bytes: Uint8Array): StreamId {
  if (bytes.length !== ID_BYTES) throw new MalformedInput('a stream is corrupt');
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  return idOf(view.getBigUint64(0), view.getBigUint64(8));
}

/** Decodes the entries in one node of a stream. Most share the field names of the first entry, which are
 *  stored once, and their IDs are relative to it. `texts` is empty if the node was too long to read. */
function* entriesIn(texts: Iterable<Uint8Array>, firstId: StreamId): Generator<Element, void> {
  const iterator = texts[Symbol.iterator]();
  const first = iterator.next();
  if (first.done === true) return;
  const text = (): Uint8Array => {
    const { done, value } = iterator.next();
    if (done === true) throw new MalformedInput('a stream is corrupt');
    return value;
  };
  const number = (bytes = text()) => Number(byteString(bytes));
  const several = (count: number) => Array.from({ length: count }, () => text());
  // Each half of an ID is stored as a signed difference, which can overflow.
  const half = (base: bigint) => {
    const digits = byteString(text());
    if (!/^-?\d+$/.test(digits)) throw new MalformedInput('a stream is corrupt');
    return BigInt.asUintN(64, base + BigInt(digits));
  };
  const count = number(first.value) + number();
  const names = several(number());
  text();
  for (let left = count; left > 0; left--) {
    const flags = number();
    const id = idOf(half(msOf(firstId)), half(sequenceOf(firstId)));
    const hasSameFields = (flags & SAME_FIELDS) !== 0;
    const fields = hasSameFields ? names.flatMap((name) => [name, text()]) : several(2 * number());
    text();
    if ((flags & DELETED) !== 0) continue;
    yield { texts: command('XADD', formatId(id)).texts.concat(fields), expiresAtMs: 0 };
  }
  if (iterator.next().done !== true) throw new MalformedInput('a stream is corrupt');
}

function* readGroup(reader: RdbReader, version: number): ReadingEach<Element> {
  const { input } = reader;
  const group = yield* reader.text();
  const lastId = yield* readId(reader);
  const read = version >= WITH_COUNTS ? yield* reader.length() : Number.NaN;
  const readText = Number.isSafeInteger(read) ? `${read}` : '-1';
  yield command('XGROUP', 'CREATE', group, formatId(lastId), 'ENTRIESREAD', readText);
  /** When each entry was delivered last, and how often. */
  const deliveries = new Map<StreamId, readonly string[]>();
  for (let left = yield* reader.length(); left > 0; left--) {
    const id = idIn(yield* input.take(ID_BYTES));
    const deliveredMs = yield* reader.time();
    const count = yield* readCounter(reader);
    deliveries.set(id, ['TIME', `${deliveredMs}`, 'RETRYCOUNT', `${count}`]);
  }
  const stated = deliveries.size;
  function* readPendingOf(consumer: string | Uint8Array): ReadingEach<Element> {
    for (let left = yield* reader.length(); left > 0; left--) {
      const id = idIn(yield* input.take(ID_BYTES));
      const delivery = deliveries.get(id);
      if (delivery === undefined) throw new MalformedInput('a stream is corrupt');
      deliveries.delete(id);
      yield command('XCLAIM', group, consumer, '0', formatId(id), ...delivery, 'FORCE', 'JUSTID');
    }
  }
  for (let left = yield* reader.length(); left > 0; left--) {
    const consumer = yield* reader.text();
    yield* input.skip(version >= WITH_ACTIVE_TIMES ? 16 : 8);
    yield command('XGROUP', 'CREATECONSUMER', group, consumer);
    yield* readPendingOf(consumer);
  }
  // Entries released with XNACK have a delivery time of 0, so any consumer can claim them at once.
  if (version >= WITH_RELEASED) yield* readPendingOf(NO_CONSUMER);
  checkCount('a group of a stream', 'pending entries', stated - deliveries.size, stated);
}

/** Skips the data with which Redis 8.6 and later detect duplicate entries from a producer. */
function* skipProducers(reader: RdbReader): Reading<void> {
  yield* reader.skipLengths(2);
  for (let left = yield* reader.length(); left > 0; left--) {
    yield* reader.skipText();
    for (let entries = yield* reader.length(); entries > 0; entries--) {
      yield* reader.skipText();
      yield* reader.skipLengths(2);
    }
  }
  yield* reader.skipLengths(2);
}
