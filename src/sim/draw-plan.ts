import { checkLimits } from '../base/limits.ts';
import { majorityOf } from '../base/log/majority.ts';
import type { Prng } from '../base/prng.ts';
import { defaultRequestTiming } from '../service/options.ts';
import { NEWEST_BUILD } from './builds.ts';
import { drawWorkload } from './clients/operations.ts';
import { drawReads } from './clients/read-plan.ts';
import {
  drawDiskDelay,
  drawLimits,
  drawPipe,
  drawReplyLimits,
  drawSessionLimits,
  drawTiming,
  drawTurnLimits,
} from './environment.ts';
import { GATEWAY_PROCESS_KINDS } from './faults/kinds.ts';
import { drawFaults, drawInRotation, drawUpgrades } from './faults/schedule.ts';
import { type ScenarioSeries, SERIES } from './faults/series.ts';
import { pick } from './pick.ts';
import type { Plan, RunSettings } from './plan.ts';
import { PLAIN_GATEWAYS } from './programs/gateway-plan.ts';
import { randomStream } from './random-stream.ts';
import { type Theme, themeOf } from './themes.ts';

/** The share of runs in which each turn of a node's event loop is a separate event of the simulation, so
 *  that other events may come before it. */
const SEPARATE_TURNS_CHANCE = 0.25;
/** The share of runs that keep a dead process's ports open for longer than its connections. */
const CLOSING_CHANCE = 0.25;
/** The share of runs that allow so little work per turn of the event loop that most requests take
 *  several. */
const SHORT_TURNS_CHANCE = 0.25;
/** The share of runs in which replies are long beside the nodes' limit, without and with gateways. */
const LONG_REPLIES_CHANCE = 0.1;
const GATEWAY_LONG_REPLIES_CHANCE = 0.5;
/** The share of runs whose followers forward commands to the leader. */
const PROXY_CHANCE = 0.2;
/** The time between two faults of the second gateway. */
const GATEWAY_FAULT_EVERY_MS = 4000;

// These apply where the run's theme leaves the choice open.
const SIZES = [3, 3, 3, 3, 3, 3, 5, 5, 4, 7, 2, 1];
const SHORT_SESSIONS_CHANCE = 0.2;
const MEMBERS_CHANCE = 0.6;
const SERIES_CHANCE = 0.4;

/**
 * Draws a run from its seed (swarm testing). Every run has its own mix of faults, with some kinds
 * turned off, and its own limits, delays and load, so that what is rare in one run is common in
 * another. Each part is drawn from a random stream of its own.
 */
export function drawPlan(settings: RunSettings, theme: Theme = themeOf(settings.seed)): Plan {
  const { seed, onlyFaults } = settings;
  const stream = (name: string) => randomStream(seed, name);
  const {
    builds = NEWEST_BUILD,
    sizes = SIZES,
    opening = [],
    anythingGoes = false,
    hasGateway = false,
    changesMembers = stream('members').chance(MEMBERS_CHANCE),
    forgetsSessions = stream('short sessions').chance(SHORT_SESSIONS_CHANCE),
    series: wantedSeries = drawSeries(stream('series')),
  } = theme;
  const nodes =
    settings.nodes === 0 ? pick(stream('nodes'), wantedSeries?.sizes ?? sizes) : settings.nodes;
  const series = nodes >= 3 ? wantedSeries : null;
  const healAtMs = settings.seconds * 1000;
  const hasLongReplies = stream('long replies').chance(
    hasGateway ? GATEWAY_LONG_REPLIES_CHANCE : LONG_REPLIES_CHANCE,
  );
  const limits = {
    ...drawLimits(stream('limits'), opening.includes('corrupt-snapshot')),
    ...(stream('short turns').chance(SHORT_TURNS_CHANCE) && drawTurnLimits(stream('turn limits'))),
    ...(hasLongReplies && drawReplyLimits(stream('reply limits'))),
    ...(forgetsSessions && drawSessionLimits(stream('session limits'))),
  };
  checkLimits(limits);
  const pipe = drawPipe(stream('pipe'));
  const diskDelay = drawDiskDelay(stream('disk delay'));
  const seriesUntilMs = Math.min(healAtMs, series?.untilMs ?? healAtMs);
  const faults = [
    ...(series === null
      ? drawFaults(stream('faults'), opening, healAtMs)
      : drawInRotation(stream('scenarios'), series.kinds, series.everyMs, seriesUntilMs)),
    ...(builds.from === builds.to ? [] : drawUpgrades(stream('upgrades'), nodes, healAtMs)),
    ...(hasGateway
      ? drawInRotation(
          stream('gateway faults'),
          GATEWAY_PROCESS_KINDS,
          GATEWAY_FAULT_EVERY_MS,
          healAtMs,
        )
      : []),
  ].map((fault, number) => ({ ...fault, number }));
  // Fault scenarios need separate turns, to strike between a message and the turn that handles it.
  const hasSeparateTurns = series !== null || stream('turns').chance(SEPARATE_TURNS_CHANCE);
  const plan: Plan = {
    seed,
    nodes,
    builds,
    limits,
    raftTiming: drawTiming(stream('timing'), pipe.delayMaxMs + diskDelay.maxMs <= 2),
    requestTiming: defaultRequestTiming,
    pipe: { ...pipe, closingMs: stream('closing').chance(CLOSING_CHANCE) ? 1 : 0 },
    diskDelay,
    turns: hasSeparateTurns ? 'separate' : 'immediate',
    clockRates: drawClockRates(stream('clock rates'), nodes),
    // A change of the members could turn a minority into a majority.
    wrongClocks: changesMembers ? 0 : stream('wrong clocks').below(nodes - majorityOf(nodes) + 1),
    workload: drawWorkload(stream('workload'), settings.operationsPerSecond),
    reads: drawReads(stream('reads')),
    follower: drawFollower(stream('follower'), hasGateway),
    gateway: hasGateway ? { ...PLAIN_GATEWAYS, forgetsSessions, hasLongReplies } : null,
    changesMembers,
    faults: faults.filter(({ number }) => onlyFaults?.includes(number) ?? true),
    anythingGoes,
    healAtMs,
  };
  return { ...plan, ...series?.environment(plan) };
}

function drawFollower(random: Prng, hasGateway: boolean): Plan['follower'] {
  if (hasGateway) return pick(random, ['redirect', 'proxy', 'standalone', 'sentinel'] as const);
  return random.chance(PROXY_CHANCE) ? 'proxy' : 'redirect';
}

function drawSeries(random: Prng): ScenarioSeries | null {
  const tolerant = Object.values(SERIES).filter(({ allowsOperators }) => allowsOperators);
  return random.chance(SERIES_CHANCE) ? pick(random, tolerant) : null;
}

function drawClockRates(random: Prng, nodes: number): readonly number[] {
  const drift = pick(random, [0, 0, 0.001, 0.05]);
  return Array.from({ length: nodes }, () => 1 + (random.float() * 2 - 1) * drift);
}
