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

/** The tables of the "slicing by sixteen" algorithm: at 256 × N + byte, the effect of a byte on the
 *  checksum N bytes later. They share one array, because V8 checks each array in each round. */
const crcTables = new Int32Array(16 * 256);
for (let byte = 0; byte < 256; byte++) {
  let c = byte;
  for (let bit = 0; bit < 8; bit++) c = c & 1 ? (c >>> 1) ^ 0xedb88320 : c >>> 1;
  crcTables[byte] = c;
}
for (let at = 256; at < crcTables.length; at++) {
  const c = crcTables[at - 256]!;
  crcTables[at] = crcTables[c & 0xff]! ^ (c >>> 8);
}

/** The effect of four bytes on the checksum, if `bytesAfter` more follow. */
function crcOfWord(word: number, bytesAfter: number): number {
  const at = bytesAfter << 8;
  return (
    crcTables[at + 0x300 + (word & 0xff)]! ^
    crcTables[at + 0x200 + ((word >>> 8) & 0xff)]! ^
    crcTables[at + 0x100 + ((word >>> 16) & 0xff)]! ^
    crcTables[at + (word >>> 24)]!
  );
}

/** The input is copied here to be read in words. That is quicker than making a view of its own. */
const crcInput = new Uint8Array(4096);
const crcWords = new DataView(crcInput.buffer);

/** Continues the inverted checksum `c` with the start of `crcInput`. */
function crcOfInput(length: number, c: number): number {
  let at = 0;
  for (; at <= length - 16; at += 16) {
    c =
      crcOfWord(c ^ crcWords.getInt32(at, true), 12) ^
      crcOfWord(crcWords.getInt32(at + 4, true), 8) ^
      crcOfWord(crcWords.getInt32(at + 8, true), 4) ^
      crcOfWord(crcWords.getInt32(at + 12, true), 0);
  }
  for (; at < length; at++) c = crcTables[(c ^ crcInput[at]!) & 0xff]! ^ (c >>> 8);
  return c;
}

/** The codes of a short text are collected in the list of its length. V8 passes such a list to a function
 *  faster than a typed array. */
const codeLists = Array.from({ length: 65 }, (_, length) => Array<number>(length).fill(0));
const CODES_PER_CALL = 4096;

export const portableNative: Native = {
  crc32(bytes, from, to, seed) {
    let c = ~seed;
    for (let at = from; at < to; at += crcInput.length) {
      const length = Math.min(to - at, crcInput.length);
      crcInput.set(length === bytes.length ? bytes : bytes.subarray(at, at + length));
      c = crcOfInput(length, c);
    }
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
