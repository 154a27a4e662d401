import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';

const CR = 0x0d;
const LF = 0x0a;
const ZERO = 0x30;
const MINUS = 0x2d;
const GATHER_BYTES_MIN = 512;
const LENGTH_DIGITS_MAX = 10;

/** Results of `readLength` that aren't lengths. */
export const LENGTH_MORE = -1;
export const LENGTH_INVALID = -2;
/** The result of `readLength` for a negative length, which means null in RESP2, or a request that Redis
 *  ignores. */
export const LENGTH_NEGATIVE = -3;

const NO_BUFFER = EMPTY_BYTES.buffer;

/**
 * The unread end of a byte stream. If no older bytes are left, a chunk is read in place. Otherwise
 * both are copied to a buffer that doubles in size, so reading n bytes costs O(n) for any chunk
 * sizes. Bytes before `end` never change, so slices stay valid as long as the chunk does, and keep
 * their buffer in memory. Memory is used only for bytes that have arrived, whatever length a header
 * announces.
 */
export class InputBuffer {
  bytes: Uint8Array = EMPTY_BYTES;
  /** `bytes.buffer`, whose getter is a call of native code. */
  private buffer: ArrayBufferLike = NO_BUFFER;
  /** The position of the first unread byte. The parser that uses this buffer advances it, and never moves
   *  it back. */
  at = 0;
  /** The position after the last byte that has arrived. */
  end = 0;
  /** The position after the line that `readLength` read last. */
  lineEnd = 0;
  /** Whether `bytes` is this buffer's own copy and not a borrowed chunk. Only then may it have room after
   *  `end`. */
  private gathered = false;
  /** How far the search for a line feed has got: bytes[at, scanned) contains none. */
  private scanned = 0;

  get unread(): number {
    return this.end - this.at;
  }

  /** Memory kept by this buffer, in bytes. */
  get heldBytes(): number {
    return this.bytes.length;
  }

  /** @param finalBytes the size at which the doubling should end, if that is known */
  feed(chunk: Uint8Array, finalBytes = 0): void {
    if (this.at === this.end) {
      // The chunk becomes a plain Uint8Array, because Node passes instances of its own subclass, Buffer.
      this.buffer = chunk.buffer;
      this.bytes = new Uint8Array(this.buffer, chunk.byteOffset, chunk.length);
      this.at = 0;
      this.end = chunk.length;
      this.gathered = false;
      this.scanned = 0;
      return;
    }
    if (!this.gathered || this.bytes.length - this.end < chunk.length)
      this.gather(grownSize(this.unread, chunk.length, finalBytes));
    this.bytes.set(chunk, this.end);
    this.end += chunk.length;
  }

  /** Copies the unread bytes of a borrowed chunk. Slices of the chunk become invalid.
   *  @param isExact whether to leave no room for more */
  keep(isExact = false): void {
    if (!this.gathered && this.at < this.end) this.gather((isExact ? 1 : 2) * this.unread);
  }

  /** Frees the buffer if everything in it has been read, so an idle connection has none. */
  release(): void {
    if (this.at < this.end) return;
    this.bytes = EMPTY_BYTES;
    this.buffer = NO_BUFFER;
    this.at = 0;
    this.end = 0;
    this.gathered = false;
    this.scanned = 0;
  }

  /** Returns bytes[from, to) without copying. The bytes must have arrived. */
  slice(from: number, to: number): Uint8Array {
    return new Uint8Array(this.buffer, this.bytes.byteOffset + from, to - from);
  }

  /**
   * Position of the first line feed from `at` on, or -1 if it hasn't arrived. Repeated calls never
   * scan a byte twice.
   */
  findLineFeed(): number {
    let i = Math.max(this.at, this.scanned);
    while (i < this.end && this.bytes[i] !== LF) i++;
    this.scanned = i;
    return i < this.end ? i : -1;
  }

  /**
   * Reads the decimal length at `from` and the CR LF after it, and sets `lineEnd`. It accepts no
   * sign but "-", no leading zeros, spaces or exponents, and at most ten digits: if two programs
   * read the same length differently, they see different commands.
   * @returns the length, or one of the three constants above.
   */
  readLength(from: number): number {
    const { bytes, end } = this;
    if (from >= end) return LENGTH_MORE;
    const negative = bytes[from] === MINUS;
    const first = negative ? from + 1 : from;
    let value = 0;
    for (let i = first; i < end; i++) {
      const digit = bytes[i]! - ZERO;
      if (digit < 0 || digit > 9) {
        if (i === first || bytes[i]! !== CR) return LENGTH_INVALID;
        if (i + 1 === end) return LENGTH_MORE;
        if (bytes[i + 1] !== LF || (negative && value === 0)) return LENGTH_INVALID;
        this.lineEnd = i + 2;
        return negative ? LENGTH_NEGATIVE : value;
      }
      const leadingZero = i > first && value === 0;
      if (leadingZero || i - first >= LENGTH_DIGITS_MAX) return LENGTH_INVALID;
      value = value * 10 + digit;
    }
    return LENGTH_MORE;
  }

  /** Moves the unread bytes to the start of a new buffer of this size. */
  private gather(size: number): void {
    const unread = this.end - this.at;
    const gathered = new Uint8Array(Math.max(GATHER_BYTES_MIN, size));
    gathered.set(this.bytes.subarray(this.at, this.end));
    this.bytes = gathered;
    this.buffer = gathered.buffer;
    this.scanned = Math.max(0, this.scanned - this.at);
    this.at = 0;
    this.end = unread;
    this.gathered = true;
  }
}

function grownSize(unread: number, more: number, finalBytes: number): number {
  const needed = unread + more;
  if (needed > finalBytes) return Math.max(2 * unread, needed);
  let size = finalBytes;
  while (size >= 2 * needed) size = Math.ceil(size / 2);
  return size;
}
