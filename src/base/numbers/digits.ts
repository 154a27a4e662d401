const ZERO = 0x30;
/** Numbers are written in groups of digits, because dividing small integers is much faster. */
const GROUP_DIGITS = 9;
const GROUP = 10 ** GROUP_DIGITS;

/**
 * Writes a number in decimal digits.
 * @param value a safe integer that isn't negative
 * @returns where the digits end
 */
export function writeDigits(bytes: Uint8Array, from: number, value: number): number {
  if (value >= 100) return writeManyDigits(bytes, from, value);
  // Most lengths have one or two digits, which need no loop.
  const tens = (value / 10) | 0;
  let at = from;
  if (tens > 0) bytes[at++] = ZERO + tens;
  bytes[at] = ZERO + value - 10 * tens;
  return at + 1;
}

function writeManyDigits(bytes: Uint8Array, from: number, value: number): number {
  if (value >= GROUP) {
    const high = Math.floor(value / GROUP);
    return writeGroup(bytes, writeDigits(bytes, from, high), value - high * GROUP, GROUP_DIGITS);
  }
  let digits = 3;
  for (let limit = 1000; value >= limit; limit *= 10) digits++;
  return writeGroup(bytes, from, value, digits);
}

/** Writes a number below `GROUP` with exactly this many digits. @returns where they end */
function writeGroup(bytes: Uint8Array, from: number, value: number, digits: number): number {
  let rest = value | 0;
  for (let at = from + digits - 1; at >= from; at--) {
    const tenth = (rest / 10) | 0;
    bytes[at] = ZERO + rest - 10 * tenth;
    rest = tenth;
  }
  return from + digits;
}

/** The inverse of `writeDigits`. @returns null for a word that it doesn't write, such as `01` or `-1` */
export function parseDigits(word: Uint8Array): number | null {
  if (word.length === 0 || (word[0] === ZERO && word.length > 1)) return null;
  let value = 0;
  for (let i = 0; i < word.length; i++) {
    const digit = word[i]! - ZERO;
    value = 10 * value + digit;
    if (digit < 0 || digit > 9 || value > Number.MAX_SAFE_INTEGER) return null;
  }
  return value;
}
