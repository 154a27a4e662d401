import { readU32 } from '../../base/bytes/bytes.ts';

/** The multiplier of MurmurHash64A, in halves. */
const M_HIGH = 0xc6a4a793;
const M_LOW = 0x5bd1e995;
/** The hash shifts 64-bit numbers right by 47 bits. That equals shifting their high half by this many. */
const SHIFT = 47 - 32;

/**
 * Austin Appleby's MurmurHash64A. It computes with two 32-bit halves, because bigints would be many times
 * slower. `hash` leaves its result in `high` and `low`, so it allocates nothing.
 */
export class Murmur64 {
  high = 0;
  low = 0;

  /** Hashes the bytes into `high` and `low`. @param seed an unsigned 32-bit number */
  hash(bytes: Uint8Array, seed: number): void {
    const { length } = bytes;
    this.multiply(0, length);
    this.low ^= seed;
    const tailAt = length - (length % 8);
    for (let at = 0; at < tailAt; at += 8) {
      const { high, low } = this;
      this.multiply(readU32(bytes, at + 4), readU32(bytes, at));
      this.multiply(this.high, this.low ^ (this.high >>> SHIFT));
      this.multiply(this.high ^ high, this.low ^ low);
    }
    if (tailAt < length) {
      for (let i = 0; tailAt + i < length; i++) {
        const shifted = bytes[tailAt + i]! << (8 * (i % 4));
        if (i < 4) this.low ^= shifted;
        else this.high ^= shifted;
      }
      this.multiply(this.high, this.low);
    }
    this.multiply(this.high, this.low ^ (this.high >>> SHIFT));
    this.low ^= this.high >>> SHIFT;
  }

  /** Sets the halves to the product of this number and the multiplier, modulo 2^64. */
  private multiply(high: number, low: number): void {
    // Both products have at most 48 bits, so they are exact.
    const lower = (low & 0xffff) * M_LOW;
    const upper = (low >>> 16) * M_LOW;
    const carry = Math.floor((upper + Math.floor(lower / 0x10000)) / 0x10000);
    this.high = (carry + Math.imul(high, M_LOW) + Math.imul(low, M_HIGH)) | 0;
    this.low = Math.imul(low, M_LOW);
  }
}
