import { Prng } from '../base/prng.ts';

/**
 * The random numbers of one part of a run. Streams with different names are independent, so a part can
 * draw more or fewer numbers without changing what the others draw.
 */
export function randomStream(seed: number, name: string): Prng {
  let random = new Prng(seed);
  for (let i = 0; i < name.length; i++) {
    random = new Prng(random.below(2 ** 20) * 2 ** 32 + random.u32() + name.charCodeAt(i));
  }
  return random;
}
