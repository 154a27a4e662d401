import { ExitCode, usageError } from '../../nodejs/exit.ts';
import { installNodeNative } from '../../nodejs/native.ts';
import { flag, type OptionSpec, option } from '../../nodejs/settings/options.ts';
import type { Settings } from '../../nodejs/settings/settings.ts';
import { withSourceLines } from '../../nodejs/source-lines.ts';
import { describeBounds } from '../../sim/explore/bounds.ts';
import { type Pair, reportPairs } from '../../sim/explore/pairs.ts';
import { PROFILES } from '../../sim/explore/profiles.ts';
import { explore } from '../../sim/explore/search.ts';
import { hasUsefulStack } from '../../sim/run-failure.ts';
import type { Io } from '../output/io.ts';
import { ProgressLine } from '../output/progress-line.ts';
import { exitCodeOf, SimExitCode } from './seeds.ts';
import { whole } from './tally.ts';

export const exploreOptions: readonly OptionSpec[] = [
  flag('explore', 'try every order of events in the cores, within bounds'),
  option('profile NAME', 'with --explore: only this profile (default: all)'),
  flag('deep', 'with --explore: wider bounds, which take minutes'),
];

/** @throws CliError if options of the search are mixed with those of seeded runs. */
export function checkExploreSettings(settings: Settings, options: readonly OptionSpec[]): void {
  const explores = settings.flag('explore');
  for (const spec of options) {
    const { name } = spec;
    if (name === 'explore' || !settings.isTyped(name) || exploreOptions.includes(spec) === explores)
      continue;
    throw usageError(explores ? `--explore takes no --${name}` : `--${name} needs --explore`);
  }
}

/**
 * Searches the profiles until one fails. All output but the trace is a comment, so the whole output can
 * be saved as a golden.
 * @returns the exit code.
 */
export async function runSearches(settings: Settings, io: Io): Promise<number> {
  installNodeNative();
  const all = Object.keys(PROFILES);
  const names = settings.has('profile') ? [settings.word('profile', all)] : all;
  const isDeep = settings.flag('deep');
  const progress = new ProgressLine(io, { plainMs: 15_000 });
  const reached = new Set<Pair>();
  for (const name of names) {
    const bounds = PROFILES[name]![isDeep ? 'deep' : 'usual'];
    io.stdout.write(`# ${name}: ${describeBounds(bounds).replaceAll('`', '')}\n`);
    await io.stdout.flushed();
    const onProgress = (states: number) => progress.show(`${name}: ${whole(states)} states`);
    const { states, depth, isComplete, pairs, trace } = explore(bounds, { onProgress });
    for (const pair of pairs) reached.add(pair);
    progress.clear();
    const size = `${whole(states)} states, up to ${depth} steps deep`;
    if (trace !== null) {
      io.stdout.write(`#   violation of ${trace.failure.invariant} after ${size}\n\n${trace.text}`);
      if (hasUsefulStack(trace.failure))
        io.stderr.write(`${withSourceLines(trace.failure.stack)}\n`);
      return exitCodeOf(trace.failure);
    }
    io.stdout.write(`#   ${isComplete ? 'complete' : 'incomplete'}, no violation: ${size}\n`);
    if (!isComplete && !isDeep) {
      io.stderr.write('dkvs: too many states: see docs/internals/exhaustive-search.md\n');
      return SimExitCode.Coverage;
    }
  }
  // One profile covers only a part, and a deep search may end before it reaches a pair.
  if (settings.has('profile') || isDeep) return ExitCode.Ok;
  const { faults, lines } = reportPairs(reached);
  io.stdout.write('# The roles in which nodes have handled each message:\n');
  for (const line of lines) io.stdout.write(`#   ${line}\n`);
  for (const fault of faults) io.stderr.write(`dkvs: ${fault}: see src/sim/explore/pairs.ts\n`);
  return faults.length === 0 ? ExitCode.Ok : SimExitCode.Coverage;
}
