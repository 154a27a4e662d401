import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { type Entry, entryOfVerified } from '../../base/log/entry.ts';
import { type Index, indexPlus, type Term } from '../../base/log/ids.ts';
import { type Disk, DiskError, type DiskFile } from '../../platform/disk.ts';
import { step } from '../disk-steps.ts';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  batchExtent,
  bodyIsWhole,
  decodeBatchHeader,
  type RecordVisitor,
  walkRecords,
} from './batch.ts';
import type { IndexRow, LogIndex } from './log-index.ts';
import {
  comparePositions,
  type LogPosition,
  SEGMENT_HEADER_BYTES,
  segmentName,
} from './segment.ts';

export interface ReadRequest {
  readonly from: Index;
  readonly to: Index;
  readonly bytesMax: number;
  readonly termAt: (at: Index) => Term;
  readonly done: ReadDone;
}

/** Gets the entries, or an error: of the disk, or with the code `ROT` if the log is corrupt. It may
 *  be called at once for an error or an empty result. */
export type ReadDone = (result: readonly Entry[] | DiskError) => void;

/** The most bytes that one read asks the disk for. A batch that is longer than this is still read as a
 *  whole. */
const CHUNK_BYTES_MAX = 4 * 1024 * 1024;

/** Reads durable entries from the log and verifies them, for followers that need entries which the
 *  leader no longer has in memory. */
export class LogReader {
  readonly disk: Disk;
  readonly index: LogIndex;
  readonly salt: number;
  readonly readAheadBytes: number;
  /** The current end of the durable log. */
  readonly end: () => LogPosition;
  closed = false;
  /** Where the last request ended: a follower that is catching up continues there. */
  private ended: IndexRow | null = null;

  constructor(
    disk: Disk,
    index: LogIndex,
    salt: number,
    readAheadBytes: number,
    end: () => LogPosition,
  ) {
    this.disk = disk;
    this.index = index;
    this.salt = salt;
    this.readAheadBytes = readAheadBytes;
    this.end = end;
  }

  read(request: ReadRequest): void {
    const row = this.index.find(request.from);
    // The entry is gone if it was compacted. That is not an error: the caller learns of a compaction only
    // after the files are removed.
    if (row === null) request.done([]);
    else new Reading(this, request, this.nearest(row, request.from)).readChunk(0);
  }

  /** Chooses where to start reading: where the last request ended, if that is nearer to the wanted entry
   *  than the row of the index. */
  private nearest(row: IndexRow, from: Index): IndexRow {
    const { ended, index } = this;
    if (ended === null || ended.firstIndex > from || index.isGone(ended.segmentId)) return row;
    // After a truncation, the index's row lies later in the log than the end of the last request, and
    // must be used.
    return comparePositions(ended, row) > 0 ? ended : row;
  }

  /** Remembers where a request has ended, so that the next one can continue there. */
  endedAt(row: IndexRow): void {
    this.ended = row;
  }

  /** Reads in progress end without calling back. */
  close(): void {
    this.closed = true;
  }
}

/** One request to read entries from disk. It reads the log forward, batch by batch. */
class Reading implements RecordVisitor {
  private readonly reader: LogReader;
  private readonly request: ReadRequest;
  private readonly entries: Entry[] = [];
  private entriesBytes = 0;
  private wanted: Index;
  /** Where the next batch begins, and its sequence. */
  private position: LogPosition;
  private sequence: number;
  private file: DiskFile | null = null;
  private fileSegment = 0;
  /** The bytes that were read last. */
  private chunk: Uint8Array = EMPTY_BYTES;

  constructor(reader: LogReader, request: ReadRequest, row: IndexRow) {
    this.reader = reader;
    this.request = request;
    this.wanted = request.from;
    this.position = row;
    this.sequence = row.sequence;
  }

  /** Reads the next bytes from `position` on, at least `bytesMin` if the log has them. */
  readChunk(bytesMin: number): void {
    if (this.reader.index.isGone(this.position.segmentId)) {
      // The segment was removed during this request, because a snapshot covers it.
      this.finish(null);
      return;
    }
    let segmentEnd = this.reader.index.segmentEnd(this.position.segmentId);
    while (segmentEnd === this.position.offset) {
      const segmentId = this.position.segmentId + 1;
      this.position = { segmentId, offset: SEGMENT_HEADER_BYTES };
      segmentEnd = this.reader.index.segmentEnd(segmentId);
    }
    const { segmentId, offset } = this.position;
    const available = (segmentEnd ?? this.reader.end().offset) - offset;
    const wantedBytes = Math.min(this.request.bytesMax - this.entriesBytes, CHUNK_BYTES_MAX);
    const chunk = wantedBytes + this.reader.readAheadBytes;
    const length = Math.min(Math.max(chunk, bytesMin), available);
    step(
      (error) => this.finish(error),
      () =>
        this.openSegment(segmentId).read(offset, length, (error, bytes) => {
          if (this.reader.closed) this.closeFile();
          else if (error !== null) this.finish(error);
          else if (bytes.length < length || length < bytesMin) this.corrupt('the log is truncated');
          else this.takeBatches(bytes);
        }),
    );
  }

