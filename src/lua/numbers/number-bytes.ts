import { byteString } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';

/** Converts numbers to and from big-endian byte strings. */

const HIGH = 2 ** 32;
const WIDTH = 8;
const bytes = new Uint8Array(WIDTH);
const view = new DataView(bytes.buffer);

/**
 * The lowest `size` bytes of a whole number in two's complement. A size above 8 is padded with leading
 * zeros.
 * @param value from -2^63 up to 2^64
 */
export function integerBytes(value: number, size: number): string {
  view.setUint32(0, Math.floor(value / HIGH));
  view.setUint32(4, value);
  const zeros = '\0'.repeat(Math.max(size - WIDTH, 0));
  return zeros + byteString(bytes, Math.max(WIDTH - size, 0));
}

/** Decodes a big-endian integer from a byte string. */
export function integerOf(text: string, isSigned: boolean): number {
  const isNegative = isSigned && text.charCodeAt(0) > 0x7f;
  const lowest = text.slice(-WIDTH);
  bytes.fill(isNegative ? 0xff : 0);
  native.writeByteString(bytes, WIDTH - lowest.length, lowest);
  return (isSigned ? view.getInt32(0) : view.getUint32(0)) * HIGH + view.getUint32(4);
}

/** Encodes a number as a big-endian IEEE 754 float of 4 or 8 bytes. */
export function floatBytes(value: number, size: 4 | 8): string {
  // JavaScript doesn't define the bits of NaN. These are the bits of 0 / 0 in C on x86.
  if (Number.isNaN(value)) return size === 4 ? '\xff\xc0\0\0' : '\xff\xf8\0\0\0\0\0\0';
  if (size === 4) view.setFloat32(0, value);
  else view.setFloat64(0, value);
  return byteString(bytes, 0, size);
}

/** Decodes a big-endian IEEE 754 float from a byte string. */
export function floatFrom(text: string): number {
  native.writeByteString(bytes, 0, text);
  return text.length === 4 ? view.getFloat32(0) : view.getFloat64(0);
}
