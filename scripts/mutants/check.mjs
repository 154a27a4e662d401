// Plants one bug, and hunts it.

import { join } from 'node:path';
import { CI_SEEDS } from '../../build/tests/sim/ci-seeds.js';
import { huntSeeds } from './hunt.mjs';

/** The further hunts of `--thorough` test the checkers instead of CI, so they may take more seeds. */
const THOROUGH_SEEDS = 2000;

/**
 * @param {import('./lab.mjs').Lab} lab
 * @param {{isThorough?: boolean, onSeed?: (seeds: number) => void}} how
 * @returns the bug with its results. `withAssertions`, `without` and `clients` are each a `Catch`; null: not
 *   run. It rejects only if the lab's signal is aborted.
 */
export async function checkMutant(lab, mutant, { isThorough = false, onSeed = () => {} } = {}) {
  const row = { ...mutant, errorText: '', withAssertions: null, without: null, clients: null };
  const { isCore, scenario, suite } = mutant;
  let copy = null;
  const runSeeds = async (seedsMax, checkers) => {
    const builds = { mutant: join(copy, 'build'), sound: join(lab.sound, 'build') };
    const what = { ...builds, seedsMax, checkers, isCore, scenario };
    const { seeds, caughtBy } = await huntSeeds(what, { onSeed, signal: lab.signal });
    return { seeds, caughtBy: isCore && caughtBy !== null ? `core ${caughtBy}` : caughtBy };
  };
  try {
    copy = await lab.plant(mutant);
    row.withAssertions = await (suite === null
      ? runSeeds(isCore ? CI_SEEDS.cores : CI_SEEDS.clusters, 'all')
      : lab.runSuite(copy, suite));
    if (isThorough) {
      await lab.disarm(copy);
      // If no assertion has failed, the seeds run the same without them.
      const mayDiffer = suite !== null || row.withAssertions.caughtBy?.includes('assertion');
      if (!mayDiffer) row.without = row.withAssertions;
      else if (row.isSimulated) row.without = await runSeeds(THOROUGH_SEEDS, 'all');
      else row.without = await lab.runSuite(copy, suite);
      if (row.alone) row.clients = await runSeeds(THOROUGH_SEEDS, 'LIN');
    }
  } catch (error) {
    row.errorText = error.message;
  }
  lab.signal.throwIfAborted();
  if (copy !== null) lab.remove(copy);
  return row;
}

export function isCaught({ errorText, withAssertions, without, clients }) {
  return (
    errorText === '' &&
    [withAssertions, without, clients].every((found) => found?.caughtBy !== null)
  );
}

export function textOf({ name, errorText, withAssertions, without, clients }) {
  if (errorText !== '') return `${name}: ${errorText}`;
  const part = (what, found) => {
    if (found === null) return '';
    const seeds = found.seeds === 0 ? '' : `, ${found.seeds} seeds`;
    return `; ${what}${found.caughtBy ?? 'not caught'}${seeds}`;
  };
  const parts = [part('', withAssertions), part('without assertions ', without)];
  return `${name}${[...parts, part('clients alone ', clients)].join('')}`;
}
