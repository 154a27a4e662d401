import type { Chunks } from '../../base/bytes/bytes.ts';
import type { Entry } from '../../base/log/entry.ts';
import { INDEX_ZERO, type Index } from '../../base/log/ids.ts';

/**
 * A source of a cluster's earlier states: snapshots, and the committed entries after them. Data
 * directories, an archive, a backup and a running cluster each provide one, for replay.ts.
 * It doesn't change while it is open, and can be read several times. It reports failures as BackupError.
 */
export interface HistorySource {
  /** The source in messages, as in "the archive ./archive" or "the log of n2". */
  readonly name: string;
  /** The first digits of the cluster's id (`clusterTag`). */
  readonly cluster: string;
  /** Oldest first. Entries are missing between two spans. A replay needs at least one. */
  readonly spans: readonly Span[];
  /** The newest entry of the source. It lies beyond all spans if a gap without a snapshot precedes it. */
  readonly last?: Index;
  /** How far the log's time was ahead of real time when it reached `timeMs`, if the source records that. */
  aheadMs?(timeMs: number): Promise<number>;
  /** All entries of the source, oldest first, if some may lie outside of its spans. */
  readonly stretches?: readonly Stretch[];
  /** The bytes of the snapshot file of a start other than `EMPTY_START`. The reader verifies them. */
  snapshot(start: Start): Chunks;
  /**
   * Yields the verified entries `after + 1` to `last` of one stretch, in batches of bounded size. Their
   * bytes are never overwritten. The reader may stop early.
   */
  entries(after: Index, last: Index): AsyncIterable<readonly Entry[]>;
}

/** A part of the log without a gap. It covers the state after each entry from its first start to `last`. */
export interface Span {
  /** Oldest first, and at least one. */
  readonly starts: readonly Start[];
  readonly last: Index;
  /**
   * The log's time until which no entry followed `last`, in ms since 1970, so that idle time is covered.
   * 0 if the source knows no more than the times in its entries.
   */
  readonly untilMs: number;
}

/** The entries `after + 1` to `last`. The snapshot before them may be in another source. */
export interface Stretch extends Omit<Span, 'starts'> {
  readonly after: Index;
}

/** A state from which a replay can begin: a snapshot, or the empty state before entry 1. */
export interface Start {
  readonly index: Index;
  /** The name of the source that has it, if several are joined. */
  readonly source?: string;
}

export const EMPTY_START: Start = { index: INDEX_ZERO };
