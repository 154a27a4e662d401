/** A finite number without its sign: `mantissa` × 2^`exponent`. */
export interface FloatParts {
  readonly mantissa: bigint;
  readonly exponent: number;
}

const MANTISSA_BITS = 52n;
const MANTISSA_MASK = 2n ** MANTISSA_BITS - 1n;
const EXPONENT_MASK = 0x7ffn;
const EXPONENT_BIAS = 1075;

const scratch = new DataView(new ArrayBuffer(8));

export function partsOf(value: number): FloatParts {
  scratch.setFloat64(0, value);
  const bits = scratch.getBigUint64(0);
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
  scratch.setUint32(0, (exponent + 1023) << 20);
  scratch.setUint32(4, 0);
  return scratch.getFloat64(0);
}

/** The exponent of the highest power of two that isn't above a positive number; -1023 for a subnormal. */
export function exponentOf(value: number): number {
  scratch.setFloat64(0, value);
  return (scratch.getUint32(0) >>> 20) - 1023;
}
