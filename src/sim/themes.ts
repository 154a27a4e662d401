import { assert } from '../base/assert.ts';
import { type Builds, FROM_PREVIOUS_RELEASE, TO_NEXT_RELEASE } from './builds.ts';
import { FAULT_KINDS, type FaultKind } from './faults/kinds.ts';
import {
  GATEWAY_CALM_SERIES,
  GATEWAY_EXPIRY_SERIES,
  GATEWAY_PASSWORD_SERIES,
  GATEWAY_SERIES,
  PAUSED_MACHINES,
  PROGRAM_SERIES,
  type ScenarioSeries,
  SERIES,
} from './faults/series.ts';

// Seeds take turns through a list of themes. So any `ROUND_SEEDS` consecutive seeds have every fault and
// scenario at the newest level, every size of cluster, and the upgrade from the last release.

/** What is fixed about a run. The rest is drawn from its seed (draw-plan.ts). */
export interface Theme {
  /** The default is the newest build on all nodes. */
  readonly builds?: Builds;
  /** The sizes of cluster to draw from. */
  readonly sizes?: readonly number[];
  /** null: the run has single faults. */
  readonly series?: ScenarioSeries | null;
  /** Single faults that have the first part of the run to themselves. */
  readonly opening?: readonly FaultKind[];
  readonly changesMembers?: boolean;
  readonly forgetsSessions?: boolean;
  readonly anythingGoes?: boolean;
  readonly hasGateway?: boolean;
}

/** A round begins with this many seeds for `THEMES`. */
const MIXED_SEEDS = 59;
/** Neighbouring seeds get themes that are this far apart. It has no factor in common with `MIXED_SEEDS`. */
const STRIDE = 13;

/** Scenarios and damage need a cluster that can do without a node. */
const TOLERANT_SIZES = [3, 3, 3, 3, 5];
/**
 * Enough for each kind of damage to open a run of its own, because the first damage may use up the run's
 * damage limit.
 */
const OPENINGS = 10;

const times = (count: number, theme: (at: number) => Theme): Theme[] =>
  Array.from({ length: count }, (_, at) => theme(at));

/** A scenario requires progress only while the members stay the same. */
const themesOf = (series: ScenarioSeries): Theme[] =>
  times(series.runs, () => ({ sizes: TOLERANT_SIZES, series, changesMembers: false }));

const THEMES: readonly Theme[] = [
  ...times(OPENINGS, (at) => ({
    sizes: TOLERANT_SIZES,
    series: null,
    opening: FAULT_KINDS.filter((_, i) => i % OPENINGS === at),
    changesMembers: false,
  })),
  { sizes: [1], series: null },
  { sizes: [2], series: null, changesMembers: true },
  { sizes: [3], series: null, changesMembers: true, forgetsSessions: true },
  // These openings damage nothing, so that operators may lose and replace machines.
  { sizes: [4], series: null, opening: ['reset'], changesMembers: true },
  { sizes: [5], series: null, opening: ['reset'], changesMembers: true, forgetsSessions: true },
  { sizes: [7], series: null },
  { sizes: TOLERANT_SIZES, series: null, changesMembers: false, anythingGoes: true },
  ...times(7, (at) => ({ builds: FROM_PREVIOUS_RELEASE, changesMembers: at % 2 === 0 })),
  { builds: TO_NEXT_RELEASE, sizes: TOLERANT_SIZES, changesMembers: false },
  ...Object.values(SERIES).flatMap(themesOf),
];

const withGateways = (theme: Theme): Theme => ({
  ...theme,
  hasGateway: true,
  forgetsSessions: false,
});

/** Programs use gateways: while one node at a time fails, in an upgrade, and under random faults. */
const GATEWAY_THEMES: readonly Theme[] = [
  ...[GATEWAY_SERIES, GATEWAY_PASSWORD_SERIES].flatMap(themesOf).map(withGateways),
  withGateways({ ...themesOf(GATEWAY_SERIES)[0], builds: FROM_PREVIOUS_RELEASE }),
  { sizes: TOLERANT_SIZES, series: null, hasGateway: true },
];

/** These end a round. A theme that is added here changes no other run of the first round. */
const LAST_THEMES: readonly Theme[] = [
  ...PROGRAM_SERIES.flatMap(themesOf),
  ...GATEWAY_THEMES,
  ...themesOf(PAUSED_MACHINES),
  ...[GATEWAY_EXPIRY_SERIES, GATEWAY_CALM_SERIES].flatMap(themesOf).map(withGateways),
  ...times(2, () => ({ sizes: TOLERANT_SIZES, series: null, hasGateway: true })),
];

export const ROUND_SEEDS: number = MIXED_SEEDS + LAST_THEMES.length;

/** The seeds of a round that are left over have nothing fixed. */
export function themeOf(seed: number): Theme {
  assert(THEMES.length <= MIXED_SEEDS, () => `${THEMES.length} themes need a longer round`);
  const place = seed % ROUND_SEEDS || ROUND_SEEDS;
  if (place > MIXED_SEEDS) return LAST_THEMES[place - MIXED_SEEDS - 1]!;
  return THEMES[(place * STRIDE) % MIXED_SEEDS] ?? {};
}
