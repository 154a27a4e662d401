import { floatOf, partsOf } from './floats.ts';

/* Exponential function and logarithm with 160 binary places, in bigints. */

const PLACES = 160;
const BITS = BigInt(PLACES);
export const ONE = 1n << BITS;
/** The natural logarithm of 2, computed as 2 artanh(1/3). */
export const LN2 = 2n * artanh(ONE / 3n);

/** The exponential function of a fixed-point number. With x = k ln 2 + rest, exp(x) = 2^k exp(rest). */
export function exponentialOf(x: bigint): number {
  const k = (2n * x + LN2) / (2n * LN2);
  return floatOf(exponentialSeries(x - k * LN2), Number(k) - PLACES);
}

/** The exponential function of a small number, as a fixed-point number. */
export function exponentialSeries(rest: bigint): bigint {
  let sum = ONE;
  let term = ONE;
  for (let n = 1n; term !== 0n; n++) {
    term = (term * rest) / (n * ONE);
    sum += term;
  }
  return sum;
}

/** The natural logarithm as a fixed-point number. With x = 2^k m and m between 1 and 2, ln x = k ln 2 + 2
 *  artanh((m - 1) / (m + 1)). */
export function logarithmOf(x: number): bigint {
  const { mantissa, exponent } = partsOf(x);
  const length = mantissa.toString(2).length - 1;
  const m = mantissa << BigInt(PLACES - length);
  return BigInt(exponent + length) * LN2 + 2n * artanh(((m - ONE) * ONE) / (m + ONE));
}

/** The inverse hyperbolic tangent, computed by its series z + z³/3 + z⁵/5 + … */
function artanh(z: bigint): bigint {
  const square = (z * z) / ONE;
  let sum = 0n;
  let power = z;
  for (let n = 1n; power !== 0n; n += 2n) {
    sum += power / n;
    power = (power * square) / ONE;
  }
  return sum;
}

export function fixedOf(x: number): bigint {
  const { mantissa, exponent } = partsOf(x);
  const value = shifted(mantissa, exponent + PLACES);
  return x < 0 ? -value : value;
}

export const numberOf = (value: bigint): number =>
  value < 0n ? -floatOf(-value, -PLACES) : floatOf(value, -PLACES);

export const shifted = (value: bigint, by: number): bigint =>
  by >= 0 ? value << BigInt(by) : value >> BigInt(-by);
