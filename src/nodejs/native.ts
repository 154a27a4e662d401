import { crc32 } from 'node:zlib';
import { installNative, type Native, portableNative } from '../base/bytes/native.ts';

/** For inputs below these lengths, JavaScript is faster than a call of native code. */
const NATIVE_CRC_BYTES_MIN = 256;
const NATIVE_TEXT_BYTES_MIN = 12;
const NATIVE_ZERO_BYTES_MIN = 1024;

/**
 * The functions that Buffer's `toString` and `write` call. They accept any Uint8Array, so it needn't be
 * wrapped in a Buffer, which would take longer than creating the string. Node doesn't document them,
 * but undici, which is part of Node, uses the first one.
 */
const { latin1Slice, latin1Write } = Buffer.prototype as unknown as {
  latin1Slice(this: Uint8Array, from: number, to: number): string;
  latin1Write(this: Uint8Array, text: string, at: number, length: number): number;
};

/** Native versions of the functions in base/bytes/native.ts. */
export const nodeNative: Native = {
  crc32(bytes, from, to, seed) {
    if (to - from < NATIVE_CRC_BYTES_MIN) return portableNative.crc32(bytes, from, to, seed);
    const isWhole = from === 0 && to === bytes.length;
    return crc32(isWhole ? bytes : bytes.subarray(from, to), seed);
  },
  isZero(bytes, from, to) {
    if (to - from < NATIVE_ZERO_BYTES_MIN) return portableNative.isZero(bytes, from, to);
    // All bytes are the same if the range equals itself, shifted by one.
    const isSame = Buffer.compare(bytes.subarray(from, to - 1), bytes.subarray(from + 1, to)) === 0;
    return bytes[from] === 0 && isSame;
  },
  byteString(bytes, from, to) {
    if (to - from === 1) return String.fromCharCode(bytes[from]!);
    return latin1Slice.call(bytes, from, to);
  },
  writeByteString(into, at, text) {
    const { length } = text;
    if (length < NATIVE_TEXT_BYTES_MIN) return portableNative.writeByteString(into, at, text);
    return latin1Write.call(into, text, at, length);
  },
};

/** Makes the portable layers use the native versions. Call it once, before anything else. */
export function installNodeNative(): void {
  installNative(nodeNative);
}
