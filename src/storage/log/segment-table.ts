import type { Index } from '../../base/log/ids.ts';
import type { LogPoint } from '../../base/log/snapshot.ts';

/** One segment of the log. */
interface SegmentRow {
  readonly segmentId: number;
  /** The last entry before this segment. */
  readonly base: LogPoint;
  /** The length of the segment's file. */
  readonly fileBytes: number;
  /** The lowest index that a truncation record in this segment removes; Infinity if it has no such
   *  record. */
  lowestRemoved: number;
}

/** The segments of the log. It decides which of them a compaction may remove. */
export class SegmentTable {
  private rows: SegmentRow[] = [];

  /** Adds the next segment. `base` is the last entry before it. */
  enter(segmentId: number, base: LogPoint, fileBytes: number): void {
    this.rows.push({ segmentId, base, fileBytes, lowestRemoved: Number.POSITIVE_INFINITY });
  }

  /** The current segment gets a truncation record that removes the entries from `from` on. */
  truncate(from: Index): void {
    const row = this.rows.at(-1)!;
    row.lowestRemoved = Math.min(row.lowestRemoved, from);
  }

  /** The last entry before the current segment. */
  get lastBase(): Index {
    return this.rows.at(-1)!.base.index;
  }

  get count(): number {
    return this.rows.length;
  }

  /** The total length of all segment files. */
  get bytes(): number {
    return this.rows.reduce((sum, { fileBytes }) => sum + fileBytes, 0);
  }

  /**
   * The first segment that must stay if entries up to `upTo` aren't needed any more, and the last entry
   * before it; null if no segment can be removed. A truncation record may only remove entries that are
   * still in the log, so earlier segments may have to stay too.
   */
  firstAfterCompaction(
    upTo: Index,
  ): { readonly segmentId: number; readonly base: LogPoint } | null {
    let lowestRemoved = Number.POSITIVE_INFINITY;
    for (let at = this.rows.length - 1; at > 0; at--) {
      const row = this.rows[at]!;
      lowestRemoved = Math.min(lowestRemoved, row.lowestRemoved);
      if (row.base.index <= upTo && lowestRemoved > row.base.index) return row;
    }
    return null;
  }

  /** The length of the files that a compaction up to `upTo` would remove. */
  bytesBefore(upTo: Index): number {
    const first = this.firstAfterCompaction(upTo);
    if (first === null) return 0;
    const gone = this.rows.filter(({ segmentId }) => segmentId < first.segmentId);
    return gone.reduce((sum, { fileBytes }) => sum + fileBytes, 0);
  }

  /** Removes the segments before this one, and returns their ids. */
  dropBefore(segmentId: number): readonly number[] {
    const gone = this.rows.filter((row) => row.segmentId < segmentId);
    this.rows = this.rows.filter((row) => row.segmentId >= segmentId);
    return gone.map((row) => row.segmentId);
  }
}
