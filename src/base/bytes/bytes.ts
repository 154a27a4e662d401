import { shortLived } from './arena.ts';
import { native } from './native.ts';

export const EMPTY_BYTES = new Uint8Array(0);

/** The bytes of a byte string or ASCII text. */
export function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  native.writeByteString(bytes, 0, text);
  return bytes;
}

/** bytes[from, to) as a byte string, which has one character per byte and can be the key of a map. */
export function byteString(bytes: Uint8Array, from = 0, to = bytes.length): string {
  return native.byteString(bytes, from, to);
}

/** bytes[from, to) without a copy, and without a new object if that is all of them. */
export function partOf(bytes: Uint8Array, from: number, to: number): Uint8Array {
  return to - from === bytes.length ? bytes : bytes.subarray(from, to);
}

export function bytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Compares a[aFrom, aTo) with b[bFrom, bTo), byte by byte: negative if the first sorts before the
 *  second, 0 if they are equal. */
export function compareBytes(
  a: Uint8Array,
  aFrom: number,
  aTo: number,
  b: Uint8Array,
  bFrom: number,
  bTo: number,
): number {
  const shared = Math.min(aTo - aFrom, bTo - bFrom);
  const equal = equalBytes(a, aFrom, b, bFrom, shared);
  return equal < shared ? a[aFrom + equal]! - b[bFrom + equal]! : aTo - aFrom - (bTo - bFrom);
}

/** After this many equal bytes, comparing words gains more time than creating views takes. */
const COMPARED_BY_BYTES_MAX = 128;

/** How many of the `length` bytes from a[aFrom] and b[bFrom] on come before the first difference. */
export function equalBytes(
  a: Uint8Array,
  aFrom: number,
  b: Uint8Array,
  bFrom: number,
  length: number,
): number {
  const first = Math.min(length, COMPARED_BY_BYTES_MAX);
  for (let i = 0; i < first; i++) if (a[aFrom + i] !== b[bFrom + i]) return i;
  return first === length ? length : equalByWords(viewOf(a), aFrom, viewOf(b), bFrom, length);
}

function equalByWords(
  a: DataView,
  aFrom: number,
  b: DataView,
  bFrom: number,
  length: number,
): number {
  let i = COMPARED_BY_BYTES_MAX;
  while (i + 4 <= length && a.getInt32(aFrom + i, true) === b.getInt32(bFrom + i, true)) i += 4;
  while (i < length && a.getUint8(aFrom + i) === b.getUint8(bFrom + i)) i++;
  return i;
}

/** Up to this length, a loop copies faster than a view and a call of native code. */
const LOOP_BYTES_MAX = 96;

/** Copies source[from, to) to target[at]. @returns where the copy ends */
export function copyBytes(
  source: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
  at: number,
): number {
  const length = to - from;
  if (length > LOOP_BYTES_MAX) {
    target.set(partOf(source, from, to), at);
    return at + length;
  }
  let read = from;
  let write = at;
  // Copying four bytes per iteration takes half the time, because V8 checks both arrays once per
  // iteration.
  for (; read + 4 <= to; read += 4, write += 4) {
    target[write] = source[read]!;
    target[write + 1] = source[read + 1]!;
    target[write + 2] = source[read + 2]!;
    target[write + 3] = source[read + 3]!;
  }
  while (read < to) target[write++] = source[read++]!;
  return write;
}

export const viewOf = ({ buffer, byteOffset, byteLength }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, byteLength);

const EMPTY_VIEW = viewOf(EMPTY_BYTES);
const WORD_BYTES = 4;
/** The first copies use no views, because a short reply wouldn't gain the time to make them. */
const COPIES_WITHOUT_VIEWS = 32;

/**
 * Copies short ranges in 32-bit words, which is faster than `copyBytes` if many copies in a row have the
 * same source and target. It keeps both in memory, because it needs a view of each.
 */
export class WordCopier {
  private source: Uint8Array = EMPTY_BYTES;
  private target: Uint8Array = EMPTY_BYTES;
  private sourceView = EMPTY_VIEW;
  private targetView = EMPTY_VIEW;
  private copies = 0;

  /** Copies source[from, to) to target[at]. @returns where the copy ends */
  copy(source: Uint8Array, from: number, to: number, target: Uint8Array, at: number): number {
    const last = to - from - WORD_BYTES;
    if (this.copies++ < COPIES_WITHOUT_VIEWS || last < 0 || last > 2 * LOOP_BYTES_MAX)
      return copyBytes(source, from, to, target, at);
    if (source !== this.source || target !== this.target) this.use(source, target);
    const { sourceView, targetView } = this;
    for (let i = 0; i < last; i += WORD_BYTES)
      targetView.setInt32(at + i, sourceView.getInt32(from + i, true), true);
    // The last word may overlap the one before it.
    targetView.setInt32(at + last, sourceView.getInt32(from + last, true), true);
    return at + last + WORD_BYTES;
  }

  private use(source: Uint8Array, target: Uint8Array): void {
    if (source !== this.source) this.sourceView = viewOf(source);
    if (target !== this.target) this.targetView = viewOf(target);
    this.source = source;
    this.target = target;
  }
}

/** A copy of bytes[from, to) that must not be stored (`shortLived`). */
export function shortLivedCopy(bytes: Uint8Array, from: number, to: number): Uint8Array {
  const copy = shortLived(to - from);
  copyBytes(bytes, from, to, copy, 0);
  return copy;
}

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