  entry(at: number, length: number, entryIndex: Index, entryTerm: Term): string | null {
    const { wanted, request } = this;
    if (entryIndex !== wanted || this.isDone || entryTerm !== request.termAt(wanted)) return null;
    this.entries.push(entryOfVerified(this.chunk, at, length, entryIndex, entryTerm));
    this.entriesBytes += length;
    this.wanted = indexPlus(wanted, 1);
    return null;
  }

  truncation(): null {
    return null;
  }

  private get isDone(): boolean {
    return this.wanted > this.request.to || this.entriesBytes >= this.request.bytesMax;
  }

  /** Whether the entries read so far fill half of the requested size. Then they are returned without
   *  another read. */
  private get isMuch(): boolean {
    return this.entriesBytes >= this.request.bytesMax / 2;
  }

  private takeBatches(bytes: Uint8Array): void {
    this.chunk = bytes;
    for (let at = 0; at < bytes.length;) {
      const taken = this.takeBatch(at);
      if (typeof taken === 'string') {
        this.corrupt(taken);
        return;
      }
      if (taken < 0) {
        if (this.isMuch) this.finish(null);
        else this.readChunk(-taken);
        return;
      }
      if (this.isDone) break;
      at += taken;
      const { segmentId, offset } = this.position;
      this.position = { segmentId, offset: offset + taken };
      this.sequence++;
      if (this.skipRemoved()) break;
    }
    // Stop at the end of the log. Any entries that are still missing were truncated after they had been
    // requested.
    const atEnd = comparePositions(this.position, this.reader.end()) >= 0;
    if (this.isDone || this.isMuch || atEnd) this.finish(null);
    else this.readChunk(0);
  }

  /**
   * Takes the wanted entries of the batch at `at`.
   * @returns the length of the batch; or, negative, how many bytes must be read to have all of it; or
   *   what is wrong with it
   */
  private takeBatch(at: number): number | string {
    if (at + BATCH_HEADER_BYTES > this.chunk.length) return -BATCH_HEADER_BYTES;
    const header = this.decodeHeader(at);
    if (typeof header === 'string') return `bad batch (${header})`;
    const extent = batchExtent(header.bodyBytes);
    if (at + extent > this.chunk.length) return -extent;
    if (!bodyIsWhole(this.chunk, at, header)) return 'bad batch (body)';
    return walkRecords(this.chunk, at + BATCH_HEADER_BYTES, header, this) ?? extent;
  }

  private decodeHeader(at: number): BatchHeader | string {
    const { segmentId, offset } = this.position;
    const header = decodeBatchHeader(this.chunk, at, this.reader.salt);
    if (typeof header === 'string') return header;
    const isAsked = header.segmentId === segmentId && header.offset === offset;
    return isAsked && header.sequence === this.sequence ? header : 'another batch';
  }

  /** Jumps ahead if the index shows that the wanted entry was truncated and written again later in the
   *  log. */
  private skipRemoved(): boolean {
    const row = this.reader.index.find(this.wanted);
    if (row === null || comparePositions(row, this.position) <= 0) return false;
    this.position = row;
    this.sequence = row.sequence;
    return true;
  }

  private openSegment(segmentId: number): DiskFile {
    if (this.file !== null && this.fileSegment === segmentId) return this.file;
    this.closeFile();
    this.file = this.reader.disk.open(segmentName(segmentId));
    this.fileSegment = segmentId;
    return this.file;
  }

  private corrupt(what: string): void {
    const { segmentId, offset } = this.position;
    this.finish(new DiskError('ROT', 'read', segmentName(segmentId), `byte ${offset}: ${what}`));
  }

  private finish(error: DiskError | null): void {
    this.closeFile();
    const { position, sequence, wanted } = this;
    if (error === null) this.reader.endedAt({ ...position, sequence, firstIndex: wanted });
    this.request.done(error ?? this.entries);
  }

  private closeFile(): void {
    this.file?.close();
    this.file = null;
  }
}
