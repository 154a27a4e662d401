import { bytesOf, readU32 } from '../../../base/bytes.ts';
import { formatInt64, readInt64 } from '../../../base/int64.ts';
import { MalformedInput } from './byte-input.ts';

/*
 * The formats in which Redis packs a small collection into one value. Each function returns the texts in
 * order; a number becomes its digits. All throw a MalformedInput.
 */

const END = 0xff;
const LISTPACK_HEADER_BYTES = 6;
const ZIPLIST_HEADER_BYTES = 10;
const INTSET_HEADER_BYTES = 8;
const ZIPLIST_LONG_STEP = 0xfe;
const ZIPMAP_LONG = 0xfe;

class Cursor {
  readonly bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes;
    this.at = at;
  }

  /** Whether the byte that ends the value has been reached. */
  isAtEnd(): boolean {
    if (this.at >= this.bytes.length) throw corrupt();
    return this.bytes[this.at] === END;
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

  /** A signed number, little-endian. */
  digits(length: number): Uint8Array {
    const from = this.pass(length);
    if (length === 8) return bytesOf(formatInt64(readInt64(this.bytes, from)));
    let value = 0;
    for (let i = 0; i < length; i++) value += this.bytes[from + i]! * 256 ** i;
    return signed(value, 8 * length);
  }
}

const corrupt = () => new MalformedInput('a packed collection is corrupt');

/** @param value of this many bits, in two's complement */
const signed = (value: number, bits: number): Uint8Array =>
  bytesOf(String(value >= 2 ** (bits - 1) ? value - 2 ** bits : value));

export function* listpackTexts(bytes: Uint8Array): Generator<Uint8Array, void> {
  const cursor = new Cursor(bytes, LISTPACK_HEADER_BYTES);
  while (!cursor.isAtEnd()) {
    const from = cursor.at;
    yield listpackText(cursor);
    cursor.pass(stepBytes(cursor.at - from));
  }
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

/** The size of the length field that follows each entry. That field has 7 bits in each byte. */
function stepBytes(entryBytes: number): number {
  let length = 1;
  for (let rest = entryBytes; rest > 0x7f; rest = Math.floor(rest / 128)) length++;
  return length;
}

export function* ziplistTexts(bytes: Uint8Array): Generator<Uint8Array, void> {
  const cursor = new Cursor(bytes, ZIPLIST_HEADER_BYTES);
  while (!cursor.isAtEnd()) {
    // Each entry begins with the length of the previous one, which is skipped.
    if (cursor.byte() === ZIPLIST_LONG_STEP) cursor.pass(4);
    yield ziplistText(cursor);
  }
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
  const cursor = new Cursor(bytes, 0);
  const numberBytes = cursor.u32();
  const count = cursor.u32();
  const isValid = [2, 4, 8].includes(numberBytes);
  if (!isValid || count * numberBytes !== bytes.length - INTSET_HEADER_BYTES) throw corrupt();
  for (let i = 0; i < count; i++) yield cursor.digits(numberBytes);
}

export function* zipmapTexts(bytes: Uint8Array): Generator<Uint8Array, void> {
  const cursor = new Cursor(bytes, 1);
  const length = () => {
    const head = cursor.byte();
    return head === ZIPMAP_LONG ? cursor.u32() : head;
  };
  while (!cursor.isAtEnd()) {
    yield cursor.text(length());
    const valueBytes = length();
    const unused = cursor.byte();
    yield cursor.text(valueBytes);
    cursor.pass(unused);
  }
}
