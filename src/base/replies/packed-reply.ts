import { assert, unreachable } from '../assert.ts';
import {
  ByteReader,
  ByteWriter,
  byteString,
  copyBytes,
  readU32,
  type WordCopier,
  writeU32,
} from '../bytes/bytes.ts';
import { loopStep } from '../long-loops.ts';
import { DOUBLE_BYTES, doubleBytes, readDouble, writeDouble } from '../numbers/double.ts';
import { readInt64, writeInt64 } from '../numbers/int64.ts';
import {
  asResult,
  boolean,
  bulk,
  double,
  error,
  integer,
  NULL,
  NULL_ARRAY,
  OK,
  type PackedReply,
  type Reply,
  simple,
  verbatim,
} from './reply.ts';

/*
 * A reply as bytes. As objects, a short element takes over 100 bytes of heap, so long replies are built
 * and kept in this form. It isn't RESP, because the same reply may go to a RESP2 client, a RESP3 client,
 * a script or a session. Snapshots store the replies of sessions like this, so the format never changes.
 *
 * A value is a code u8, and then for `integer` and `boolean` an i64; for `double` its 8 bytes; for text
 * and bytes a u32 length and the bytes; for a list a u32 count and the items. `boolean` and
 * `result-error`, a command's own error, need feature level 8.
 */
const CODES = [
  'simple',
  'error',
  'integer',
  'bulk',
  'null',
  'array',
  'set',
  'map',
  'verbatim',
  'null-array',
  'pairs',
  'double',
  'by-key',
  'result-error',
  'boolean',
] as const;
export const BULK = CODES.indexOf('bulk');
export const ARRAY = CODES.indexOf('array');
const DOUBLE = CODES.indexOf('double');
/** The code and the length of a text, or the code and the count of a list. */
export const HEAD_BYTES = 5;

export type ListKind = 'array' | 'set' | 'map' | 'pairs' | 'by-key';

/** How many values make one element of a list: two for pairs, otherwise one. */
export const widthOf = (kind: ListKind): number => (kind === 'array' || kind === 'set' ? 1 : 2);

/** Creates a list reply of this kind. @param items for a list of pairs, each name before its value */
export function listOf(kind: ListKind, items: readonly Reply[]): Reply {
  if (kind === 'array' || kind === 'set') return { kind, items };
  const entries: (readonly [Reply, Reply])[] = [];
  for (let i = 0; i < items.length; i += 2) entries.push([items[i]!, items[i + 1]!]);
  return { kind, entries };
}

/** Starts a list. Its items have to follow. @param count of items, or of pairs */
export function writeHead(writer: ByteWriter, kind: ListKind, count: number): void {
  writer.length = startValue(writer, kind === 'array' ? ARRAY : CODES.indexOf(kind), count, 0);
}

/** @param copier makes it faster to write many bulks from the same bytes */
export function writeBulk(
  writer: ByteWriter,
  bytes: Uint8Array,
  from: number,
  to: number,
  copier?: WordCopier,
): void {
  const at = startValue(writer, BULK, to - from, to - from);
  writer.length =
    copier?.copy(bytes, from, to, writer.bytes, at) ?? copyBytes(bytes, from, to, writer.bytes, at);
}

/** Writes a code with a length or a count, and makes room for more bytes. @returns where they start */
function startValue(writer: ByteWriter, code: number, size: number, more: number): number {
  const at = writer.length;
  if (at + HEAD_BYTES + more > writer.bytes.length) writer.reserve(HEAD_BYTES + more);
  writer.bytes[at] = code;
  writeU32(writer.bytes, at + 1, size);
  return at + HEAD_BYTES;
}

export function writeScore(writer: ByteWriter, value: number): void {
  writer.u8(DOUBLE).reserve(DOUBLE_BYTES);
  writeDouble(writer.bytes, writer.length, value);
  writer.length += DOUBLE_BYTES;
}

export function writeReply(writer: ByteWriter, reply: Reply): void {
  loopStep();
  assert(reply.kind !== 'push', () => 'no replicated command returns messages');
  if (reply.kind === 'packed') {
    writer.raw(reply.bytes);
    return;
  }
  writer.u8(CODES.indexOf(codeOf(reply)));
  switch (reply.kind) {
    case 'simple':
    case 'error':
      writer.u32(reply.text.length).rawText(reply.text);
      return;
    case 'integer':
      writer.u64(0);
      writeInt64(writer.bytes, writer.length - 8, reply.value);
      return;
    case 'double':
      writer.raw(doubleBytes(reply.value));
      return;
    case 'bulk':
    case 'verbatim':
      writer.u32(reply.bytes.length).rawText(reply.bytes);
      return;
    case 'blob':
      writer.u32(reply.bytes.length).raw(reply.bytes);
      return;
    case 'null':
    case 'null-array':
      return;
    case 'array':
    case 'set':
      writer.u32(reply.items.length);
      for (const item of reply.items) writeReply(writer, item);
      return;
    case 'map':
    case 'pairs':
    case 'by-key':
      writer.u32(reply.entries.length);
      for (const entry of reply.entries) for (const item of entry) writeReply(writer, item);
      return;
    default:
      unreachable(reply);
  }
}

