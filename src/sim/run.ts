import { allCheckers, clientCheckers } from './checkers/checkers.ts';
import { drawPlan } from './draw-plan.ts';
import type { Observer } from './observer.ts';
import type { Plan, RunSettings } from './plan.ts';
import { randomStream } from './random-stream.ts';
import { Disasters } from './recovery/disasters.ts';
import { RecoveryDrill } from './recovery/drill.ts';
import { failureOf, type RunFailure } from './run-failure.ts';
import { ROUND_SEEDS } from './themes.ts';
import { TraceLog } from './trace-log.ts';
import { World } from './world.ts';

const DRILL_EVERY = 3;

/** The choice shifts with each round, so every theme gets its turn. */
export const endsWithDrill = (seed: number): boolean =>
  ((seed % ROUND_SEEDS) + Math.floor(seed / ROUND_SEEDS)) % DRILL_EVERY === 0;

export interface RunResult {
  readonly settings: RunSettings;
  readonly nodes: number;
  readonly failure: RunFailure | null;
  /** A hash of all events. It is the same for the same settings and code, on every machine. */
  readonly hash: string;
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: number;
  /** How many of the planned faults happened. */
  readonly faults: number;
  readonly coverage: readonly (readonly [what: string, times: number])[];
}

/**
 * Runs one seed.
 *
 * 1. `drawPlan` draws everything from the seed: the cluster, its load and its faults (plan.ts).
 * 2. `World` sets up the nodes, clients and faults, and runs them (world.ts).
 * 3. The checkers see every event, and throw a Violation (checkers/, liveness.ts). Without one, the
 * run has passed.
 * 4. Every third seed ends with a recovery from disks, a backup and an archive (recovery/drill.ts).
 *    The hash and the stats leave that out, so that they are those of the playground.
 */
export async function runSeed(
  settings: RunSettings,
  print: ((line: string) => void) | null = null,
): Promise<RunResult> {
  const plan = drawPlan(settings);
  const log = new TraceLog(print);
  const onlyClients = settings.checkers === 'LIN';
  const checkers = onlyClients ? clientCheckers() : allCheckers();
  const disasters = new Disasters(randomStream(plan.seed, 'disasters'));
  const hasDrill = !onlyClients && endsWithDrill(plan.seed);
  const world = new World(plan, [log, ...checkers, ...(hasDrill ? [disasters] : [])]);
  let failure: RunFailure | null = null;
  try {
    world.run();
  } catch (thrown) {
    failure = failureOf(thrown, log.last, world.nowMs);
    if (onlyClients && failure.invariant !== 'LIN') failure = checkSoFar(checkers, log, world);
  }
  const stats = {
    settings,
    nodes: plan.nodes,
    hash: log.hash,
    simulatedMs: world.nowMs,
    events: world.scheduler.events,
    operations: world.workload.asked,
    faults: faultsUntil(plan, world.nowMs),
  };
  try {
    if (hasDrill && failure === null) await new RecoveryDrill(world, disasters).run();
  } catch (thrown) {
    failure = failureOf(thrown, [], stats.simulatedMs);
  }
  return { ...stats, failure, coverage: [...world.coverage.counts] };
}

/** Checks the clients' histories up to the point at which another violation ended the run. */
function checkSoFar(checkers: readonly Observer[], log: TraceLog, world: World): RunFailure | null {
  try {
    for (const checker of checkers) checker.ended();
    return null;
  } catch (thrown) {
    return failureOf(thrown, log.last, world.nowMs);
  }
}

function faultsUntil(plan: Plan, atMs: number): number {
  return plan.faults.filter((fault) => fault.atMs <= atMs).length;
}
