import { usageError } from '../../nodejs/exit.ts';
import { type OptionSpec, option } from '../../nodejs/settings/options.ts';
import { listItems, type Settings } from '../../nodejs/settings/settings.ts';
import { linkTo } from '../../playground/story.ts';
import { defaultSettings, type RunSettings } from '../../sim/plan.ts';
import { type RunResult, runSeed } from '../../sim/run.ts';
import { shrink } from '../../sim/shrink.ts';
import type { SimMode } from './mode.ts';
import { commandOf, Report } from './report.ts';

/** The address at which `npm run playground` serves the playground (scripts/playground/main.mjs). */
const PLAYGROUND = 'http://127.0.0.1:7090/';

/** Options that apply to whole clusters, but not to `--core`. */
export const clusterOptions: readonly OptionSpec[] = [
  option('seconds S', 'simulated time under faults', defaultSettings.seconds),
  option('nodes N', 'number of nodes, 1 to 7 (default: the seed decides)'),
  option(
    'operations N',
    'requests of the clients per simulated second',
    defaultSettings.operationsPerSecond,
  ),
  option('faults N,N', 'only the planned faults with these numbers, or none'),
  option(
    'judges all|LIN',
    'which checks to run; LIN checks only the replies to clients',
    defaultSettings.checkers,
  ),
];

/** `dkvs sim` runs whole replicas, connections, codecs and clients. */
export function clusterMode(settings: Settings): SimMode<RunResult> {
  return {
    worker: new URL('./worker.js', import.meta.url),
    settingsOf: (seed) => settingsOf(settings, seed),
    run: runSeed,
    tally: () => new Report(),
    commandOf,
    smaller,
  };
}

function settingsOf(settings: Settings, seed: number): RunSettings {
  return {
    seed,
    seconds: settings.count('seconds', 1, 100_000),
    nodes: settings.has('nodes') ? settings.count('nodes', 1, 7) : 0,
    operationsPerSecond: settings.count('operations', 1, 10_000),
    onlyFaults: settings.has('faults') ? numbersOf(settings.text('faults')) : null,
    checkers: checkersOf(settings.text('judges')),
  };
}

function checkersOf(text: string): RunSettings['checkers'] {
  if (text === 'all' || text === 'LIN') return text;
  throw usageError('--judges must be all or LIN');
}

function numbersOf(text: string): readonly number[] {
  const items = listItems(text);
  if (items.length === 1 && items[0] === 'none') return [];
  if (items.length === 0 || !items.every((item) => /^\d{1,6}$/.test(item))) {
    throw usageError('--faults must be numbers like 3,8,15, or none');
  }
  return items.map(Number);
}

async function smaller(result: RunResult): Promise<readonly string[]> {
  const { result: small, runs } = await shrink(result);
  const { failure, settings } = small;
  const atSeconds = (failure!.atMs / 1000).toFixed(1);
  const size = `${small.nodes} nodes, ${small.faults} faults, ${small.operations} operations`;
  return [
    `smaller (found in ${runs} runs): ${size}, ${failure!.invariant} at ${atSeconds} s`,
    `  ${commandOf(settings)} --trace`,
    `see it: npm run playground, then open ${PLAYGROUND}#${linkTo(settings, failure!.atMs)}`,
  ];
}