const HEX_DIGITS = '0123456789abcdef';

export function hex(bytes: Uint8Array): string {
  const digits = new Uint8Array(2 * bytes.length);
  for (let i = 0; i < bytes.length; i++) {
    digits[2 * i] = HEX_DIGITS.charCodeAt(bytes[i]! >> 4);
    digits[2 * i + 1] = HEX_DIGITS.charCodeAt(bytes[i]! & 15);
  }
  return byteString(digits);
}

const HIGH = 2 ** 32;

export function readU32(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
  );
}

export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** Reads an unsigned 64-bit number. Above 2^53 - 1 the result isn't a safe integer: decoders must
 *  reject it. */
export function readU64(bytes: Uint8Array, at: number): number {
  const low = readU32(bytes, at);
  const high = readU32(bytes, at + 4);
  // Without the special case for small numbers, V8 would treat every result as a floating-point number,
  // and allocate an object for each term and index.
  return high === 0 ? low : low + high * HIGH;
}

/** Whether `readU64` would return a safe integer. */
export const isSafeU64 = (bytes: Uint8Array, at: number): boolean =>
  bytes[at + 7] === 0 && bytes[at + 6]! < 0x20;

export function writeU64(bytes: Uint8Array, at: number, value: number): void {
  const high = value < HIGH ? 0 : Math.floor(value / HIGH);
  // The `%` operator is slow for numbers above 2^32, so it is used only when needed.
  writeU32(bytes, at, high === 0 ? value : value - high * HIGH);
  writeU32(bytes, at + 4, high);
}

/**
 * Reads little-endian fields from untrusted bytes. Missing bytes or a number above 2^53 - 1 clear `ok`
 * and give zeros, so a decoder checks `ok` once, at its end.
 */
export class ByteReader {
  readonly bytes: Uint8Array;
  /** Where the next field starts. Invariant: at <= end. */
  at: number;
  readonly end: number;
  ok = true;

  constructor(bytes: Uint8Array, from = 0, to = bytes.length) {
    this.bytes = bytes;
    this.at = from;
    this.end = to;
  }

  get remaining(): number {
    return this.end - this.at;
  }

  u8(): number {
    return this.take(1) ? this.bytes[this.at - 1]! : 0;
  }

  u16(): number {
    return this.take(2) ? this.bytes[this.at - 2]! | (this.bytes[this.at - 1]! << 8) : 0;
  }

  u32(): number {
    return this.take(4) ? readU32(this.bytes, this.at - 4) : 0;
  }

  u64(): number {
    if (!this.take(8)) return 0;
    const value = readU64(this.bytes, this.at - 8);
    if (Number.isSafeInteger(value)) return value;
    this.ok = false;
    return 0;
  }

  /** Reads this many bytes without copying them. The caller must copy them to keep them. */
  slice(length: number): Uint8Array {
    return this.take(length) ? this.bytes.subarray(this.at - length, this.at) : EMPTY_BYTES;
  }

  /** Reads a byte string that is preceded by its u16 length. */
  text(): string {
    const length = this.u16();
    return this.take(length) ? byteString(this.bytes, this.at - length, this.at) : '';
  }

  skip(length: number): void {
    this.take(length);
  }

  private take(length: number): boolean {
    if (!this.ok || this.end - this.at < length) {
      this.ok = false;
      return false;
    }
    this.at += length;
    return true;
  }
}

/** Writes little-endian fields into a buffer that grows. */
export class ByteWriter {
  bytes: Uint8Array;
  /** The number of bytes written. */
  length = 0;

  /** @param first the first buffer, or its length */
  constructor(first: number | Uint8Array = 256) {
    this.bytes = typeof first === 'number' ? new Uint8Array(first) : first;
  }

  u8(value: number): this {
    this.reserve(1);
    this.bytes[this.length++] = value;
    return this;
  }

  u16(value: number): this {
    this.reserve(2);
    this.bytes[this.length++] = value;
    this.bytes[this.length++] = value >>> 8;
    return this;
  }

  u32(value: number): this {
    this.reserve(4);
    writeU32(this.bytes, this.length, value);
    this.length += 4;
    return this;
  }

  u64(value: number): this {
    this.reserve(8);
    writeU64(this.bytes, this.length, value);
    this.length += 8;
    return this;
  }

  raw(bytes: Uint8Array): this {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.length);
    this.length += bytes.length;
    return this;
  }

  /** Writes a byte string, preceded by its u16 length. */
  text(text: string): this {
    this.u16(text.length);
    return this.rawText(text);
  }

  /** Writes a byte string without its length. */
  rawText(text: string): this {
    this.reserve(text.length);
    this.length += native.writeByteString(this.bytes, this.length, text);
    return this;
  }

  /** A slice of the buffer with the written bytes. It is valid until the next write or `clear`. */
  view(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  /** A copy of the written bytes. */
  copy(): Uint8Array {
    return this.bytes.slice(0, this.length);
  }

  clear(): void {
    this.length = 0;
  }

  reserve(more: number): void {
    const needed = this.length + more;
    if (needed <= this.bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, this.bytes.length * 2));
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
  }
}

/** The bytes of a file or a stream, in chunks of any size. */
export type Chunks = AsyncIterable<Uint8Array>;
