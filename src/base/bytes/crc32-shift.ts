/** The polynomial of CRC-32, reflected: the coefficient of x^31 is the lowest bit. */
const POLYNOMIAL = 0xedb88320;
/** The polynomial 1 (x^0) in the reflected bit order of CRC-32. */
const ONE = 2 ** 31;

/**
 * The CRC-32 of two joined byte strings follows from the CRC-32 of each:
 *
 *     crc32(a b) = crc32Shifted(crc32(a), crc32Shift(length of b)) ^ crc32(b)
 *
 * So the checksum of a file can be computed from those of its parts, without reading them again. (This
 * is zlib's `crc32_combine`, by Mark Adler.)
 *
 * @returns x^(8 × length) modulo the polynomial
 */
export function crc32Shift(length: number): number {
  let power = ONE;
  // Exponentiation by squaring: this takes the values x^8, x^16, x^32 and so on.
  let square = ONE >>> 8;
  for (let rest = length; rest > 0; rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) power = crc32Shifted(power, square);
    square = crc32Shifted(square, square);
  }
  return power;
}

/** Multiplies a CRC by a shift, modulo the polynomial, as an unsigned 32-bit number. */
export function crc32Shifted(crc: number, shift: number): number {
  let product = 0;
  let factor = shift;
  for (let rest = crc | 0; rest !== 0; rest <<= 1) {
    if (rest < 0) product ^= factor;
    factor = factor & 1 ? (factor >>> 1) ^ POLYNOMIAL : factor >>> 1;
  }
  return product >>> 0;
}
