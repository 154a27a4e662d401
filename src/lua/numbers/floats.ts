/** A finite number without its sign: `mantissa` × 2^`exponent`. */
export interface FloatParts {
  readonly mantissa: bigint;
  readonly exponent: number;
}

const MANTISSA_BITS = 52n;
const MANTISSA_MASK = 2n ** MANTISSA_BITS - 1n;
const EXPONENT_MASK = 0x7ffn;
const EXPONENT_BIAS = 1075;

export function partsOf(value: number): FloatParts {
  const bits = new BigUint64Array(Float64Array.of(value).buffer)[0]!;
  const biased = (bits >> MANTISSA_BITS) & EXPONENT_MASK;
  const fraction = bits & MANTISSA_MASK;
  if (biased === 0n) return { mantissa: fraction, exponent: 1 - EXPONENT_BIAS };
  const mantissa = fraction | (1n << MANTISSA_BITS);
  return { mantissa, exponent: Number(biased) - EXPONENT_BIAS };
}

/** The number nearest to `mantissa` × 2^`exponent`. */
export function floatOf(mantissa: bigint, exponent: number): number {
  // The power is applied in two steps, because 2^exponent alone may be out of range.
  const half = Math.trunc(exponent / 2);
  return Number(mantissa) * powerOfTwo(half) * powerOfTwo(exponent - half);
}

/** Builds a power of two from its bits, because `2 ** exponent` may be inexact in JavaScript. */
export function powerOfTwo(exponent: number): number {
  if (exponent < -1022) return 0;
  if (exponent > 1023) return Number.POSITIVE_INFINITY;
  const bits = BigInt(exponent + 1023) << MANTISSA_BITS;
  return new Float64Array(BigUint64Array.of(bits).buffer)[0]!;
}
