import { describe, it } from 'node:test';
import { installNodeNative } from '../../../src/nodejs/native.ts';
import { slow } from '../../amount.ts';
import { LARGEST_ENTRIES, maximalScenario } from './maxima.ts';
import { runSeeds, SEEDS_PER_ROUND, seedsOfRounds } from './scenario.ts';
import { checksForSuite } from './suite.ts';

installNodeNative();

describe('the rules for all commands hold', { skip: slow }, () => {
  const run = checksForSuite();

  it('for the largest transactions and scripts', () => {
    runSeeds(LARGEST_ENTRIES.keys(), run, (at) => LARGEST_ENTRIES[at]!);
  });

  // One test for each round, because all together take longer than a test may.
  const seeds = seedsOfRounds(1);
  for (let first = 0; first < seeds.length; first += SEEDS_PER_ROUND) {
    it(`for the largest operands beside short ones, from seed ${seeds[first]}`, () => {
      runSeeds(seeds.slice(first, first + SEEDS_PER_ROUND), run, maximalScenario);
    });
  }
});
