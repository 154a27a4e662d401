import { ROUND_SEEDS } from '../../src/sim/themes.ts';

/** `npm test -- --all` runs the seeds from 1 to these. `npm run mutants` hunts with the same ones. */
export const CI_SEEDS: Readonly<Record<'clusters' | 'cores', number>> = {
  clusters: ROUND_SEEDS,
  cores: 200,
};
