// The seeds of random tests. A check always has the same ones, so that it fails because of a change.
// `npm test -- --seed` replaces them, and `npm run search` tries new ones in that way. A file that
// imports this one needs a row in scripts/search/subjects.mjs. Seeds can be large, so no size
// may grow with them.

/** The runner sets this variable to the value of `--seed`. */
export const SEEDS_SETTING = 'DKVS_TEST_SEEDS';

export const USUAL_SEEDS_ONLY = 'only for the usual seeds';

const SEED_MAX = 2 ** 32 - 1;
const COUNT_MAX = 1_000_000;

const range = (first: number, count: number) => Array.from({ length: count }, (_, i) => first + i);

/** The seeds that `7` or `100-199` names; null if the text is invalid. */
export function parseSeeds(text: string): readonly number[] | null {
  const [, from, to = from] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const [first, last] = [Number(from), Number(to)];
  const isValid = first <= last && last <= SEED_MAX && last - first < COUNT_MAX;
  return isValid ? range(first, last - first + 1) : null;
}

const chosen = parseSeeds(process.env[SEEDS_SETTING] ?? '');

/** The seeds of a test that runs once for each: `count` from `first` on, or those of `--seed`. */
export const seeds = (count: number, first = 1): readonly number[] => chosen ?? range(first, count);

/** The seed of a test that draws everything from one. */
export const firstSeed: number = chosen?.[0] ?? 1;

/**
 * Skips an assertion that the usual seeds reach certain situations, which other seeds needn't reach.
 *
 *     it('the faults had an effect', { skip: slow || otherSeeds }, () => …)
 */
export const otherSeeds: string | false = chosen !== null && USUAL_SEEDS_ONLY;
