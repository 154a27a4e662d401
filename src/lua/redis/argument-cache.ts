import { Arena } from '../../base/bytes/arena.ts';
import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';

const SLOT_BITS = 9;
const CACHED_LENGTH_MAX = 64;
/** The cache is emptied after this many new bytes, because entries keep the blocks of the arena. */
const BYTES_BETWEEN_RESETS = 256 * 1024;

/**
 * Converts the arguments of `redis.call` to bytes. Most of them repeat, such as the names of commands,
 * keys and fields, and finding one costs much less than creating an array. Commands never change their
 * arguments, so they can share the arrays.
 */
export class ArgumentCache {
  private readonly arena = new Arena();
  private readonly texts = new Array<string>(2 ** SLOT_BITS).fill('');
  private readonly arrays = new Array<Uint8Array>(2 ** SLOT_BITS).fill(EMPTY_BYTES);
  private bytesUntilReset = BYTES_BETWEEN_RESETS;

  /** @param text may stay in the cache, so it must not keep a long string alive (text/flat-copy.ts) */
  bytesOf(text: string): Uint8Array {
    if (text.length === 0 || text.length > CACHED_LENGTH_MAX) return this.uncached(text);
    const slot = slotOf(text);
    if (this.texts[slot] !== text) {
      this.arrays[slot] = this.uncached(text);
      this.texts[slot] = text;
    }
    return this.arrays[slot]!;
  }

  uncached(text: string): Uint8Array {
    this.bytesUntilReset -= text.length;
    if (this.bytesUntilReset < 0) {
      this.bytesUntilReset = BYTES_BETWEEN_RESETS;
      this.texts.fill('');
      this.arrays.fill(EMPTY_BYTES);
    }
    const bytes = this.arena.take(text.length);
    native.writeByteString(bytes, 0, text);
    return bytes;
  }
}

/** Hashes only the length and three characters. A collision costs no more than a new array. */
function slotOf(text: string): number {
  const { length } = text;
  const ends = (text.charCodeAt(0) << 24) | (text.charCodeAt(length - 1) << 16);
  const sample = ends | (text.charCodeAt((length - 1) >> 1) << 8) | length;
  return Math.imul(sample, 0x9e37_79b1) >>> (32 - SLOT_BITS);
}
