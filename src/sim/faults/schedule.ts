import type { Prng } from '../../base/prng.ts';
import { pick } from '../pick.ts';
import type { PlannedFault } from '../plan.ts';
import { FAULT_KINDS, type FaultKind, SLOW_FAULT_KINDS } from './kinds.ts';

const FAULTS_MIN = 5;
/** The probability that a run leaves out a kind of fault. */
const OFF_CHANCE = 0.4;
/** The faults that are drawn three times as often as others, because most power cuts find nothing to
 *  tear. */
const FREQUENT: readonly FaultKind[] = ['power', 'power-when', 'power-at-operation'];

/** The share of runs in which all disks and links are slow for a while, and how often that happens. */
const SLOW_CHANCE = 0.15;
const SLOW_TIMES = 2;

/** Adds periods in which all disks and links are slow to the faults of some runs. */
export function withSlowTimes(
  random: Prng,
  faults: readonly PlannedFault[],
  untilMs: number,
): readonly PlannedFault[] {
  if (!random.chance(SLOW_CHANCE)) return faults;
  const added = Array.from({ length: SLOW_TIMES }, (_, at) => ({
    number: faults.length + at,
    atMs: random.float() * untilMs,
    kind: pick(random, SLOW_FAULT_KINDS),
    seed: random.u32(),
  }));
  return [...faults, ...added];
}

/** Draws single faults at random times, each kind with its own weight. */
export function drawFaults(random: Prng, untilMs: number): readonly PlannedFault[] {
  const weights = FAULT_KINDS.map((kind) => ({
    kind,
    weight: random.chance(OFF_CHANCE) ? 0 : random.float() * (FREQUENT.includes(kind) ? 3 : 1),
  }));
  const total = weights.reduce((sum, { weight }) => sum + weight, 0);
  const perMinute = pick(random, [6, 10, 20, 40]);
  const count = Math.max(FAULTS_MIN, Math.round((perMinute * untilMs) / 60_000));
  const times = Array.from({ length: count }, () => random.float() * untilMs);
  times.sort((a, b) => a - b);
  return times.map((atMs, number) => {
    let at = random.float() * total;
    const drawn = weights.find(({ weight }) => (at -= weight) < 0);
    return { number, atMs, kind: drawn?.kind ?? 'kill', seed: random.u32() };
  });
}
