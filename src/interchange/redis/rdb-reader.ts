import { bytesOf, readU64 } from '../../base/bytes/bytes.ts';
import { readDouble } from '../../base/numbers/double.ts';
import { type ByteInput, MalformedInput, type Reading } from './byte-input.ts';
import { decompressLzf, isPossibleLzf } from './lzf.ts';

/** The first two bits of a length, which select how it is encoded. */
const SHORT = 0;
const MEDIUM = 1;
const LONG = 2;
const SHORT_MAX = 63;
const LONG_32 = 0x80;
const LONG_64 = 0x81;
/** Special encodings of a string, which the rest of its first byte selects. */
const COMPRESSED = 3;

/** Reads the basic parts of the RDB format: lengths, strings and times. */
export class RdbReader {
  readonly input: ByteInput;
  /** The length of a string that was skipped as too long; 0 if none was since the caller last reset
   *  this. */
  tooLongBytes = 0;
  private readonly textBytesMax: number;

  /** @param textBytesMax strings longer than this are skipped */
  constructor(input: ByteInput, textBytesMax: number) {
    this.input = input;
    this.textBytesMax = textBytesMax;
  }

  /** Reads a length, a count, or a small number. */
  *length(): Reading<number> {
    return Number(yield* this.wideLength());
  }

  /** Reads a number of up to 64 bits. */
  *wideLength(): Reading<number | bigint> {
    return yield* this.lengthAfter(yield* this.input.byte());
  }

  *skipLengths(count: number): Reading<void> {
    for (let left = count; left > 0; left--) yield* this.wideLength();
  }

  private *lengthAfter(first: number): Reading<number | bigint> {
    const kind = first >> 6;
    if (kind === SHORT) return first;
    if (kind === MEDIUM) return 256 * (first & 0x3f) + (yield* this.input.byte());
    if (kind === LONG && (first === LONG_32 || first === LONG_64)) {
      const bytes = yield* this.input.take(first === LONG_32 ? 4 : 8);
      const view = new DataView(bytes.buffer, bytes.byteOffset);
      return first === LONG_32 ? view.getUint32(0) : view.getBigUint64(0);
    }
    throw new MalformedInput('a length is corrupt');
  }

  /** Reads a key, value or element. If it is too long, the result is empty and `tooLongBytes` is set. */
  *text(bytesMax = this.textBytesMax): Reading<Uint8Array> {
    const short = this.input.shortText(Math.min(bytesMax, SHORT_MAX));
    if (short !== null) return short;
    const first = yield* this.input.byte();
    if (first >> 6 > LONG) return yield* this.specialText(first & 0x3f, bytesMax);
    const length = Number(yield* this.lengthAfter(first));
    if (length <= bytesMax) return yield* this.input.take(length);
    return yield* this.skipLong(length, length);
  }

  private *specialText(kind: number, bytesMax: number): Reading<Uint8Array> {
    if (kind < COMPRESSED) {
      const bytes = yield* this.input.take(2 ** kind);
      return bytesOf(String(Buffer.from(bytes).readIntLE(0, bytes.length)));
    }
    if (kind > COMPRESSED) throw new MalformedInput(`a text has the unknown encoding ${kind}`);
    const compressedBytes = yield* this.length();
    const length = yield* this.length();
    if (!isPossibleLzf(compressedBytes, length)) {
      throw new MalformedInput('a compressed value is corrupt');
    }
    if (length > bytesMax) return yield* this.skipLong(compressedBytes, length);
    return decompressLzf(yield* this.input.take(compressedBytes), length);
  }

  private *skipLong(storedBytes: number, length: number): Reading<Uint8Array> {
    yield* this.input.skip(storedBytes);
    this.tooLongBytes = Math.max(this.tooLongBytes, length);
    return new Uint8Array(0);
  }

  *skipText(): Reading<void> {
    const before = this.tooLongBytes;
    yield* this.text(0);
    this.tooLongBytes = before;
  }

  /** Reads a time, in ms since 1970. */
  *time(): Reading<number> {
    const bytes = yield* this.input.take(8);
    return readU64(bytes, 0);
  }

  *double(): Reading<number> {
    return readDouble((yield* this.input.take(8)).toReversed(), 0);
  }
}
