import { byteString, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { type Int64, parseInt64 } from '../../../base/numbers/int64.ts';
import { type ErrorReply, error, integer, limitError } from '../../../base/replies/reply.ts';
import { READ, READ_WRITE, WRITE } from '../../access/user.ts';
import { ValueType } from '../../collections/value-type.ts';
import type { CommandContext } from '../../command-context.ts';
import { rulesAt } from '../../earlier/levels.ts';
import { passingBytes } from '../../memory/spare-buffers.ts';
import type { Rules } from '../../rules.ts';
import { BYTES_PER_UNIT } from '../../work.ts';
import { keyError, keysError } from '../checks.ts';
import { defineCommand } from '../definition.ts';
import { fields } from '../encoding.ts';
import { notAnInteger, REDIS_STRING_BYTES_MAX, syntaxError, wrongType } from '../errors.ts';
import { isWord } from '../keywords.ts';
import { combine, OPERATORS } from './bit-operators.ts';
import { onesIn, runEnd } from './bit-scans.ts';
import { beginEdit, EDIT_COMPLEXITY } from './editing.ts';

/** Commands that use a value as a row of bits. Bit 0 is the highest one of the first byte, and whatever
 *  follows the value counts as zeros. */

const badOffset = error('ERR bit offset is not an integer or out of range');
const badBit = error('ERR bit is not an integer or out of range');

const bitCommand = { group: 'bitmap', featureLevel: 7, exits: [] } as const;

/**
 * Parses a bit offset.
 * @param unitBits an offset "#N" means N times this many bits; 0 if that form isn't allowed
 * @param widthBits how many bits from the offset on are used. Written ones must fit into `bytesMax`.
 */
export function parseBitOffset(
  text: Uint8Array,
  unitBits: number,
  widthBits: number,
  bytesMax: number,
  use: 'read' | 'write',
  rules: Rules,
): number | ErrorReply {
  const isMultiplied = unitBits > 0 && text[0] === 0x23;
  const count = parseInt64(byteString(isMultiplied ? text.subarray(1) : text));
  const offset = count === null ? -1 : Number(count) * (isMultiplied ? unitBits : 1);
  if (offset < 0) return badOffset;
  if (offset + widthBits <= 8 * bytesMax) return offset;
  const bitsMax = 8 * REDIS_STRING_BYTES_MAX;
  if (offset >= bitsMax || !rules.farBits) return badOffset;
  // All bits this far out are 0, and `bitAt` takes only 32-bit offsets.
  if (use === 'read') return Math.min(offset, bitsMax - widthBits);
  return limitError(
    'valueBytesMax',
    `${badOffset.text}: the limit of a value is ${bytesMax} bytes (--value-bytes-max)`,
  );
}

/** Whether the offset is within the longest value. The entry carries that limit, because it can differ
 *  between nodes. */
const isPlace = (offset: Int64, bytesMax: number): offset is number =>
  typeof offset === 'number' && offset >= 0 && offset < 8 * bytesMax;

/** Estimates the cost of reading `partBytes` of a value. Older builds charge for the whole value. */
export function spendOnPart(state: CommandContext, valueBytes: number, partBytes: number): void {
  state.spendOnBytes(state.rules.measuredWork ? partBytes : valueBytes);
}

export const bitAt = (bytes: Uint8Array, at: number): number =>
  ((bytes[at >>> 3] ?? 0) >>> (7 - (at & 7))) & 1;

export function writeBit(bytes: Uint8Array, at: number, bit: number): void {
  const mask = 1 << (7 - (at & 7));
  bytes[at >>> 3] = bit === 0 ? bytes[at >>> 3]! & ~mask : bytes[at >>> 3]! | mask;
}

export const setbit = defineCommand({
  ...bitCommand,
  name: 'setbit',
  syntax: 'SETBIT key offset value',
  summary: 'Sets one bit of a value to 0 or 1. Returns what it was.',
  examples: ['setbit visitors 42 1'],
  access: READ_WRITE,
  flags: ['write'],
  complexity: EDIT_COMPLEXITY,
  remark: 'Limited to --value-bytes-max.',
  opcode: 60,
  encoding: fields({ valueBytesMax: 'u32', isSet: 'flag', offset: 'i64', key: 'rest' }),
  events: { set: 'setbit', del: 'del' },
  parse(args, limits) {
    const [, key, offsetText, text] = args as [Uint8Array, Uint8Array, Uint8Array, Uint8Array];
    const offset = parseBitOffset(
      offsetText,
      0,
      1,
      limits.valueBytesMax,
      'write',
      rulesAt(limits.level),
    );
    if (typeof offset === 'object') return offset;
    const bit = parseInt64(byteString(text));
    if (bit !== 0 && bit !== 1) return badBit;
    const { valueBytesMax } = limits;
    return (
      keyError(key, limits) ?? { kind: 'setbit', valueBytesMax, isSet: bit === 1, offset, key }
    );
  },
  apply(state, { valueBytesMax, isSet, offset, key }) {
    if (!isPlace(offset, valueBytesMax)) return badOffset;
    const stored = state.keyspace.get(key)?.valueBytes ?? EMPTY_BYTES;
    const length = Math.max(stored.length, Math.floor(offset / 8) + 1);
    const [before, after] = [bitAt(stored, offset), isSet ? 1 : 0];
    state.work.surcharge(length / BYTES_PER_UNIT);
    if (before !== after || length > stored.length) {
      beginEdit(state, key, length);
      const bytes = Uint8Array.of(stored[offset >>> 3] ?? 0);
      writeBit(bytes, offset % 8, after);
      state.editString(key, { length, patches: [{ offset: offset >>> 3, bytes }] });
    }
    return integer(before);
  },
});

export const getbit = defineCommand({
  ...bitCommand,
  name: 'getbit',
  syntax: 'GETBIT key offset',
  summary: 'Returns one bit of a value.',
  examples: ['getbit visitors 42'],
  access: READ,
  flags: ['readonly', 'fast'],
  opcode: 61,
  encoding: fields({ offset: 'i64', key: 'rest' }),
  parse([, key, offsetText], limits) {
    const offset = parseBitOffset(
      offsetText!,
      0,
      1,
      limits.valueBytesMax,
      'read',
      rulesAt(limits.level),
    );
    if (typeof offset === 'object') return offset;
    return keyError(key!, limits) ?? { kind: 'getbit', offset, key: key! };
  },
  apply({ keyspace }, { offset, key }) {
    const bytes = keyspace.get(key)?.valueBytes ?? EMPTY_BYTES;
    return integer(isPlace(offset, bytes.length) ? bitAt(bytes, offset) : 0);
  },
});

/** Part of a value: from one byte or bit to another, both included. */
interface Part {
  readonly start: number;
  readonly end: number;
  readonly isInBits: boolean;
}

const WHOLE: Part = { start: 0, end: -1, isInBits: false };

/**
 * Parses the range of BITCOUNT or BITPOS.
 * @param args `[start [end [BYTE | BIT]]]`
 * @param endIsLast whether the end is checked after the unit, which decides the error if both are wrong
 */
function parsePart(
  args: readonly Uint8Array[],
  rules: Rules,
  endIsLast = false,
): Part | ErrorReply {
  if (args.length > 3 && rules.bitArgumentsCountedFirst) return syntaxError;
  const [startText, endText, unit] = args;
  if (startText === undefined) return WHOLE;
  const start = parseInt64(byteString(startText));
  const end = endText === undefined ? -1 : parseInt64(byteString(endText));
  const isInBits = unit !== undefined && isWord(unit, 'bit');
  const hasOtherUnit =
    args.length > 3 || (unit !== undefined && !isInBits && !isWord(unit, 'byte'));
  if (start === null || (end === null && !(endIsLast && hasOtherUnit))) return notAnInteger;
  if (end === null || hasOtherUnit) return syntaxError;
  return { start: safe(start), end: safe(end), isInBits };
}

/** Clamps a position. All positions beyond the longest value have the same effect. */
const safe = (position: Int64): number =>
  Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, Number(position)));

