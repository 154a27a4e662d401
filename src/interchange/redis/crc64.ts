import { writeU32 } from '../../base/bytes/bytes.ts';

/** The CRC-64 polynomial that Redis uses (Jones), bit-reversed and split into two 32-bit halves. */
const POLYNOMIAL_HIGH = 0x95ac9329;
const POLYNOMIAL_LOW = 0xac4bc9b5;

/** At 256 × N + byte: the effect of a byte on the checksum N bytes later. A round takes four bytes. */
const HIGH = new Int32Array(4 * 256);
const LOW = new Int32Array(4 * 256);
for (let byte = 0; byte < 256; byte++) {
  let high = 0;
  let low = byte;
  for (let bit = 0; bit < 8; bit++) {
    const isOdd = (low & 1) === 1;
    low = (low >>> 1) | (high << 31);
    high >>>= 1;
    if (isOdd) {
      high ^= POLYNOMIAL_HIGH;
      low ^= POLYNOMIAL_LOW;
    }
  }
  HIGH[byte] = high;
  LOW[byte] = low;
}
for (let at = 256; at < LOW.length; at++) {
  const [high, low] = [HIGH[at - 256]!, LOW[at - 256]!];
  LOW[at] = ((low >>> 8) | (high << 24)) ^ LOW[low & 0xff]!;
  HIGH[at] = (high >>> 8) ^ HIGH[low & 0xff]!;
}

/** The checksum of RDB files. */
export class Crc64 {
  private high = 0;
  private low = 0;

  add(bytes: Uint8Array): void {
    let { high, low } = this;
    let at = 0;
    for (; at + 4 <= bytes.length; at += 4) {
      const a = 0x300 + ((low ^ bytes[at]!) & 0xff);
      const b = 0x200 + (((low >>> 8) ^ bytes[at + 1]!) & 0xff);
      const c = 0x100 + (((low >>> 16) ^ bytes[at + 2]!) & 0xff);
      const d = (low >>> 24) ^ bytes[at + 3]!;
      low = high ^ LOW[a]! ^ LOW[b]! ^ LOW[c]! ^ LOW[d]!;
      high = HIGH[a]! ^ HIGH[b]! ^ HIGH[c]! ^ HIGH[d]!;
    }
    for (; at < bytes.length; at++) {
      const index = (low ^ bytes[at]!) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ LOW[index]!;
      high = (high >>> 8) ^ HIGH[index]!;
    }
    this.high = high;
    this.low = low;
  }

  /** The checksum as 8 bytes, little-endian. */
  get bytes(): Uint8Array {
    const bytes = new Uint8Array(8);
    writeU32(bytes, 0, this.low >>> 0);
    writeU32(bytes, 4, this.high >>> 0);
    return bytes;
  }
}