function codeOf(reply: Exclude<Reply, { kind: 'packed' | 'push' }>): (typeof CODES)[number] {
  if (reply.kind === 'error' && reply.isResult) return 'result-error';
  if (reply.kind === 'integer' && reply.isBoolean) return 'boolean';
  // A `blob` is a bulk string that was too long to convert to a byte string, so it is packed as a `bulk`.
  return reply.kind === 'blob' ? 'bulk' : reply.kind;
}

/** Reads values one after another, without an object for each. The head of a list comes before its
 *  items. */
export class ReplyCursor {
  /** The kind of the current value if it is a list; otherwise null. */
  list: ListKind | null = null;
  /** The number of items in that list, or of pairs. */
  count = 0;
  /** The text of the current value is bytes[from, to). It is empty for lists, numbers and nulls. */
  from = 0;
  to = 0;
  readonly bytes: Uint8Array;
  readonly reader: ByteReader;
  private code: (typeof CODES)[number] = 'null';

  /** @param reader provides the packed bytes. Its flag `ok` becomes false if they are malformed. */
  constructor(reader: ByteReader) {
    this.reader = reader;
    this.bytes = reader.bytes;
  }

  static of({ bytes }: PackedReply): ReplyCursor {
    return new ReplyCursor(new ByteReader(bytes));
  }

  get isAtEnd(): boolean {
    return !this.reader.ok || this.reader.remaining === 0;
  }

  get isBulk(): boolean {
    return this.code === 'bulk';
  }

  /** Goes to the next value. */
  next(): void {
    const { bytes, reader } = this;
    const from = reader.at + HEAD_BYTES;
    // Most values are bulk strings, so they get a fast path.
    const to =
      from <= reader.end && bytes[reader.at] === BULK ? from + readU32(bytes, reader.at + 1) : -1;
    if (to === -1 || to > reader.end || !reader.ok) {
      this.nextOther();
      return;
    }
    this.code = 'bulk';
    this.list = null;
    this.from = from;
    this.to = to;
    reader.at = to;
  }

  private nextOther(): void {
    const { reader } = this;
    const code = CODES[reader.u8()];
    let textBytes = 0;
    this.list = null;
    switch (code) {
      case 'bulk':
      case 'simple':
      case 'error':
      case 'result-error':
      case 'verbatim':
        textBytes = reader.u32();
        reader.skip(textBytes);
        break;
      case 'integer':
      case 'boolean':
      case 'double':
        reader.skip(8);
        break;
      case 'null':
      case 'null-array':
        break;
      case undefined:
        reader.ok = false;
        break;
      default:
        this.list = code;
        this.count = reader.u32();
    }
    this.code = reader.ok ? code! : 'null';
    this.to = reader.at;
    this.from = reader.ok ? reader.at - textBytes : reader.at;
  }

  /** The current value, which must not be a list. */
  get leaf(): Reply {
    const { bytes, code, from, to } = this;
    if (code === 'integer') return integer(readInt64(bytes, to - 8));
    if (code === 'boolean') return boolean(readInt64(bytes, to - 8) !== 0);
    if (code === 'double') return double(readDouble(bytes, to - 8));
    if (code === 'null') return NULL;
    if (code === 'null-array') return NULL_ARRAY;
    const text = byteString(bytes, from, to);
    if (code === 'bulk') return bulk(text);
    if (code === 'verbatim') return verbatim(text);
    if (code === 'simple') return text === 'OK' ? OK : simple(text);
    return code === 'error' ? error(text) : asResult(error(text));
  }

  /** Reads the next value as an object. @param item reads each item of a list */
  read(item: () => Reply): Reply {
    this.next();
    const { list, reader } = this;
    if (list === null) return this.leaf;
    const items: Reply[] = [];
    for (let left = this.count * widthOf(list); left > 0 && reader.ok; left--) items.push(item());
    return reader.ok ? listOf(list, items) : NULL;
  }

  /** Reads the next value. A list stays packed. */
  readPacked(): Reply {
    const { reader } = this;
    const from = reader.at;
    this.next();
    if (this.list === null) return this.leaf;
    for (let left = this.itemCount; left > 0 && reader.ok; left += this.itemCount - 1) this.next();
    return { kind: 'packed', bytes: this.bytes.subarray(from, reader.at) };
  }

  /** How many values belong directly to the current one. */
  get itemCount(): number {
    return this.list === null ? 0 : this.count * widthOf(this.list);
  }
}

/** Reads a whole reply as objects. Malformed bytes clear `reader.ok`. */
export function readReply(reader: ByteReader): Reply {
  const cursor = new ReplyCursor(reader);
  const read = (): Reply => {
    loopStep();
    return cursor.read(read);
  };
  return read();
}

export const isList = (reply: Reply): boolean =>
  'items' in reply || 'entries' in reply || reply.kind === 'packed';

/** Encodes a list as bytes, which need less heap. Other replies stay as they are. */
export function pack(reply: Reply): Reply {
  if (!isList(reply) || reply.kind === 'packed') return reply;
  const writer = new ByteWriter();
  writeReply(writer, reply);
  return { kind: 'packed', bytes: writer.copy() };
}

/** Decodes a packed reply into an object for each item. Nested lists stay packed. */
export function unpack(reply: Reply): Reply {
  if (reply.kind !== 'packed') return reply;
  const cursor = ReplyCursor.of(reply);
  return cursor.read(() => {
    loopStep();
    return cursor.readPacked();
  });
}
