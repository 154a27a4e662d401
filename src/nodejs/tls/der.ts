/** Encodes the parts of ASN.1's DER (X.690) that certificates need. */

/** Encodes a DER value: the tag, the length, and the joined contents. */
export function tagged(tag: number, ...contents: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(contents);
  return Buffer.concat([Buffer.from([tag, ...lengthOf(content.length)]), content]);
}

/** Encodes a DER length. Up to 127, it is one byte. A larger length is a byte with the top bit set that
 *  counts the bytes of the length, followed by those bytes. */
function lengthOf(length: number): readonly number[] {
  if (length < 0x80) return [length];
  const bytes = bytesOf(length);
  return [0x80 + bytes.length, ...bytes];
}

/** The number in as few bytes as possible, big-endian. */
function bytesOf(value: number): readonly number[] {
  return value < 0x100 ? [value] : [...bytesOf(Math.floor(value / 0x100)), value % 0x100];
}

export const sequence = (...items: readonly Uint8Array[]): Buffer => tagged(0x30, ...items);

export const set = (...items: readonly Uint8Array[]): Buffer => tagged(0x31, ...items);

/** Encodes a numbered (context-specific) field of a SEQUENCE: [0], [1], … */
export const field = (number: number, content: Uint8Array): Buffer => {
  return tagged(0xa0 + number, content);
};

export const boolean = (value: boolean): Buffer => tagged(0x01, Buffer.from([value ? 0xff : 0]));

export const utf8String = (text: string): Buffer => tagged(0x0c, Buffer.from(text));

export const octetString = (content: Uint8Array): Buffer => tagged(0x04, content);

/**
 * Encodes a BIT STRING.
 * @param unusedBits the number of bits at the end of the last byte that don't count
 */
export const bitString = (content: Uint8Array, unusedBits = 0): Buffer => {
  return tagged(0x03, Buffer.from([unusedBits]), content);
};

/** Encodes a non-negative integer. @param magnitude its bytes, big-endian */
export function integer(magnitude: Uint8Array): Buffer {
  const start = magnitude.findIndex((byte) => byte !== 0);
  const digits = start < 0 ? Buffer.from([0]) : magnitude.subarray(start);
  // If the top bit is set, a zero byte is put in front, or the integer would be read as negative.
  return tagged(0x02, Buffer.from(digits[0]! < 0x80 ? [] : [0]), digits);
}

/**
 * Encodes an OBJECT IDENTIFIER.
 * @param text as in "1.2.840.10045.4.3.2"
 */
export function objectIdentifier(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split('.').map(Number);
  const bytes = [40 * first + second, ...rest].flatMap((arc) => base128(arc));
  return tagged(0x06, Buffer.from(bytes));
}

/** Encodes a number with seven bits in each byte. All bytes but the last have the top bit set. */
function base128(arc: number): readonly number[] {
  const last = arc % 0x80;
  const higher = Math.floor(arc / 0x80);
  return higher === 0 ? [last] : [...base128(higher).map((byte) => byte | 0x80), last];
}

/** Encodes a time. The year has two digits until 2049, and four after that (RFC 5280, §4.1.2.5). */
export function time(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/\.\d+|\D/g, '');
  return digits < '2050'
    ? tagged(0x17, Buffer.from(`${digits.slice(2)}Z`))
    : tagged(0x18, Buffer.from(`${digits}Z`));
}
