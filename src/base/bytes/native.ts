/**
 * A few pure functions for which the host can provide faster versions. Besides long-loops.ts, they are
 * the only global state in the portable layers. A test checks that both versions agree. A byte string is
 * a JavaScript string with one character per byte (Latin-1), which is a cheap key for maps.
 */
export interface Native {
  /** CRC-32 (IEEE 802.3, reflected) of bytes[from, to), continued from `seed`. */
  crc32(bytes: Uint8Array, from: number, to: number, seed: number): number;
  /** Whether all of bytes[from, to) are zeros. */
  isZero(bytes: Uint8Array, from: number, to: number): boolean;
  /** bytes[from, to) as a byte string. */
  byteString(bytes: Uint8Array, from: number, to: number): string;
  /** Writes a byte string at `at`; returns the number of bytes written. */
  writeByteString(into: Uint8Array, at: number, text: string): number;
}

/** The tables of the "slicing by eight" algorithm: at 256 × N + byte, the effect of a byte on the
 *  checksum N bytes later. They share one array, because V8 checks each array in each round. */
const crcTables = new Int32Array(8 * 256);
for (let byte = 0; byte < 256; byte++) {
  let c = byte;
  for (let bit = 0; bit < 8; bit++) c = c & 1 ? (c >>> 1) ^ 0xedb88320 : c >>> 1;
  crcTables[byte] = c;
}
for (let at = 256; at < crcTables.length; at++) {
  const c = crcTables[at - 256]!;
  crcTables[at] = crcTables[c & 0xff]! ^ (c >>> 8);
}

/** The codes of a short text are collected in the list of its length. V8 passes such a list to a function
 *  faster than a typed array. */
const codeLists = Array.from({ length: 65 }, (_, length) => Array<number>(length).fill(0));
const CODES_PER_CALL = 4096;

export const portableNative: Native = {
  crc32(bytes, from, to, seed) {
    const tables = crcTables;
    let c = ~seed;
    let i = from;
    for (; i + 8 <= to; i += 8) {
      c ^= bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
      const first = tables[0x700 + (c & 0xff)]! ^ tables[0x600 + ((c >>> 8) & 0xff)]!;
      const second = tables[0x500 + ((c >>> 16) & 0xff)]! ^ tables[0x400 + (c >>> 24)]!;
      const third = tables[0x300 + bytes[i + 4]!]! ^ tables[0x200 + bytes[i + 5]!]!;
      c = first ^ second ^ third ^ tables[0x100 + bytes[i + 6]!]! ^ tables[bytes[i + 7]!]!;
    }
    for (; i < to; i++) c = tables[(c ^ bytes[i]!) & 0xff]! ^ (c >>> 8);
    return ~c >>> 0;
  },
  isZero(bytes, from, to) {
    for (let i = from; i < to; i++) if (bytes[i] !== 0) return false;
    return true;
  },
  byteString(bytes, from, to) {
    const end = Math.min(to, bytes.length);
    const codes = codeLists[Math.max(0, end - from)];
    if (codes !== undefined) {
      for (let i = 0; i < codes.length; i++) codes[i] = bytes[from + i]!;
      return String.fromCharCode.apply(null, codes);
    }
    let text = '';
    for (let at = from; at < end; at += CODES_PER_CALL) {
      // Spreading would run an iterator, which takes several times as long.
      const part = bytes.subarray(at, Math.min(end, at + CODES_PER_CALL));
      text += Reflect.apply(String.fromCharCode, null, part);
    }
    return text;
  },
  writeByteString(into, at, text) {
    for (let i = 0; i < text.length; i++) into[at + i] = text.charCodeAt(i);
    return text.length;
  },
};

/** The functions in use. `installNative` replaces them once, before anything else runs. */
export let native: Native = portableNative;

export function installNative(faster: Native): void {
  native = faster;
}
