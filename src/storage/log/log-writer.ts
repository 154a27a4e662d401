import { assert } from '../../base/assert.ts';
import type { Entry } from '../../base/log/entry.ts';
import { type Index, indexPlus } from '../../base/log/ids.ts';
import type { LogPoint } from '../../base/log/snapshot.ts';
import type { DiskDone, DiskFile } from '../../platform/disk.ts';
import { step } from '../disk-steps.ts';
import { BATCH_HEADER_BYTES, BatchBuilder, type Chain } from './batch.ts';
import type { LogIndex } from './log-index.ts';
import type { LogOutline } from './log-outline.ts';
import { sectorsDown } from './sectors.ts';
import { type LogPosition, SEGMENT_HEADER_BYTES, type SegmentHeader } from './segment.ts';
import type { SegmentTable } from './segment-table.ts';

/**
 * Batches up to this length are written synchronously. That only copies them into the page cache, in
 * some 20 µs, which is faster than the two thread switches of an asynchronous write. Copying a longer
 * one would block the event loop for too long.
 */
const WRITE_SYNC_BYTES_MAX = 64 * 1024;

/** The end of a log, as recovery has found it. */
export interface LogTail {
  readonly segment: DiskFile;
  readonly segmentBytes: number;
  readonly end: LogPosition;
  readonly chain: Chain;
  readonly log: LogOutline;
  readonly index: LogIndex;
  readonly segments: SegmentTable;
}

/** Appends batches to the current segment, one at a time: write, sync, done. */
export class LogWriter {
  /** The batch being built. The caller calls `begin`, adds records to it, and calls `write`. */
  readonly batch = new BatchBuilder();
  /** The bounds and terms of the log, including the batch that is being built or written. */
  readonly log: LogOutline;
  /** The end of the durable log. */
  end: LogPosition;
  private readonly salt: number;
  private readonly index: LogIndex;
  private readonly segments: SegmentTable;
  private readonly chain: Chain;
  private segment: DiskFile;
  private segmentBytes: number;

  constructor(tail: LogTail, salt: number) {
    this.log = tail.log;
    this.end = tail.end;
    this.salt = salt;
    this.index = tail.index;
    this.segments = tail.segments;
    this.chain = tail.chain;
    this.segment = tail.segment;
    this.segmentBytes = tail.segmentBytes;
  }

  /** The longest body of a batch that fits into this segment; negative if no batch fits. */
  get freeBytes(): number {
    return sectorsDown(this.segmentBytes - this.end.offset) - BATCH_HEADER_BYTES;
  }

  /** Starts a batch of at most `batchBytesMax` bytes, including its header. */
  begin(batchBytesMax: number): void {
    this.batch.begin(Math.min(this.freeBytes, sectorsDown(batchBytesMax) - BATCH_HEADER_BYTES));
  }

  addEntry(entry: Entry): void {
    const { log } = this;
    assert(log.follows(entry.index, entry.term), () => log.gap(entry.index, entry.term));
    this.indexBatch();
    log.append(entry.term);
    this.batch.addEntry(entry.record);
  }

  addTruncation(from: Index): void {
    const { log } = this;
    const isThere = from > log.base.index && from <= log.lastIndex;
    assert(isThere, () => `a truncation at ${from} of ${log.base.index}..${log.lastIndex}`);
    this.indexBatch();
    log.truncate(from);
    this.segments.truncate(from);
    this.index.truncate(this.end, this.chain.sequence + 1, from);
    this.batch.addTruncation(from);
  }

  /** Writes and syncs the batch, then updates `end` and calls back. @returns the length of the batch */
  write(commitIndex: Index, done: DiskDone): number {
    const { segment, chain, end } = this;
    const { chunks, length, headerCrc } = this.batch.seal(end, chain, this.salt, commitIndex);
    const synced: DiskDone = (error) => {
      if (error !== null) return done(error);
      chain.sequence++;
      chain.headerCrc = headerCrc;
      this.index.grew(length);
      this.end = { segmentId: end.segmentId, offset: end.offset + length };
      done(null);
    };
    step(done, () => {
      if (length > WRITE_SYNC_BYTES_MAX || chunks.length > 1) {
        segment.write(end.offset, chunks, (error) => {
          if (error !== null) return done(error);
          step(done, () => segment.sync(synced));
        });
      } else {
        segment.writeSync(end.offset, chunks[0]!);
        segment.sync(synced);
      }
    });
    return length;
  }

  /** The header of the next segment. `from` is the last entry before it. */
  nextHeader(
    directoryId: Uint8Array,
    segmentBytes: number,
    from: LogPoint = { index: this.log.lastIndex, term: this.log.lastTerm },
  ): SegmentHeader {
    return {
      segmentId: this.end.segmentId + 1,
      directoryId,
      segmentBytes,
      firstSequence: this.chain.sequence + 1,
      previousCrc: this.chain.headerCrc,
      lastIndex: from.index,
      lastTerm: from.term,
    };
  }

  /** Continues in the next segment, which the hard state must list already. */
  enter(segment: DiskFile, segmentBytes: number): void {
    const { segmentId, offset } = this.end;
    this.index.endSegment(segmentId, offset);
    this.segment.close();
    this.segment = segment;
    this.segmentBytes = segmentBytes;
    this.end = { segmentId: segmentId + 1, offset: SEGMENT_HEADER_BYTES };
    const base = { index: this.log.lastIndex, term: this.log.lastTerm };
    this.segments.enter(segmentId + 1, base, segmentBytes);
  }

  /**
   * Removes the entries up to `base` and the segments before this one, which the hard state no longer
   * lists.
   * @returns the removed segments
   */
  compact(segmentId: number, base: LogPoint): readonly number[] {
    this.log.compact(base.index);
    this.index.dropBefore(segmentId);
    return this.segments.dropBefore(segmentId);
  }

  /**
   * Removes all entries, and continues the log after the entry `base` in a new segment. The caller must
   * already have saved a list of segments that contains only the new one.
   * @returns the removed segments
   */
  restart(segment: DiskFile, segmentBytes: number, base: LogPoint): readonly number[] {
    this.log.reset(base);
    this.enter(segment, segmentBytes);
    this.index.dropBefore(this.end.segmentId);
    return this.segments.dropBefore(this.end.segmentId);
  }

  close(): void {
    this.segment.close();
  }

  private indexBatch(): void {
    if (this.batch.records > 0) return;
    this.index.batch(this.end, this.chain.sequence + 1, indexPlus(this.log.lastIndex, 1));
  }
}
