import { unreachable } from '../../base/assert.ts';
import {
  copyBytes,
  EMPTY_BYTES,
  readU32,
  readU64,
  writeU32,
  writeU64,
} from '../../base/bytes/bytes.ts';
import { loopStep } from '../../base/long-loops.ts';
import { type Int64, readInt64, writeInt64 } from '../../base/numbers/int64.ts';

/**
 * How a command's fields are stored in the log. Strict: `read` accepts only what `write` produces.
 * Everything released is permanent: a different encoding needs a new operation code.
 */
export interface Encoding<T> {
  /** The fields in order, as `wal dump` lists them; null if the encoding is written by hand. */
  readonly fields: Fields | null;
  /** How many bytes `write` writes. */
  bytes(command: T): number;
  write(record: Uint8Array, at: number, command: T): void;
  /** Decodes the command that fills `bytes` from `at` to the end. Byte strings are slices of `bytes`.
   *  @returns null if the bytes are malformed. */
  read<K extends string>(kind: K, bytes: Uint8Array, at: number): (T & { readonly kind: K }) | null;
}

/** The fields of a command, in the order in which they are written. */
export interface Fields {
  readonly [name: string]: FieldType;
}

export type FieldType = keyof FieldTypes;

/**
 * The types of fields and their values in memory. Numbers are little-endian; `u64` is below 2^53;
 * `comparison`, `condition`, `expiry` and `flag` take one byte; `bytes` have a u32 length in front. The
 * others can only come last: `rest` takes the remaining bytes, `keys` and `pairs` are a u32 count and
 * that many items, each byte string with its u32 length in front.
 */
export interface FieldTypes {
  comparison: Comparison;
  condition: SetCondition;
  expiry: Expiry;
  flag: boolean;
  u32: number;
  u64: number;
  i64: Int64;
  bytes: Uint8Array;
  rest: Uint8Array;
  keys: readonly Uint8Array[];
  pairs: readonly Pair[];
}

export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Compares a value (`ifeq`, `ifne`) or its digest (`ifdeq`, `ifdne`). */
export type Comparison = (typeof COMPARISONS)[number];
/** The comparisons, in the order of their codes in the log. */
export const COMPARISONS = ['ifeq', 'ifne', 'ifdeq', 'ifdne'] as const;

/** `nx`: the key doesn't exist. `xx`: it exists. `ifeq` and `ifdeq`: it exists with this value or
 *  digest. `ifne` and `ifdne`: it doesn't exist, or has another one. `ifrev`: it has this revision. */
export type SetCondition = (typeof CONDITIONS)[number];
/** The conditions, in the order of their codes in the log. */
export const CONDITIONS = ['none', 'nx', 'xx', ...COMPARISONS, 'ifrev'] as const;

/** What happens to a key's expiry time. `after` and `at` have a time in ms: from now, or since 1970. */
export type Expiry = (typeof EXPIRIES)[number];
/** The kinds of expiry, in the order of their codes in the log. */
const EXPIRIES = ['never', 'keep', 'after', 'at'] as const;

export type FieldValues<F extends Fields> = { readonly [Name in keyof F]: FieldTypes[F[Name]] };
type AnyValues = { readonly [name: string]: FieldTypes[FieldType] };

/** The encoding of a command that consists of these fields. */
export function fields<const F extends Fields>(types: F): Encoding<FieldValues<F>> {
  const list = Object.entries(types).map(([name, type]) => ({ name, type }));
  return {
    fields: types,
    bytes(command) {
      let bytes = 0;
      for (const { name, type } of list) bytes += fieldBytes(type, (command as AnyValues)[name]!);
      return bytes;
    },
    write(record, from, command) {
      let at = from;
      for (const { name, type } of list) {
        const value = (command as AnyValues)[name]!;
        encodeField(record, at, type, value);
        at += fieldBytes(type, value);
      }
    },
    read<K extends string>(kind: K, bytes: Uint8Array, from: number) {
      const command: Record<string, unknown> = { kind };
      const { buffer } = bytes;
      let at = from;
      for (const { name, type } of list) {
        const value = decodeField(bytes, buffer, at, type);
        if (value === null) return null;
        command[name] = value;
        at += fieldBytes(type, value);
      }
      return at === bytes.length ? (command as FieldValues<F> & { readonly kind: K }) : null;
    },
  };
}

/** The encoding of a command with only a key. It equals `fields({ key: 'rest' })`, but is written by hand
 *  because GET is on the hot path. */
export const onlyKey: Encoding<{ readonly key: Uint8Array }> = {
  fields: { key: 'rest' },
  bytes: ({ key }) => key.length,
  write: (record, at, { key }) => record.set(key, at),
  read: (kind, bytes, at) => ({ kind, key: slice(bytes, at, bytes.length) }),
};

function fieldBytes(type: FieldType, value: FieldTypes[FieldType]): number {
  switch (type) {
    case 'comparison':
    case 'condition':
    case 'expiry':
    case 'flag':
      return 1;
    case 'u32':
      return 4;
    case 'u64':
    case 'i64':
      return 8;
    case 'bytes':
      return 4 + (value as Uint8Array).length;
    case 'rest':
      return (value as Uint8Array).length;
    case 'keys':
      return keysBytes(value as FieldTypes['keys']);
    case 'pairs':
      return pairsBytes(value as FieldTypes['pairs']);
    default:
      return unreachable(type);
  }
}

