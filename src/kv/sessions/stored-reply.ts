import { assert, unreachable } from '../../base/assert.ts';
import { type ByteReader, type ByteWriter, byteString } from '../../base/bytes.ts';
import { doubleBytes, readDouble } from '../../base/double.ts';
import { readInt64, writeInt64 } from '../../base/int64.ts';
import {
  array,
  asResult,
  bulk,
  byKey,
  double,
  error,
  integer,
  map,
  NULL,
  NULL_ARRAY,
  OK,
  pairs,
  type Reply,
  set,
  simple,
  verbatim,
} from '../../base/reply.ts';

/*
 * A reply in a snapshot: a code u8, and then for `integer` an i64, for `double` its 8 bytes; for text and
 * bytes a u32 length and the bytes; for `array`, `set`, `map`, `pairs` and `by-key` a u32 count and the items.
 * `result-error`, a command's own error, needs feature level 8.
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
] as const;

export function writeReply(writer: ByteWriter, reply: Reply): void {
  assert(reply.kind !== 'push', () => 'no replicated command returns messages');
  // A blob is a bulk that was too long to convert.
  const kind = reply.kind === 'blob' ? 'bulk' : reply.kind;
  writer.u8(CODES.indexOf(reply.kind === 'error' && reply.isResult ? 'result-error' : kind));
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

/** Malformed bytes clear `reader.ok`. */
export function readReply(reader: ByteReader): Reply {
  const code = CODES[reader.u8()];
  switch (code) {
    case 'simple': {
      const text = readText(reader);
      return text === 'OK' ? OK : simple(text);
    }
    case 'error':
      return error(readText(reader));
    case 'result-error':
      return asResult(error(readText(reader)));
    case 'integer': {
      const bytes = reader.slice(8);
      return integer(reader.ok ? readInt64(bytes, 0) : 0);
    }
    case 'double': {
      const bytes = reader.slice(8);
      return double(reader.ok ? readDouble(bytes, 0) : 0);
    }
    case 'bulk':
      return bulk(readText(reader));
    case 'verbatim':
      return verbatim(readText(reader));
    case 'null':
      return NULL;
    case 'null-array':
      return NULL_ARRAY;
    case 'array':
      return array(readItems(reader, 1).flat());
    case 'set':
      return set(readItems(reader, 1).flat());
    case 'map':
      return map(readItems(reader, 2) as [Reply, Reply][]);
    case 'pairs':
      return pairs(readItems(reader, 2) as [Reply, Reply][]);
    case 'by-key':
      return byKey(readItems(reader, 2) as [Reply, Reply][]);
    case undefined:
      reader.ok = false;
      return NULL;
    default:
      return unreachable(code);
  }
}

const readText = (reader: ByteReader): string => byteString(reader.slice(reader.u32()));

function readItems(reader: ByteReader, width: number): Reply[][] {
  const items: Reply[][] = [];
  for (let left = reader.u32(); left > 0 && reader.ok; left--) {
    items.push(Array.from({ length: width }, () => readReply(reader)));
  }
  return items;
}
