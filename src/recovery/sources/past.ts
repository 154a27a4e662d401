import type { Entry } from '../../base/entry.ts';
import { INDEX_ZERO, type Index } from '../../base/ids.ts';
import type { Chunks } from '../../host/compressed-input.ts';

/**
 * A source of a cluster's earlier states: snapshots, and the committed entries after them. Data
 * directories, an archive and a running cluster each provide one, and replay.ts builds states from it.
 * It doesn't change while it is open, and can be read several times. It reports failures as CliError.
 */
export interface Past {
  /** The source in messages, as in "the archive ./archive" or "the log of n2". */
  readonly name: string;
  /** Oldest first, and at least one. Entries are missing between two spans. */
  readonly spans: readonly Span[];
  /** The newest entry of the source. It lies beyond all spans if a gap without a snapshot precedes it. */
  readonly last?: Index;
  /** The bytes of the snapshot file of a start other than `EMPTY_START`. The reader verifies them. */
  snapshot(start: Start): Chunks;
  /**
   * Yields the verified entries `after + 1` to `last` of one span, in batches of bounded size. Their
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

/** A state from which a replay can begin: a snapshot, or the empty state before entry 1. */
export interface Start {
  readonly index: Index;
}

export const EMPTY_START: Start = { index: INDEX_ZERO };
