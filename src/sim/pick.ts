import type { Prng } from '../base/prng.ts';

/** Draws one of the elements, each as likely as the others. */
export function pick<T>(random: Prng, from: readonly T[]): T {
  return from[random.below(from.length)]!;
}
