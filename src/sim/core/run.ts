import { EventLog } from '../event-log.ts';
import { failureOf, type RunFailure } from '../run-failure.ts';
import { Torture } from './torture.ts';

/** The settings of a run of consensus cores. Everything else is drawn from the seed. */
export interface CoreRunSettings {
  readonly seed: number;
}

export interface CoreRunResult {
  readonly settings: CoreRunSettings;
  readonly nodes: number;
  readonly failure: RunFailure | null;
  /** A hash of all events. It is the same for the same seed and code, on every host. */
  readonly hash: string;
  readonly simulatedMs: number;
  /** Steps taken before the faults stopped. */
  readonly steps: number;
  readonly proposals: number;
  readonly coverage: readonly (readonly [what: string, times: number])[];
}

/** The number of steps in a run: enough for several elections, and few enough to read a failed run. */
const STEPS = 2000;

/**
 * Runs one seed with consensus cores only. Single messages are lost, duplicated and reordered, and
 * every invariant is checked.
 */
export function runCores(
  settings: CoreRunSettings,
  print: ((line: string) => void) | null = null,
): CoreRunResult {
  const log = new EventLog(print);
  const torture = new Torture(settings.seed, log);
  const { cluster, coverage } = torture;
  let failure: RunFailure | null = null;
  let steps = 0;
  try {
    for (; steps < STEPS; steps++) torture.step();
    torture.converge();
  } catch (thrown) {
    failure = failureOf(thrown, log.last, cluster.nowMs);
  }
  return {
    settings,
    nodes: cluster.nodes.length,
    failure,
    hash: log.hash,
    simulatedMs: cluster.nowMs,
    steps,
    proposals: torture.proposals,
    coverage: [...coverage.counts],
  };
}
