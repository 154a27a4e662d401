// Clients choose nodes and delays at random, so one trial can't tell two builds apart.

/** The most trials of each build. */
export const TRIALS = 20;
/** Two equal builds are told apart less often than this. */
const FALSE_ALARMS = 0.02;

/** How many trials both builds have had, and how many of them were bad. */
export interface Sample {
  readonly trials: number;
  readonly badNow: number;
  readonly badBefore: number;
}

/** @returns 'open' while the remaining trials can still change the verdict */
export function verdictOf({ trials, badNow, badBefore }: Sample): 'worse' | 'no worse' | 'open' {
  const left = TRIALS - trials;
  if (chanceOf(badNow, badBefore + left) < FALSE_ALARMS) return 'worse';
  return chanceOf(badNow + left, badBefore) < FALSE_ALARMS ? 'open' : 'no worse';
}

/** Fisher's exact test: the chance that one of two equal builds gets at least `badNow` of the bad trials. */
function chanceOf(badNow: number, badBefore: number): number {
  const bad = badNow + badBefore;
  let ways = 0;
  for (let now = badNow; now <= bad; now++) ways += choose(TRIALS, now) * choose(TRIALS, bad - now);
  return ways / choose(2 * TRIALS, bad);
}

const choose = (n: number, k: number): number => (k === 0 ? 1 : (choose(n - 1, k - 1) * n) / k);
