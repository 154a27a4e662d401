// fast-check, with the same cases in each run, so that a test fails because of a change.
// `--seed` tries others.

import * as fc from 'fast-check';
import { firstSeed, seeds } from './seeds.ts';

fc.configureGlobal({ seed: firstSeed });

export { fc };

/** The seed of a property that usually takes a different one than the others. */
export const propertySeed = (usual: number): number => seeds(1, usual)[0]!;
