// The only file that knows StrykerJS. It runs in build/mutation/, where Stryker is installed.

import { Instrumenter } from '@stryker-mutator/instrumenter';

const SILENT = { debug() {}, info() {}, warn() {}, isDebugEnabled: () => false };
const IS_ACTIVE = /stryMutAct_9fa48\("(\d+)"\)/g;
const COVER = /stryCov_9fa48\(("[\d", ]+)\)/g;

/** No test of correct code can notice a weaker assertion, or a change of its message. */
const ASSERTIONS = {
  shouldIgnore: (path) =>
    path.isCallExpression() && path.node.callee.name === 'assert' ? 'an assertion' : undefined,
};

/**
 * Finds all mutants of the files, and rewrites each file so that it contains them behind switches.
 * @param {{ name: string, content: string }[]} sources
 */
export async function instrument(sources) {
  const { files, mutants } = await new Instrumenter(SILENT).instrument(
    sources.map((source) => ({ ...source, mutate: true })),
    { plugins: null, excludedMutations: [], ignorers: [ASSERTIONS], noHeader: true },
  );
  return { files, mutants: mutants.filter(({ status }) => status !== 'Ignored') };
}

/**
 * Connects the chosen switches to the global `mutation` of the worker. The others cost no time.
 * @param {string} content of an instrumented file
 * @param {Set<number>} chosen
 */
export function connectSwitches(content, chosen) {
  const isChosen = (id) => chosen.has(Number(id));
  return content
    .replace(IS_ACTIVE, (_, id) =>
      isChosen(id) ? `(mutation.active === ${id} && mutation.hit())` : 'false',
    )
    .replace(COVER, (_, list) => {
      const ids = list.match(/\d+/g).filter(isChosen);
      return `(${ids.map((id) => `mutation.hits[${id}]++`).join(', ') || 0})`;
    });
}
