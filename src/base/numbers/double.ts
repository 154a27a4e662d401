import { readU32, writeU32 } from '../bytes/bytes.ts';

/** Integers below this are written with all their digits. */
const INTEGER_MAX = 2 ** 62;

/**
 * A floating-point number as Redis writes a score: the fewest digits that identify it, as in "3", "0.1",
 * "1e+30", "inf", "-0".
 */
export function formatDouble(value: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  if (Number.isSafeInteger(value)) return String(value);
  if (Number.isInteger(value) && Math.abs(value) < INTEGER_MAX) return String(BigInt(value));
  const text = String(value);
  const size = Math.abs(value);
  // The usual fractions, which `place` would write in the same way.
  if (size >= 0.001 && size < 1e15 && (size < 10_000 || text.length - text.indexOf('.') <= 7))
    return text;
  const [, sign = '', first = '', rest = '', exponentText = '0'] =
    /^(-?)(\d)(?:\.(\d+))?e([+-]\d+)$/.exec(value.toExponential()) ?? [];
  return sign + place(first + rest, Number(exponentText));
}

/**
 * Formats significant digits in plain or scientific notation, choosing as Redis does.
 * @param exponent the power of ten of the first digit
 */
function place(digits: string, exponent: number): string {
  const { length } = digits;
  // The power of ten of the last digit.
  const last = exponent - length + 1;
  const distance = Math.abs(exponent);
  if (last >= 0 && distance < length + 7) return digits + '0'.repeat(last);
  if (last < 0 && (last > -7 || distance < 4)) {
    return exponent < 0
      ? `0.${'0'.repeat(-exponent - 1)}${digits}`
      : `${digits.slice(0, exponent + 1)}.${digits.slice(exponent + 1)}`;
  }
  const fraction = length > 1 ? `.${digits.slice(1)}` : '';
  return `${digits[0]}${fraction}e${exponent < 0 ? '-' : '+'}${distance}`;
}

/**
 * A shared buffer converts between doubles and bytes. A DataView of each short array would take longer
 * than everything else that is done with a score, because V8 would first have to move the array out of
 * its heap.
 */
const scratch = new DataView(new ArrayBuffer(8));

export const DOUBLE_BYTES = 8;

/** Writes a double as 8 bytes, big-endian. */
export function writeDouble(bytes: Uint8Array, at: number, value: number): void {
  scratch.setFloat64(0, value);
  writeU32(bytes, at, scratch.getInt32(0, true));
  writeU32(bytes, at + 4, scratch.getInt32(4, true));
}

/** Encodes a double as 8 bytes, big-endian. */
export function doubleBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(DOUBLE_BYTES);
  writeDouble(bytes, 0, value);
  return bytes;
}

export function readDouble(bytes: Uint8Array, at: number): number {
  scratch.setUint32(0, readU32(bytes, at), true);
  scratch.setUint32(4, readU32(bytes, at + 4), true);
  return scratch.getFloat64(0);
}
