import { checkLimits } from '../base/limits.ts';
import { Prng } from '../base/prng.ts';
import { defaultRequestTiming } from '../service/options.ts';
import { drawWorkload } from './clients/operations.ts';
import { drawReads } from './clients/read-plan.ts';
import {
  drawDiskDelay,
  drawLimits,
  drawPipe,
  drawSessionLimits,
  drawTiming,
  drawTurnLimits,
} from './environment.ts';
import { drawFaults, withSlowTimes } from './faults/schedule.ts';
import {
  ADDED_SERIES,
  drawScenarios,
  drawSeries,
  EARLY_SERIES,
  HIDDEN_SERIES,
  LATE_SERIES,
  READ_SERIES,
  SLOW_SERIES,
  SPACE_SERIES,
} from './faults/series.ts';
import { pick } from './pick.ts';
import type { Plan, RunSettings } from './plan.ts';

/** The share of runs in which each turn of a node's event loop is a separate event of the simulation, so
 *  that other events may come before it. */
const SEPARATE_TURNS_CHANCE = 0.25;
/** The share of runs that keep a dead process's ports open for longer than its connections. */
const CLOSING_CHANCE = 0.25;
/** The share of runs that allow so little work per turn of the event loop that most requests take
 *  several. */
const SHORT_TURNS_CHANCE = 0.25;
/** The share of runs whose followers forward commands to the leader. */
const PROXY_CHANCE = 0.2;
/** The share of runs that use "new features": those that the first release doesn't have. */
const FEATURES_CHANCE = 0.6;

/** The share of the runs with new features in which sessions expire soon. */
const SHORT_SESSIONS_CHANCE = 0.3;

/** The share of the runs with new features that change the members. */
const MEMBERS_CHANCE = 0.5;

/**
 * Offsets from the run's seed for separate random generators, so that no other draws change. They are
 * chosen so that the seeds that tests name keep their runs.
 */
const SPACE_SEED = -568 * 2 ** 32;
const HIDDEN_SEED = -569 * 2 ** 32;
const SLOW_SEED = -570 * 2 ** 32;

/** The offset from the run's seed for the draws about new features, so that no other draws change. It is
 *  chosen so that the seeds that tests name (test/sim/) have no new features, and keep their runs. */
const FEATURES_SEED = 7_867_407 * 2 ** 25;

/**
 * Draws a run from its seed (swarm testing). Every run has its own mix of faults, with some kinds
 * turned off, and its own limits, delays and load, so that what is rare in one run is common in
 * another.
 *
 * To keep the runs of all seeds when something is added, draw it last or from a separate random
 * generator.
 */
export function drawPlan(settings: RunSettings): Plan {
  const random = new Prng(settings.seed);
  const drawnNodes = pick(random, [3, 3, 3, 3, 3, 3, 5, 5, 4, 7, 2, 1]);
  const nodes = settings.nodes === 0 ? drawnNodes : settings.nodes;
  const limits = drawLimits(random.fork());
  checkLimits(limits);
  const healAtMs = settings.seconds * 1000;
  const rates = random.fork();
  const drift = pick(random, [0, 0, 0.001, 0.05]);
  const clockRates: number[] = [];
  for (let i = 0; i < nodes; i++) clockRates.push(1 + (rates.float() * 2 - 1) * drift);
  const drawnFaults = drawFaults(random.fork(), healAtMs);
  const pipe = drawPipe(random.fork());
  const diskDelay = drawDiskDelay(random.fork());
  const raftTiming = drawTiming(random.fork(), pipe.delayMaxMs + diskDelay.maxMs <= 2);
  const features = new Prng(settings.seed + FEATURES_SEED);
  const hasFeatures = features.chance(FEATURES_CHANCE);
  const workload = drawWorkload(
    random.fork(),
    settings.operationsPerSecond,
    hasFeatures ? features : null,
  );
  const forgetsSessions = hasFeatures && features.chance(SHORT_SESSIONS_CHANCE);
  const sessionLimits = forgetsSessions ? drawSessionLimits(features) : {};
  const anythingGoes = random.chance(0.04);
  let series = nodes >= 3 ? drawSeries(random, EARLY_SERIES) : null;
  const hasSeparateTurns = series !== null || random.chance(SEPARATE_TURNS_CHANCE);
  series ??= nodes >= 3 ? drawSeries(random, LATE_SERIES) : null;
  const own = new Prng(-1 - settings.seed);
  series ??= nodes >= 3 ? drawSeries(own, ADDED_SERIES) : null;
  const space = new Prng(SPACE_SEED - settings.seed);
  series ??= nodes >= 3 ? drawSeries(space, [SPACE_SERIES]) : null;
  // Reads without log entries came after the first release, so only runs with new features have them.
  const reads = hasFeatures ? drawReads(settings.seed) : null;
  if (reads !== null && nodes >= 3) series ??= drawSeries(new Prng(reads.seed), [READ_SERIES]);
  const hidden = new Prng(HIDDEN_SEED - settings.seed);
  if (hasFeatures && nodes >= 3) series ??= drawSeries(hidden, [HIDDEN_SERIES]);
  const slow = new Prng(SLOW_SEED - settings.seed);
  series ??= nodes >= 3 ? drawSeries(slow, [SLOW_SERIES]) : null;
  const mayChangeMembers = hasFeatures && !anythingGoes;
  const changesMembers = mayChangeMembers && own.chance(MEMBERS_CHANCE);
  const faults =
    series === null
      ? withSlowTimes(slow, drawnFaults, healAtMs)
      : drawScenarios(random.fork(), series, healAtMs);
  const only = settings.onlyFaults;
  const general: Plan = {
    seed: settings.seed,
    nodes,
    limits,
    raftTiming,
    requestTiming: defaultRequestTiming,
    pipe,
    diskDelay,
    // Fault scenarios need separate turns, to strike between a message and the turn that handles it.
    turns: series !== null || hasSeparateTurns ? 'separate' : 'immediate',
    clockRates,
    workload,
    reads,
    follower: 'redirect',
    hasFeatures,
    changesMembers,
    faults: only === null ? faults : faults.filter(({ number }) => only.includes(number)),
    anythingGoes,
    healAtMs,
  };
  const plan = series === null ? general : { ...general, ...series.environment(general) };
  const closingMs = random.chance(CLOSING_CHANCE) ? 1 : 0;
  const follower = random.chance(PROXY_CHANCE) ? 'proxy' : 'redirect';
  const turnLimits = random.chance(SHORT_TURNS_CHANCE) ? drawTurnLimits(random.fork()) : {};
  return {
    ...plan,
    pipe: { ...plan.pipe, closingMs },
    limits: { ...plan.limits, ...turnLimits, ...sessionLimits },
    follower,
  };
}
