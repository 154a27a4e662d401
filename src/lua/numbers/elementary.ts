import {
  estimatedExponential,
  estimatedLogarithm,
  estimatedLogarithm10,
  estimatedPower,
} from './estimates.ts';
import { exponentialOf, fixedOf, logarithmOf, numberOf, ONE, shifted } from './fixed-point.ts';
import { floatOf, partsOf } from './floats.ts';

/*
 * Exponential function, logarithm and power. JavaScript's own ones may differ between versions of Node,
 * and all replicas must get the same result. With 160 binary places (fixed-point.ts), a result is
 * correctly rounded except in extremely rare cases. A quick estimate nearly always proves what that
 * result is (estimates.ts).
 */

/** Above this argument `exp` is infinite, and below its negative `exp` is zero. */
const EXPONENT_MAX = 750;
/** A power with a whole exponent up to this value is computed exactly, and only then rounded. */
const EXACT_POWER_MAX = 64;

export function exponential(x: number): number {
  if (Number.isNaN(x)) return x;
  if (Math.abs(x) > EXPONENT_MAX) return x > 0 ? Number.POSITIVE_INFINITY : 0;
  return estimatedExponential(x) ?? exponentialOf(fixedOf(x));
}

/** The natural logarithm. */
export function logarithm(x: number): number {
  if (Number.isNaN(x) || x < 0) return Number.NaN;
  if (x === 0) return Number.NEGATIVE_INFINITY;
  return x === Number.POSITIVE_INFINITY ? x : (estimatedLogarithm(x) ?? numberOf(logarithmOf(x)));
}

export function logarithm10(x: number): number {
  if (!(x > 0) || x === Number.POSITIVE_INFINITY) return logarithm(x);
  return estimatedLogarithm10(x) ?? numberOf((logarithmOf(x) * ONE) / logarithmOf(10));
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
  return sign * (estimatedPower(magnitude, y) ?? precisePower(magnitude, y));
}

/** @param magnitude finite and above 0 @param y finite */
export function precisePower(magnitude: number, y: number): number {
  if (Number.isInteger(y) && y > 0 && y <= EXACT_POWER_MAX) {
    const { mantissa, exponent } = partsOf(magnitude);
    return rounded(mantissa ** BigInt(y), exponent * y);
  }
  const exponent = partsOf(y);
  const product = shifted(logarithmOf(magnitude) * exponent.mantissa, exponent.exponent);
  const signed = y < 0 ? -product : product;
  if (signed > BigInt(EXPONENT_MAX) * ONE) return Number.POSITIVE_INFINITY;
  return signed < BigInt(-EXPONENT_MAX) * ONE ? 0 : exponentialOf(signed);
}

/** The result of a power whose exponent is infinite, or whose base is zero or infinite. */
function limitOfPower(magnitude: number, y: number): number {
  if (magnitude === 1) return 1;
  return magnitude > 1 === y > 0 ? Number.POSITIVE_INFINITY : 0;
}

/** The number nearest to `mantissa` × 2^`exponent`, even if the mantissa is too long to convert to a
 *  number directly. */
function rounded(mantissa: bigint, exponent: number): number {
  const extra = mantissa.toString(16).length * 4 - 256;
  if (extra <= 0) return floatOf(mantissa, exponent);
  const kept = mantissa >> BigInt(extra);
  // The lowest bit is set if any bits were cut off, so that rounding doesn't mistake the value for a tie.
  return floatOf(kept << BigInt(extra) === mantissa ? kept : kept | 1n, exponent + extra);
}
