import { type Index, indexPlus } from '../../base/log/ids.ts';
import { comparePositions, type LogPosition, SEGMENT_HEADER_BYTES } from './segment.ts';

/** A row of the log's index: the position and the sequence of a batch. All entries from `firstIndex` on
 *  that weren't truncated are in that batch or a later one. */
export interface IndexRow extends LogPosition {
  readonly firstIndex: Index;
  readonly sequence: number;
}

/** The bytes of log between two rows of the index. A reader may have to skip this much to find an
 *  entry. */
export const ROW_EVERY_BYTES = 64 * 1024;

/**
 * Finds the position of an entry in the log. It is sparse, is kept in memory, and is built at each
 * start. Its rows ascend by index and by position.
 */
export class LogIndex {
  private rows: IndexRow[] = [];
  /** The row that `find` tries first, because every turn asks for the entry after the snapshot. */
  private foundAt = 0;
  private readonly rowEveryBytes: number;
  private bytesSinceRow = Number.POSITIVE_INFINITY;
  /** For each completed segment, the offset at which its last batch ends. */
  private readonly segmentEnds = new Map<number, number>();
  /** The first segment of the log. Earlier ones have been removed. */
  private firstSegment = 0;

  constructor(rowEveryBytes = ROW_EVERY_BYTES) {
    this.rowEveryBytes = rowEveryBytes;
  }

  /** Notes where a batch begins and the index of its first new entry. Adds a row if the last one is far
   *  enough behind. */
  batch(position: LogPosition, sequence: number, nextIndex: Index): void {
    if (this.bytesSinceRow >= this.rowEveryBytes) this.addRow(position, sequence, nextIndex);
  }

  /** Notes that the log has grown by a batch of this length. */
  grew(extent: number): void {
    this.bytesSinceRow += extent;
  }

  /** Notes that the batch at this position truncates the log, so entries from `from` on must be looked
   *  for from there. */
  truncate(position: LogPosition, sequence: number, from: Index): void {
    this.addRow(position, sequence, from);
  }

  endSegment(segmentId: number, endOffset: number): void {
    this.segmentEnds.set(segmentId, endOffset);
    this.bytesSinceRow = Number.POSITIVE_INFINITY;
  }

  /** Where to start looking for `wanted`: the last row at or before it. */
  find(wanted: Index): IndexRow | null {
    const { rows, foundAt } = this;
    const isSame =
      foundAt + 1 < rows.length &&
      rows[foundAt]!.firstIndex <= wanted &&
      wanted < rows[foundAt + 1]!.firstIndex;
    if (isSame) return rows[foundAt]!;
    let low = 0;
    let high = rows.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (rows[middle]!.firstIndex <= wanted) low = middle + 1;
      else high = middle;
    }
    if (low === 0) return null;
    this.foundAt = low - 1;
    return rows[low - 1]!;
  }

  /** The offset at which a segment's last batch ends; undefined for the segment that is still being
   *  written. */
  segmentEnd(segmentId: number): number | undefined {
    return this.segmentEnds.get(segmentId);
  }

  /** Whether this segment has been removed from the log. */
  isGone(segmentId: number): boolean {
    return segmentId < this.firstSegment;
  }

  /** The length of the log from this entry to `end`, in bytes. It may be too high by the distance between
   *  two rows of the index. */
  bytesBehind(at: Index, end: LogPosition): number {
    const row = this.find(indexPlus(at, 1)) ?? this.rows[0];
    if (row === undefined || comparePositions(row, end) >= 0) return 0;
    let bytes = end.offset - row.offset;
    for (let id = row.segmentId; id < end.segmentId; id++) {
      bytes += (this.segmentEnds.get(id) ?? 0) - SEGMENT_HEADER_BYTES;
    }
    return bytes;
  }

  /** Removes the rows that point into segments before this one. */
  dropBefore(segmentId: number): void {
    this.firstSegment = segmentId;
    this.rows = this.rows.filter((row) => row.segmentId >= segmentId);
    for (const id of this.segmentEnds.keys()) if (id < segmentId) this.segmentEnds.delete(id);
    // The next batch always gets a row, because all rows may have been removed.
    this.bytesSinceRow = Number.POSITIVE_INFINITY;
  }

  private addRow(position: LogPosition, sequence: number, firstIndex: Index): void {
    const { rows } = this;
    while (rows.length > 0 && rows[rows.length - 1]!.firstIndex >= firstIndex) rows.pop();
    const { segmentId, offset } = position;
    rows.push({ segmentId, offset, firstIndex, sequence });
    this.bytesSinceRow = 0;
  }
}
