import { readU32, writeU32 } from '../bytes/bytes.ts';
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
export const FEATURE_LEVEL: FeatureLevel = 16;

/**
 * The level of the oldest release that may run beside this build. The handshake refuses older builds, and
 * a leader raises a lower log before it appends any command. So only the state machine and the readers of
 * stored formats meet a lower level.
 */
export const OLDEST_LIVE_LEVEL: FeatureLevel = 15;

/** The release that has OLDEST_LIVE_LEVEL. */
export const OLDEST_LIVE_VERSION = '0.16';

/**
 * The level that brings each behaviour. Below it, nodes behave as the older builds do. A command names
 * its own level in its definition, and kv/rules.ts has what only the state machine needs. The rows of
 * released levels never change.
 */
export const LEVEL_WITH = {
  /** Entries carry the leader's time, so keys can expire. */
  logTime: 2,
  /** The state has a history of changes, for CHANGES. */
  changeFeed: 3,
  /** EVAL runs scripts, in the first edition of the Lua interpreter. */
  scripts: 3,
  /** The cluster has users with permissions. */
  users: 5,
  /** Keys can hold hashes, sets, sorted sets, lists and streams. */
  collections: 7,
  /** A step of the log's time doesn't shorten the TTLs that were granted while it was unsettled. */
  unsettledTime: 9,
  /** A state whose time was reset by a restore refuses the sessions from before it. */
  clockReset: 9,
  /** A cluster can have several databases. */
  databases: 9,
  /** SCAN has the option SORTED. */
  sortedScans: 10,
  /** An entry can carry the limit of the members' memory, which acts like `maxmemory`. */
  memoryLimit: 11,
  /** SET has the option LEASE, with which locks work on a full cluster. */
  leaseWrites: 12,
  /** A session can demand that its commands are applied in order (kv/sessions/session-id.ts). */
  orderedSessions: 13,
  /** The setting `timeout` closes idle clients. */
  idleTimeout: 15,
  /** A snapshot can mark a string whose hash is a sum (kv/memory/word-sum.ts). */
  summedStrings: 16,
} as const satisfies Readonly<Record<string, FeatureLevel>>;

/** Whether this rise marks a new cluster, which gets all databases at once. The leader of any other
 *  cluster takes two steps (replica/level-steps.ts). */
export const isRiseOfNewCluster = (from: FeatureLevel, to: FeatureLevel): boolean =>
  from === FIRST_FEATURE_LEVEL && to >= LEVEL_WITH.databases;

/** The payload of a FeatureLevel entry: u32, little-endian. */
export function encodeFeatureLevel(level: FeatureLevel): Uint8Array {
  const payload = new Uint8Array(4);
  writeU32(payload, 0, level);
  return payload;
}

/** Decodes the payload of a FeatureLevel entry. @returns null if it isn't a valid level */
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
  /** The entries that raised the level, in the order of the log. Each has a higher level than the
   *  last. */
  private rises: LevelRise[];

  constructor(rises: readonly LevelRise[] = []) {
    this.rises = rises.slice();
  }

  get current(): FeatureLevel {
    return this.rises.at(-1)?.level ?? FIRST_FEATURE_LEVEL;
  }

  /** Records the level in a FeatureLevel entry that was appended at the index `from`. */
  append(from: Index, payload: Uint8Array): void {
    const level = decodeFeatureLevel(payload);
    if (level !== null && level > this.current) this.rises.push({ from, level });
  }

  /** Forgets the rises from entry `from` on, because the log was truncated there. */
  truncate(from: Index): void {
    while (this.rises.length > 0 && this.rises.at(-1)!.from >= from) this.rises.pop();
  }

  /** Takes over the level of a snapshot that ends at `index`. */
  restore(index: Index, level: FeatureLevel): void {
    const later = this.rises.filter((rise) => rise.from > index && rise.level > level);
    this.rises = level > FIRST_FEATURE_LEVEL ? [{ from: index, level }, ...later] : later;
  }

  copy(): readonly LevelRise[] {
    return this.rises.slice();
  }
}
