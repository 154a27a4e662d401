import { readU32, writeU32 } from './bytes.ts';
import type { Index } from './ids.ts';

/**
 * What a build can do, as one number. Builds of one level write and read the same commands,
 * configurations and snapshots. The cluster has a level too: replicated state that only rises, once
 * every member supports the new one. A node uses a feature only when the cluster's level covers it.
 */
export type FeatureLevel = number;

/** The first release, which doesn't announce a level. */
export const FIRST_FEATURE_LEVEL: FeatureLevel = 1;

/** The level that this build supports. */
export const FEATURE_LEVEL: FeatureLevel = 8;

/** The payload of a FeatureLevel entry: u32, little-endian. */
export function encodeFeatureLevel(level: FeatureLevel): Uint8Array {
  const payload = new Uint8Array(4);
  writeU32(payload, 0, level);
  return payload;
}

/** @returns null if the payload isn't a level. */
export function decodeFeatureLevel(payload: Uint8Array): FeatureLevel | null {
  if (payload.length !== 4) return null;
  const level = readU32(payload, 0);
  return level > FIRST_FEATURE_LEVEL ? level : null;
}

/** The cluster's level is `level` from the entry at `from` on. */
export interface LevelRise {
  readonly from: Index;
  readonly level: FeatureLevel;
}

/** The cluster's feature level at the end of a log: that of its last FeatureLevel entry, committed or
 *  not, or of the snapshot before it. */
export class LevelHistory {
  /** Invariant: `from` and `level` strictly ascend. */
  private rises: LevelRise[];

  constructor(rises: readonly LevelRise[] = []) {
    this.rises = rises.slice();
  }

  get current(): FeatureLevel {
    return this.rises.at(-1)?.level ?? FIRST_FEATURE_LEVEL;
  }

  /** @param payload of the FeatureLevel entry at `from` */
  append(from: Index, payload: Uint8Array): void {
    const level = decodeFeatureLevel(payload);
    if (level !== null && level > this.current) this.rises.push({ from, level });
  }

  /** The log has lost every entry from `from` on. */
  truncate(from: Index): void {
    while (this.rises.length > 0 && this.rises.at(-1)!.from >= from) this.rises.pop();
  }

  /** A snapshot that ends at `index` has this level. */
  restore(index: Index, level: FeatureLevel): void {
    const later = this.rises.filter((rise) => rise.from > index && rise.level > level);
    this.rises = level > FIRST_FEATURE_LEVEL ? [{ from: index, level }, ...later] : later;
  }

  copy(): readonly LevelRise[] {
    return this.rises.slice();
  }
}
