const MULTIPLIER = 0x5deece66dn;
const INCREMENT = 0xbn;
const MASK = 2n ** 48n - 1n;
/** The lowest 16 bits of the state after seeding. */
const SEED_LOW = 0x330en;
const RANGE = 2 ** 31 - 1;

/** The generator behind `math.random`. It uses the algorithm of lrand48, as Redis does. */
export class Random {
  private start = 0;
  /** Null until the first number after seeding, because few scripts need one. */
  private state: bigint | null = null;

  /**
   * Restarts the generator.
   * @param seed a signed 32-bit integer
   */
  seed(seed: number): void {
    this.start = seed;
    this.state = null;
  }

  /** The next random number, uniformly distributed in [0, 1). */
  next(): number {
    this.state ??= (BigInt(this.start >>> 0) << 16n) | SEED_LOW;
    this.state = (this.state * MULTIPLIER + INCREMENT) & MASK;
    return (Number(this.state >> 17n) % RANGE) / RANGE;
  }
}
