import { unreachable } from '../../base/assert.ts';
import { ALLOWANCE_BYTES_MIN } from '../../base/log/allowance.ts';
import { type ListKind, ReplyCursor } from '../../base/replies/packed-reply.ts';
import type { PackedReply, Reply } from '../../base/replies/reply.ts';
import type { Work } from '../work.ts';

/*
 * The length of a reply as a client gets it, in RESP2 or RESP3, whichever is longer. `replyBytesMax`
 * applies to this length, because a node disconnects a client whose output exceeds a slightly higher
 * limit. The length is the same for a packed reply and for its objects.
 */

/** The length at which XREAD and similar commands leave the rest to their next call. */
export const PAGE_BYTES = 16 * 1024 * 1024;
/** With its copies and its pending entries, a page takes up to this many times its length in memory. */
const PAGE_FACTOR = 16;

/** The length of a page for an entry with this allowance. */
export const pageBytesOf = (allowedBytes: number): number =>
  Math.min(PAGE_BYTES, allowedBytes / PAGE_FACTOR);
export const PAGE_BYTES_MIN: number = pageBytesOf(ALLOWANCE_BYTES_MIN);

/** The memory for each byte of a long reply, whose buffer is copied as it grows. */
const BUFFER_FACTOR = 2;

/** The memory that a reply of this length counts against the allowance. Its longest item is free, so that
 *  any stored value can be read. */
export const replyMemoryBytes = (bytes: number, longestBytes: number): number =>
  BUFFER_FACTOR * (bytes - longestBytes);

/** Measures a list item by item, while it is built. */
export interface ReplyMeasure {
  readonly reply: (reply: Reply) => number;
  readonly bulk: (length: number) => number;
  readonly double: (value: number) => number;
  /** An array without its items. */
  readonly array: (count: number) => number;
  /** An item that the reply leaves out, such as the score of a member. */
  readonly absentItem: number;
}

export const RESP_MEASURE: ReplyMeasure = {
  reply: (reply) => sizeOf(reply, packedBytes),
  bulk: (length) => bulkBytes(length),
  double: (value) => bulkBytes(doubleLength(value)),
  array: (count) => headBytes('array', count),
  absentItem: 0,
};

/** The type byte and the line end of a value. */
const LINE_BYTES = 3;
const LINE_END_BYTES = 2;
/** "$-1" and a line end. */
const NULL_BYTES = 5;
/** "*2" and a line end before a pair, or "txt:" before a verbatim string. */
const PREFIX_BYTES = 4;
const DOUBLE_LENGTH_MAX = 25;
/** RESP takes at most this many bytes for each byte of a packed reply. The worst is a pair of nulls. */
const EXPANSION_MAX = 7;
const VALUES_PER_HEARTBEAT = 16_384;

/** The length of a reply. It is exact, except that a number with a fraction may count too much. */
export const replyBytes = (reply: Reply, work: Work): number =>
  sizeOf(reply, (packed) => packedBytes(packed, work));

/** Whether `replyBytes` exceeds a limit. A packed reply is read only if it may be that long. */
export const isLongerThan = (reply: Reply, bytesMax: number, work: Work): boolean =>
  sizeOf(reply, packedBytesMax) > bytesMax && replyBytes(reply, work) > bytesMax;

/** About `replyBytes`, without reading packed parts. It paces a node, and decides no result. */
export const roughReplyBytes = (reply: Reply): number => sizeOf(reply, packedLength);

const packedLength = ({ bytes }: PackedReply): number => bytes.length;
const packedBytesMax = ({ bytes }: PackedReply): number => EXPANSION_MAX * bytes.length;

function sizeOf(reply: Reply, sizeOfPacked: (packed: PackedReply) => number): number {
  switch (reply.kind) {
    case 'simple':
    case 'error':
      return LINE_BYTES + reply.text.length;
    case 'integer':
      return LINE_BYTES + integerLength(Number(reply.value));
    case 'double':
      return bulkBytes(doubleLength(reply.value));
    case 'bulk':
    case 'blob':
      return bulkBytes(reply.bytes.length);
    case 'verbatim':
      return bulkBytes(PREFIX_BYTES + reply.bytes.length);
    case 'null':
    case 'null-array':
      return NULL_BYTES;
    case 'array':
    case 'set': {
      let bytes = headBytes(reply.kind, reply.items.length);
      for (const item of reply.items) bytes += sizeOf(item, sizeOfPacked);
      return bytes;
    }
    case 'map':
    case 'pairs':
    case 'by-key': {
      let bytes = headBytes(reply.kind, reply.entries.length);
      for (const pair of reply.entries)
        bytes += sizeOf(pair[0], sizeOfPacked) + sizeOf(pair[1], sizeOfPacked);
      return bytes;
    }
    case 'packed':
      return sizeOfPacked(reply);
    case 'push':
      return 0;
    default:
      return unreachable(reply);
  }
}

function packedBytes(reply: PackedReply, work?: Work): number {
  let bytes = 0;
  const cursor = ReplyCursor.of(reply);
  for (let values = 1; !cursor.isAtEnd; values++) {
    cursor.next();
    if (cursor.isBulk) bytes += bulkBytes(cursor.to - cursor.from);
    else if (cursor.list !== null) bytes += headBytes(cursor.list, cursor.count);
    else bytes += sizeOf(cursor.leaf, packedBytesMax);
    if (values % VALUES_PER_HEARTBEAT === 0) work?.whileBusy();
  }
  return bytes;
}

const bulkBytes = (length: number): number =>
  LINE_BYTES + integerLength(length) + length + LINE_END_BYTES;

/** The length of a list without its items. */
function headBytes(kind: ListKind, count: number): number {
  if (kind === 'array' || kind === 'set') return LINE_BYTES + integerLength(count);
  return LINE_BYTES + integerLength(2 * count) + (kind === 'map' ? 0 : PREFIX_BYTES * count);
}

/** The length of the whole part of a number, with its sign. */
function integerLength(value: number): number {
  const size = Math.abs(value);
  let length = value < 0 ? 2 : 1;
  for (let power = 10; power <= size; power *= 10) length++;
  return length;
}

/** An upper bound for the length of a score. Formatting it would take longer than the whole command. */
function doubleLength(value: number): number {
  if (Number.isSafeInteger(value)) return integerLength(value) + Number(Object.is(value, -0));
  const hasThreeDecimals = Math.abs(value) < 1e12 && Math.round(value * 1000) / 1000 === value;
  return hasThreeDecimals ? integerLength(value) + '.000'.length : DOUBLE_LENGTH_MAX;
}
