/**
 * A seeded random number generator: sfc32 from Chris Doty-Humphrey's PractRand, with 128 bits of state.
 * The same seed gives the same numbers on every host. Don't use it for secrets.
 */
export class Prng {
  private a: number;
  private b: number;
  private c: number;
  private counter = 1;

  /** @param seed any safe integer */
  constructor(seed: number) {
    this.a = seed | 0;
    this.b = Math.floor(seed / 2 ** 32) | 0;
    this.c = 0x9e3779b9 | 0;
    for (let i = 0; i < 15; i++) this.u32();
  }

  /** A random integer, uniform in [0, 2^32). The state consists of signed 32-bit numbers, because engines
   *  don't allocate objects for them. */
  u32(): number {
    const { a, b, c, counter } = this;
    const t = (a + b + counter) | 0;
    this.counter = (counter + 1) | 0;
    this.a = b ^ (b >>> 9);
    this.b = (c + (c << 3)) | 0;
    this.c = (((c << 21) | (c >>> 11)) + t) | 0;
    return t >>> 0;
  }

  /** A random number, uniform in [0, 1). */
  float(): number {
    return this.u32() / 2 ** 32;
  }

  /** A whole number, uniform in [0, below). */
  below(below: number): number {
    return Math.floor(this.float() * below);
  }

  chance(probability: number): boolean {
    return this.float() < probability;
  }

  bytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i++) bytes[i] = this.u32();
    return bytes;
  }

  /** Creates an independent generator, so that one user's draws don't change the numbers of another. */
  fork(): Prng {
    return new Prng(this.u32() + (this.u32() & 0x1fffff) * 2 ** 32);
  }
}
