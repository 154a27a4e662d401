import { floatOf, partsOf } from './floats.ts';

/**
 * Exponential function, logarithm and power. JavaScript's own ones may differ between versions of Node,
 * and all replicas must get the same result. The functions here compute with 160 binary places, so their
 * results are correctly rounded except in extremely rare cases.
 */
const PLACES = 160;
const BITS = BigInt(PLACES);
const ONE = 1n << BITS;
/** The natural logarithm of 2, computed as 2 artanh(1/3). */
const LN2 = 2n * artanh(ONE / 3n);
/** Above this argument `exp` is infinite, and below its negative `exp` is zero. */
const EXPONENT_MAX = 750;
/** A power with a whole exponent up to this value is computed exactly, and only then rounded. */
const EXACT_POWER_MAX = 64;

export function exponential(x: number): number {
  if (Number.isNaN(x)) return x;
  if (Math.abs(x) > EXPONENT_MAX) return x > 0 ? Number.POSITIVE_INFINITY : 0;
  return exponentialOf(fixedOf(x));
}

/** The natural logarithm. */
export function logarithm(x: number): number {
  if (Number.isNaN(x) || x < 0) return Number.NaN;
  if (x === 0) return Number.NEGATIVE_INFINITY;
  return x === Number.POSITIVE_INFINITY ? x : numberOf(logarithmOf(x));
}

export function logarithm10(x: number): number {
  if (!(x > 0) || x === Number.POSITIVE_INFINITY) return logarithm(x);
  return numberOf((logarithmOf(x) * ONE) / logarithmOf(10));
}

export function power(x: number, y: number): number {
  if (y === 2) return x * x;
  if (y === 0 || x === 1) return 1;
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN;
  const isOdd = Math.abs(y % 2) === 1;
  const sign = isOdd && (x < 0 || Object.is(x, -0)) ? -1 : 1;
  const magnitude = Math.abs(x);
  if (magnitude === 0 || magnitude === Number.POSITIVE_INFINITY || !Number.isFinite(y)) {
    return sign * limitOfPower(magnitude, y);
  }
  if (x < 0 && !Number.isInteger(y)) return Number.NaN;
  if (Number.isInteger(y) && y > 0 && y <= EXACT_POWER_MAX) {
    const { mantissa, exponent } = partsOf(magnitude);
    return sign * rounded(mantissa ** BigInt(y), exponent * y);
  }
  const exponent = partsOf(y);
  const product = shifted(logarithmOf(magnitude) * exponent.mantissa, exponent.exponent);
  const signed = y < 0 ? -product : product;
  if (signed > BigInt(EXPONENT_MAX) * ONE) return sign * Number.POSITIVE_INFINITY;
  return signed < BigInt(-EXPONENT_MAX) * ONE ? sign * 0 : sign * exponentialOf(signed);
}

/** The result of a power whose exponent is infinite, or whose base is zero or infinite. */
function limitOfPower(magnitude: number, y: number): number {
  if (magnitude === 1) return 1;
  return magnitude > 1 === y > 0 ? Number.POSITIVE_INFINITY : 0;
}

/** The exponential function of a fixed-point number. With x = k ln 2 + rest, exp(x) = 2^k exp(rest). */
function exponentialOf(x: bigint): number {
  const k = (2n * x + LN2) / (2n * LN2);
  const rest = x - k * LN2;
  let sum = ONE;
  let term = ONE;
  for (let n = 1n; term !== 0n; n++) {
    term = (term * rest) / (n * ONE);
    sum += term;
  }
  return floatOf(sum, Number(k) - PLACES);
}

/** The natural logarithm as a fixed-point number. With x = 2^k m and m between 1 and 2, ln x = k ln 2 + 2
 *  artanh((m - 1) / (m + 1)). */
function logarithmOf(x: number): bigint {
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

function fixedOf(x: number): bigint {
  const { mantissa, exponent } = partsOf(x);
  const value = shifted(mantissa, exponent + PLACES);
  return x < 0 ? -value : value;
}

const numberOf = (value: bigint): number =>
  value < 0n ? -floatOf(-value, -PLACES) : floatOf(value, -PLACES);

const shifted = (value: bigint, by: number): bigint =>
  by >= 0 ? value << BigInt(by) : value >> BigInt(-by);

/** The number nearest to `mantissa` × 2^`exponent`, even if the mantissa is too long to convert to a
 *  number directly. */
function rounded(mantissa: bigint, exponent: number): number {
  const extra = mantissa.toString(16).length * 4 - 256;
  if (extra <= 0) return floatOf(mantissa, exponent);
  const kept = mantissa >> BigInt(extra);
  // The lowest bit is set if any bits were cut off, so that rounding doesn't mistake the value for a tie.
  return floatOf(kept << BigInt(extra) === mantissa ? kept : kept | 1n, exponent + extra);
}
