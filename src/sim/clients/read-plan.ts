import type { Prng } from '../../base/prng.ts';
import type { ReadLevel } from '../../protocol/read-level.ts';
import { pick } from '../pick.ts';

/** The share of runs that have reads without log entries. */
const CHANCE = 0.4;

/** How a run uses reads that need no log entry (levels `index` and `stale`). */
export interface ReadPlan {
  /** How many clients use all read levels (reader.ts). */
  readonly readers: number;
  /** The nodes' default read level, for clients that don't choose one. */
  readonly nodeLevel: Exclude<ReadLevel, 'stale'>;
  /** The probability that a reader asks for level `stale`. */
  readonly staleChance: number;
}

/** @returns null if all reads of this run go through the log */
export function drawReads(random: Prng): ReadPlan | null {
  if (!random.chance(CHANCE)) return null;
  return {
    readers: pick(random, [2, 4, 8]),
    nodeLevel: random.chance(0.4) ? 'index' : 'log',
    staleChance: pick(random, [0, 0.3, 0.6]),
  };
}
