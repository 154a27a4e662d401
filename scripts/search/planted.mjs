// A kind of the search: plants bugs, as `npm run mutants` does. A bug that the gate misses is a find.

import { checkMutant, isCaught, textOf } from '../mutants/check.mjs';
import { readBugs } from '../mutants/main.mjs';
import { changedSinceRelease, filesOf } from '../mutants/order.mjs';

/**
 * @param {import('../build/stamps.mjs').Inputs} inputs @param {import('../mutants/lab.mjs').Lab} lab
 * @returns {import('./turns.mjs').Kind}
 */
export function plantedKind(inputs, lab) {
  const bugs = new Map(readBugs().map((bug) => [bug.name, bug]));
  const source = inputs.hashOf(inputs.matching(/^(src|test)\/.*\.(ts|patch)$/));
  const own = new Map([...bugs].map(([name, bug]) => [name, inputs.hashOf(filesOf(bug))]));
  const changed = changedSinceRelease([...bugs.values()]);
  return {
    name: 'planted',
    unit: 'bugs',
    subjects: [...bugs.keys()],
    isEndless: false,
    isDone: (_, progress) => progress.source === source,
    isUrgent: (name, progress) =>
      progress.own === undefined ? changed.has(name) : progress.own !== own.get(name),
    async run(name, progress) {
      const row = await checkMutant(lab, bugs.get(name));
      const text = textOf(row);
      if (!isCaught(row)) {
        const title = "the gate doesn't catch this planted bug";
        const find = {
          title,
          explanation: `${row.text}\n${text}`,
          repeat: `npm run mutants -- ${name}`,
        };
        return { text: 'not caught', count: 0, find };
      }
      Object.assign(progress, { source, own: own.get(name) });
      return { text: `caught by ${text.slice(`${name}; `.length)}`, count: 1, find: null };
    },
  };
}
