// fast-check, with the same cases in each run, so that a test fails because of a change.
// `--seed` tries others.

import fc from 'fast-check';
import { firstSeed } from './seeds.ts';

fc.configureGlobal({ seed: firstSeed });

export { fc };