const partFields = { isInBits: 'flag', start: 'i64', end: 'i64' } as const;

interface StoredPart {
  readonly start: Int64;
  readonly end: Int64;
  readonly isInBits: boolean;
}

/** Converts a range of a value to bit positions: its first bit, and the bit after its last one. */
function bitsOf(
  bytes: Uint8Array,
  { start, end, isInBits }: StoredPart,
): readonly [number, number] {
  const unit = isInBits ? 1 : 8;
  const count = (8 * bytes.length) / unit;
  const place = (position: number) => Math.max(0, position < 0 ? count + position : position);
  const last = Math.min(place(Number(end)), count - 1);
  return [unit * place(Number(start)), unit * (last + 1)];
}

/** How many of the bits [from, to) are 1. */
function countOnes(bytes: Uint8Array, from: number, to: number): number {
  let count = 0;
  let [start, end] = [from, to];
  while (start < end && start % 8 !== 0) count += bitAt(bytes, start++);
  while (start < end && end % 8 !== 0) count += bitAt(bytes, --end);
  return start < end ? count + onesIn(bytes, start / 8, end / 8) : count;
}

export const bitcount = defineCommand({
  ...bitCommand,
  name: 'bitcount',
  syntax: 'BITCOUNT key [start end [BYTE | BIT]]',
  summary: 'Returns how many bits of a value, or of a part of it, are 1.',
  examples: ['bitcount visitors', 'bitcount visitors 0 99 BIT'],
  access: READ,
  flags: ['readonly'],
  complexity: 'O(N) where N is the length of the value.',
  remark: "An invalid argument is an error even if the key doesn't exist.",
  opcode: 62,
  encoding: fields({ ...partFields, key: 'rest' }),
  parse(args, limits) {
    const part = args.length === 3 ? syntaxError : parsePart(args.slice(2), rulesAt(limits.level));
    return 'kind' in part
      ? part
      : (keyError(args[1]!, limits) ?? { kind: 'bitcount', ...part, key: args[1]! });
  },
  apply(state, { key, ...part }) {
    const bytes = state.keyspace.get(key)?.valueBytes ?? EMPTY_BYTES;
    const [from, to] = bitsOf(bytes, part);
    spendOnPart(state, bytes.length, Math.max(0, to - from) / 8);
    const isEmpty = part.start < 0 && part.end < 0 && part.start > part.end;
    return integer(isEmpty ? 0 : countOnes(bytes, from, to));
  },
});

