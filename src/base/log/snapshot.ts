import { INDEX_ZERO, type Index, TERM_ZERO, type Term } from './ids.ts';

/** Identifies an entry of the log. */
export interface LogPoint {
  readonly index: Index;
  readonly term: Term;
}

/** The position before the first entry. */
export const LOG_START: LogPoint = { index: INDEX_ZERO, term: TERM_ZERO };

/** Where the log or a snapshot has a configuration of the cluster (raft/configuration.ts). */
export interface ConfigurationPoint {
  readonly from: Index;
  readonly payload: Uint8Array;
}

/** Identifies a snapshot, the state after applying all entries up to `index` (§7: lastIncludedIndex and
 *  lastIncludedTerm). */
export interface SnapshotInfo extends LogPoint {
  /** A random number below 2^53. Snapshots that two nodes write at the same index have the same
   *  state, but different bytes: the id tells whether two chunks belong to the same file. */
  readonly id: number;
  /** The length of the file. */
  readonly bytes: number;
}

/** Whether two descriptions identify the same snapshot file. */
export function isSameSnapshot(a: SnapshotInfo, b: SnapshotInfo): boolean {
  return a.index === b.index && a.term === b.term && a.id === b.id && a.bytes === b.bytes;
}
