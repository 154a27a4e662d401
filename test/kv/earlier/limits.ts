import type { Limits } from '../../../src/base/limits.ts';
import type { FeatureLevel } from '../../../src/base/log/feature-level.ts';

const MIB = 1024 * 1024;

/** The limits that were lower below a feature level. */
const BELOW = [
  [12, { commandKeysMax: 65_536, argumentsMax: 262_144 }],
  [8, { commandKeysMax: 1024, argumentsMax: 65_536, valueBytesMax: MIB, entryBytesMax: 3 * MIB }],
] as const;

/** The limits within which a release of this feature level has written its log. */
export function limitsAt(limits: Limits, level: FeatureLevel): Limits {
  const lower = { ...limits };
  for (const [below, sizes] of BELOW) {
    for (const name of level < below ? (Object.keys(sizes) as (keyof typeof sizes)[]) : [])
      lower[name] = Math.min(lower[name], sizes[name]);
  }
  return lower;
}