export const bitpos = defineCommand({
  ...bitCommand,
  name: 'bitpos',
  syntax: 'BITPOS key bit [start [end [BYTE | BIT]]]',
  summary: 'Returns the place of the first bit that is 0 or 1; -1 if there is none.',
  examples: ['bitpos visitors 1'],
  access: READ,
  flags: ['readonly'],
  complexity: 'O(N) where N is the length of the value.',
  remark: "An invalid argument is an error even if the key doesn't exist.",
  opcode: 63,
  encoding: fields({ isSet: 'flag', hasEnd: 'flag', ...partFields, key: 'rest' }),
  parse(args, limits) {
    const [, key, text] = args as [Uint8Array, Uint8Array, Uint8Array];
    const bit = parseInt64(byteString(text));
    if (bit === null) return notAnInteger;
    if (bit !== 0 && bit !== 1) return error('ERR The bit argument must be 1 or 0.');
    const part = parsePart(args.slice(3), rulesAt(limits.level), true);
    if ('kind' in part) return part;
    const hasEnd = args.length > 4;
    return keyError(key, limits) ?? { kind: 'bitpos', isSet: bit === 1, hasEnd, ...part, key };
  },
  apply(state, { isSet, hasEnd, key, ...part }) {
    const bytes = state.keyspace.get(key)?.valueBytes;
    if (bytes === undefined) return integer(isSet ? -1 : 0);
    const [from, to] = bitsOf(bytes, part);
    const bit = isSet ? 1 : 0;
    const other = isSet ? 0 : 0xff;
    let at = from;
    while (at < to && bitAt(bytes, at) !== bit) {
      // Skips whole bytes if none of their bits is the one to find.
      at =
        at % 8 === 0
          ? Math.max(at + 1, 8 * runEnd(bytes, at / 8, Math.ceil(to / 8), other))
          : at + 1;
    }
    spendOnPart(state, bytes.length, (at - from) / 8);
    if (at < to) return integer(at);
    // The value counts as followed by zeros, unless the range has an explicit end.
    return integer(isSet || hasEnd || from >= to ? -1 : to);
  },
});

const tooLongTogether = (bytesMax: number): ErrorReply =>
  limitError(
    'of BITOP',
    `ERR the values together are longer than ${bytesMax} bytes: combine fewer keys at once`,
  );

export const bitop = defineCommand({
  ...bitCommand,
  name: 'bitop',
  syntax: 'BITOP <AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]',
  summary: 'Combines values bit by bit and stores the result. Returns its length.',
  examples: ['bitop AND both monday tuesday'],
  access: [WRITE, READ],
  flags: ['write'],
  keys: { first: 2, last: -1, step: 1 },
  complexity: 'O(N) where N is the length of all values.',
  opcode: 64,
  encoding: fields({ operator: 'u32', destination: 'bytes', keys: 'keys' }),
  events: { set: 'set', del: 'del' },
  parse(args, limits) {
    const operator = OPERATORS.findIndex(({ word }) => isWord(args[1]!, word));
    if (operator < 0) return syntaxError;
    const keys = args.slice(3);
    const { word, keysMin } = OPERATORS[operator]!;
    const name = `ERR BITOP ${word.toUpperCase()} must be called with`;
    if (word === 'not' && keys.length > 1) return error(`${name} a single source key.`);
    if (keys.length < keysMin) return error(`${name} at least two source keys.`);
    const wrong = keysError(args.slice(2), 1, limits);
    return wrong ?? { kind: 'bitop', operator, destination: args[2]!, keys };
  },
  apply(state, { operator, destination, keys }) {
    if (keys.some((key) => state.hasOtherType(key, ValueType.String))) return wrongType;
    const lengths = keys.map((key) => state.keyspace.get(key)?.valueLength ?? 0);
    const bytes = lengths.reduce((sum, length) => sum + length, 0);
    const { combinedBytesMax } = state.rules;
    if (bytes > combinedBytesMax && keys.length > 1) return tooLongTogether(combinedBytesMax);
    state.work.surcharge(bytes / BYTES_PER_UNIT);
    const values = keys.map((key) => state.keyspace.get(key)?.valueBytes ?? EMPTY_BYTES);
    const result = passingBytes(lengths.reduce((max, length) => Math.max(max, length), 0));
    // A faulty leader could have written an operator that doesn't exist.
    combine(state.work, OPERATORS[operator] ?? OPERATORS[0]!, values, result);
    if (result.length === 0) state.delete(destination);
    else state.setComputed(destination, result);
    return integer(result.length);
  },
});