function encodeField(
  record: Uint8Array,
  at: number,
  type: FieldType,
  value: FieldTypes[FieldType],
): void {
  switch (type) {
    case 'comparison':
      record[at] = COMPARISONS.indexOf(value as Comparison);
      return;
    case 'condition':
      record[at] = CONDITIONS.indexOf(value as SetCondition);
      return;
    case 'expiry':
      record[at] = EXPIRIES.indexOf(value as Expiry);
      return;
    case 'flag':
      record[at] = value ? 1 : 0;
      return;
    case 'u32':
      writeU32(record, at, value as number);
      return;
    case 'u64':
      writeU64(record, at, value as number);
      return;
    case 'i64':
      writeInt64(record, at, value as Int64);
      return;
    case 'bytes':
      writeBytes(record, at, value as Uint8Array);
      return;
    case 'rest':
      record.set(value as Uint8Array, at);
      return;
    case 'keys':
      encodeKeys(record, at, value as FieldTypes['keys']);
      return;
    case 'pairs':
      encodePairs(record, at, value as FieldTypes['pairs']);
      return;
    default:
      unreachable(type);
  }
}

/** @param buffer that of `bytes`, which takes as long to get as to make a slice */
function decodeField(
  bytes: Uint8Array,
  buffer: ArrayBufferLike,
  at: number,
  type: FieldType,
): FieldTypes[FieldType] | null {
  const left = bytes.length - at;
  switch (type) {
    case 'comparison':
      return left < 1 ? null : (COMPARISONS[bytes[at]!] ?? null);
    case 'condition':
      return left < 1 ? null : (CONDITIONS[bytes[at]!] ?? null);
    case 'expiry':
      return left < 1 ? null : (EXPIRIES[bytes[at]!] ?? null);
    case 'flag':
      return left < 1 || bytes[at]! > 1 ? null : bytes[at] === 1;
    case 'u32':
      return left < 4 ? null : readU32(bytes, at);
    case 'u64': {
      const value = left < 8 ? Number.NaN : readU64(bytes, at);
      return Number.isSafeInteger(value) ? value : null;
    }
    case 'i64':
      return left < 8 ? null : readInt64(bytes, at);
    case 'bytes':
      return readBytes(bytes, buffer, at);
    case 'rest':
      return slice(bytes, at, bytes.length, buffer);
    case 'keys':
      return readKeys(bytes, buffer, at);
    case 'pairs':
      return readPairs(bytes, buffer, at);
    default:
      return unreachable(type);
  }
}

function keysBytes(keys: FieldTypes['keys']): number {
  let bytes = 4;
  for (const key of keys) {
    loopStep();
    bytes += 4 + key.length;
  }
  return bytes;
}

function encodeKeys(record: Uint8Array, at: number, keys: FieldTypes['keys']): void {
  writeU32(record, at, keys.length);
  let to = at + 4;
  for (const key of keys) to = writeBytes(record, to, key);
}

/** Decodes a list of keys. @returns null unless the keys fill the rest of the bytes exactly */
function readKeys(bytes: Uint8Array, buffer: ArrayBufferLike, at: number): Uint8Array[] | null {
  if (bytes.length - at < 4) return null;
  const keys: Uint8Array[] = [];
  let from = at + 4;
  for (let left = readU32(bytes, at); left > 0; left--) {
    loopStep();
    const key = readBytes(bytes, buffer, from);
    if (key === null) return null;
    keys.push(key);
    from += 4 + key.length;
  }
  return from === bytes.length ? keys : null;
}

function pairsBytes(pairs: FieldTypes['pairs']): number {
  let bytes = 4;
  for (const { key, value } of pairs) {
    loopStep();
    bytes += 8 + key.length + value.length;
  }
  return bytes;
}

function encodePairs(record: Uint8Array, at: number, pairs: FieldTypes['pairs']): void {
  writeU32(record, at, pairs.length);
  let to = at + 4;
  for (const { key, value } of pairs) {
    to = writeBytes(record, writeBytes(record, to, key), value);
  }
}

function readPairs(bytes: Uint8Array, buffer: ArrayBufferLike, at: number): Pair[] | null {
  if (bytes.length - at < 4) return null;
  const pairs: Pair[] = [];
  let from = at + 4;
  for (let left = readU32(bytes, at); left > 0; left--) {
    loopStep();
    const key = readBytes(bytes, buffer, from);
    const value = key === null ? null : readBytes(bytes, buffer, from + 4 + key.length);
    if (key === null || value === null) return null;
    pairs.push({ key, value });
    from += 8 + key.length + value.length;
  }
  return pairs;
}

/** Writes a u32 length and the bytes. @returns where they end */
function writeBytes(record: Uint8Array, at: number, bytes: Uint8Array): number {
  loopStep();
  writeU32(record, at, bytes.length);
  return copyBytes(bytes, 0, bytes.length, record, at + 4);
}

function readBytes(bytes: Uint8Array, buffer: ArrayBufferLike, at: number): Uint8Array | null {
  if (bytes.length - at < 4) return null;
  const length = readU32(bytes, at);
  return bytes.length - at - 4 < length ? null : slice(bytes, at + 4, at + 4 + length, buffer);
}

/** Like `subarray`, but never a Buffer, so that the code that reads it stays monomorphic. */
export function slice(
  bytes: Uint8Array,
  from: number,
  to: number,
  buffer = bytes.buffer,
): Uint8Array {
  if (from === to) return EMPTY_BYTES;
  return new Uint8Array(buffer, bytes.byteOffset + from, to - from);
}
