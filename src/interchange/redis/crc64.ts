import { writeU32 } from '../../base/bytes/bytes.ts';

/** The CRC-64 polynomial that Redis uses (Jones), bit-reversed and split into two 32-bit halves. */
const POLYNOMIAL_HIGH = 0x95ac9329;
const POLYNOMIAL_LOW = 0xac4bc9b5;

const HIGH = new Uint32Array(256);
const LOW = new Uint32Array(256);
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

/** The checksum of RDB files. */
export class Crc64 {
  private high = 0;
  private low = 0;

  add(bytes: Uint8Array): void {
    let { high, low } = this;
    for (let at = 0; at < bytes.length; at++) {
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
