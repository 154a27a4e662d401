import { bytesOf, readU32 } from '../../base/bytes/bytes.ts';
import { formatInt64, readInt64 } from '../../base/numbers/int64.ts';
import { checkCount, MalformedInput } from './byte-input.ts';

/*
 * Decoders for the formats in which Redis packs a small collection into one value. Each returns the
 * elements as texts in order, with numbers as their digits, and throws MalformedInput for corrupt data.
 */

const END = 0xff;
const LISTPACK_HEADER_BYTES = 6;
const ZIPLIST_HEADER_BYTES = 10;
const INTSET_HEADER_BYTES = 8;
const ZIPLIST_LONG_STEP = 0xfe;
const ZIPMAP_LONG = 0xfe;
/** The header of a listpack or ziplist has this count if the real one doesn't fit. */
const COUNT_UNKNOWN = 0xffff;
/** A zipmap with this many pairs or more doesn't count them. */
const ZIPMAP_COUNT_UNKNOWN = 254;

class Cursor {
  readonly bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  /** Whether the byte that ends the value has been reached. */
  isAtEnd(): boolean {
    if (this.at >= this.bytes.length) throw corrupt();
    return this.bytes[this.at] === END;
  }

  /**
   * Checks the end of a packed value.
   * @param stated the number of elements according to the header; null if the header has no count
   */
  checkEnd(found: number, stated: number | null): void {
    if (stated !== null) checkCount('a packed collection', 'elements', found, stated);
    if (this.at !== this.bytes.length - 1) throw corrupt();
  }

  /** Skips bytes, and returns the position before them. */
  pass(length: number): number {
    const from = this.at;
    this.at += length;
    if (this.at > this.bytes.length) throw corrupt();
    return from;
  }

  byte(): number {
    return this.bytes[this.pass(1)]!;
  }

  text(length: number): Uint8Array {
    const from = this.pass(length);
    return this.bytes.subarray(from, this.at);
  }

  u32(): number {
    return readU32(this.bytes, this.pass(4));
  }

  /** Reads a signed little-endian number, and returns its decimal digits. */
  digits(length: number): Uint8Array {
    const from = this.pass(length);
    if (length === 8) return bytesOf(formatInt64(readInt64(this.bytes, from)));
    let value = 0;
    for (let i = 0; i < length; i++) value += this.bytes[from + i]! * 256 ** i;
    return signed(value, 8 * length);
  }
}

const corrupt = () => new MalformedInput('a packed collection is corrupt');

/** The decimal digits of a signed number. @param value the number in two's complement with `bits` bits */
const signed = (value: number, bits: number): Uint8Array =>
  bytesOf(String(value >= 2 ** (bits - 1) ? value - 2 ** bits : value));

/** Reads the header of a listpack or ziplist, which starts with its size and ends with its count. */
function statedCount(cursor: Cursor, headerBytes: number): number | null {
  if (cursor.u32() !== cursor.bytes.length) throw corrupt();
  cursor.pass(headerBytes - 6);
  const count = cursor.byte() + 256 * cursor.byte();
  return count === COUNT_UNKNOWN ? null : count;
}

export function* listpackTexts(bytes: Uint8Array): Generator<Uint8Array, void> {
  const cursor = new Cursor(bytes);
  const stated = statedCount(cursor, LISTPACK_HEADER_BYTES);
  let found = 0;
  for (; !cursor.isAtEnd(); found++) {
    const from = cursor.at;
    yield listpackText(cursor);
    skipBackLength(cursor, cursor.at - from);
  }
  cursor.checkEnd(found, stated);
}

function listpackText(cursor: Cursor): Uint8Array {
  const head = cursor.byte();
  if (head < 0x80) return bytesOf(String(head));
  if (head < 0xc0) return cursor.text(head & 0x3f);
  if (head < 0xe0) return signed(256 * (head & 0x1f) + cursor.byte(), 13);
  if (head < 0xf0) return cursor.text(256 * (head & 0x0f) + cursor.byte());
  if (head === 0xf0) return cursor.text(cursor.u32());
  const numberBytes = [2, 3, 4, 8][head - 0xf1];
  if (numberBytes === undefined) throw corrupt();
  return cursor.digits(numberBytes);
}

/**
 * Skips the length that follows each entry of a listpack. It has 7 bits in each byte, the highest ones
 * first. Its size can't be computed from its value, because until May 2026, Redis and Valkey wrote a
 * leading zero byte for the lengths 16,383, 2,097,151 and 268,435,455.
 */
function skipBackLength(cursor: Cursor, entryBytes: number): void {
  let length = cursor.byte();
  while (length < entryBytes) length = 128 * length + (cursor.byte() & 0x7f);
  if (length !== entryBytes) throw corrupt();
}

export function* ziplistTexts(bytes: Uint8Array): Generator<Uint8Array, void> {
  const cursor = new Cursor(bytes);
  const stated = statedCount(cursor, ZIPLIST_HEADER_BYTES);
  let found = 0;
  for (; !cursor.isAtEnd(); found++) {
    // Each entry begins with the length of the previous one, which is skipped.
    if (cursor.byte() === ZIPLIST_LONG_STEP) cursor.pass(4);
    yield ziplistText(cursor);
  }
  cursor.checkEnd(found, stated);
}

function ziplistText(cursor: Cursor): Uint8Array {
  const head = cursor.byte();
  if (head < 0x40) return cursor.text(head);
  if (head < 0x80) return cursor.text(256 * (head & 0x3f) + cursor.byte());
  if (head === 0x80) {
    const from = cursor.pass(4);
    return cursor.text(new DataView(cursor.bytes.buffer, cursor.bytes.byteOffset).getUint32(from));
  }
  if (head > 0xf0 && head < 0xfe) return bytesOf(String(head - 0xf1));
  const numberBytes = new Map([
    [0xc0, 2],
    [0xd0, 4],
    [0xe0, 8],
    [0xf0, 3],
    [0xfe, 1],
  ]).get(head);
  if (numberBytes === undefined) throw corrupt();
  return cursor.digits(numberBytes);
}

export function* intsetTexts(bytes: Uint8Array): Generator<Uint8Array, void> {
  if (bytes.length < INTSET_HEADER_BYTES) throw corrupt();
  const cursor = new Cursor(bytes);
  const numberBytes = cursor.u32();
  const count = cursor.u32();
  const isValid = [2, 4, 8].includes(numberBytes);
  if (!isValid || count * numberBytes !== bytes.length - INTSET_HEADER_BYTES) throw corrupt();
  for (let i = 0; i < count; i++) yield cursor.digits(numberBytes);
}

export function* zipmapTexts(bytes: Uint8Array): Generator<Uint8Array, void> {
  const cursor = new Cursor(bytes);
  const stated = cursor.byte();
  const length = () => {
    const head = cursor.byte();
    return head === ZIPMAP_LONG ? cursor.u32() : head;
  };
  let found = 0;
  for (; !cursor.isAtEnd(); found++) {
    yield cursor.text(length());
    const valueBytes = length();
    const unused = cursor.byte();
    yield cursor.text(valueBytes);
    cursor.pass(unused);
  }
  cursor.checkEnd(found, stated < ZIPMAP_COUNT_UNKNOWN ? stated : null);
}
