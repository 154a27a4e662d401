/** Statistics for INFO, counted since the start. */
export interface StorageStats {
  readonly batches: number;
  /** The number of bytes written to the log. */
  readonly bytes: number;
  /** How many syncs there were, of log batches and of the hard state. */
  readonly syncs: number;
  /** The current number of files of the log. */
  readonly segments: number;
  /** How long it took to write and sync the last batch; 0 without a clock. */
  readonly lastSyncMs: number;
  /** The total time of all syncs, including the writes before them. */
  readonly syncMs: number;
}
