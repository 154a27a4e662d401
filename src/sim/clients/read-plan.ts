import { Prng } from '../../base/prng.ts';
import type { ReadLevel } from '../../protocol/read-level.ts';
import { pick } from '../pick.ts';

/** The share of runs that have reads without log entries, among those that use features added after the
 *  first release. That is 40 % of all runs. */
const CHANCE = 0.67;

/** The offset from the run's seed for the read plan's own random generator, so other draws don't
 *  change. */
const READS_SEED = 1_000_211;

/** How a run uses reads that need no log entry (levels `index` and `stale`). */
export interface ReadPlan {
  /** How many clients use all read levels (reader.ts). */
  readonly readers: number;
  /** The nodes' default read level, for clients that don't choose one. */
  readonly nodeLevel: Exclude<ReadLevel, 'stale'>;
  /** The probability that a reader asks for level `stale`. */
  readonly staleChance: number;
  /** Whether all nodes run a build that can answer reads without log entries. With mixed builds, many
   *  clusters never reach that feature level. */
  readonly hasEqualBuilds: boolean;
  /** The seed for all further random choices that only these runs make. */
  readonly seed: number;
}

/** Draws the read plan of a seed. @returns null if all reads of this run go through the log */
export function drawReads(seed: number): ReadPlan | null {
  const random = new Prng(seed + READS_SEED);
  if (!random.chance(CHANCE)) return null;
  return {
    readers: pick(random, [2, 4, 8]),
    nodeLevel: random.chance(0.4) ? 'index' : 'log',
    staleChance: pick(random, [0, 0.3, 0.6]),
    hasEqualBuilds: random.chance(0.8),
    seed: random.u32(),
  };
}
