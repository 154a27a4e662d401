import { bytesEqual, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { INDEX_ZERO, type Index, type Term } from '../../base/log/ids.ts';
import { LOG_START } from '../../base/log/snapshot.ts';
import { type Disk, openIfThere } from '../../platform/disk.ts';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  type Chain,
  directorySalt,
  type RecordVisitor,
  walkRecords,
} from '../log/batch.ts';
import type { LogOutline } from '../log/log-outline.ts';
import {
  decodeSegmentHeader,
  type LogPosition,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  segmentName,
} from '../log/segment.ts';
import type { StateImage } from '../state/hard-state.ts';
import { type SegmentEnd, scanBatches } from './batch-scanner.ts';
import { type Corruption, isCorruption } from './corruption.ts';
import { readSegment } from './read-segment.ts';
import { isRefusal, type Refusal, refusal } from './refusal.ts';

/** Gets the intact contents of a log, in the order in which they were written. */
export interface LogVisitor {
  segment(file: string, header: SegmentHeader): void;
  batch(file: string, header: BatchHeader): void;
  /** Gets a log entry, whose record is bytes[at, at + length). `bytes` holds the whole file. */
  entry(bytes: Uint8Array, at: number, length: number, entryIndex: Index, entryTerm: Term): void;
  truncation(at: number, from: Index): void;
}

/** The segments of the log, as the hard state lists them. */
export interface Manifest {
  readonly directoryId: Uint8Array;
  readonly firstSegment: number;
  readonly lastSegment: number;
  /** The log before this position had been synced when the hard state was written. */
  readonly mark: LogPosition;
  /** Whether the node is a suspect. Then segments may be missing, because an earlier start may have been
   *  interrupted while it removed corrupt ones (suspect-mode.ts). */
  readonly suspect: boolean;
}

export function manifestOf(image: StateImage): Manifest {
  const { directoryId, suspect } = image.state;
  return { ...image, directoryId, suspect };
}

export interface ScannedSegment {
  readonly header: SegmentHeader;
  readonly bytes: Uint8Array;
  readonly end: SegmentEnd & { kind: 'end' | 'torn' };
}

/**
 * Reads the segments of a log in order, and verifies that each continues the previous one. Recovery and
 * `dkvs wal` use it. It changes nothing.
 */
export class LogScanner {
  /** The part of the log that has been scanned. */
  readonly log: LogOutline;
  readonly chain: Chain = { sequence: 0, headerCrc: 0 };
  /** The last entry of the last intact batch, and where that batch ends. */
  private goodIndex: Index = INDEX_ZERO;
  private goodEnd: LogPosition | null = null;
  private readonly disk: Disk;
  private readonly manifest: Manifest;
  private readonly visitor: LogVisitor;
  private readonly salt: number;
  /** Holds the bytes of the segment being scanned, and is reused for the next segment. */
  private buffer: Uint8Array = EMPTY_BYTES;

  /** @param log an empty outline, which `scan` fills. */
  constructor(disk: Disk, manifest: Manifest, log: LogOutline, visitor: LogVisitor) {
    this.disk = disk;
    this.log = log;
    this.manifest = manifest;
    this.visitor = visitor;
    this.salt = directorySalt(manifest.directoryId);
  }

  /**
   * Reads and verifies one segment. The result is valid until the next call.
   * @throws DiskError
   */
  scan(segmentId: number): ScannedSegment | Corruption | Refusal {
    const steps = this.scanSteps(segmentId);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    return step.value;
  }

  /**
   * Like `scan`, but in steps. Each step yields how many bytes it has verified.
   * @param loaded the file, if it was read already
   * @throws DiskError
   */
  *scanSteps(
    segmentId: number,
    loaded?: Uint8Array,
  ): Generator<number, ScannedSegment | Corruption | Refusal> {
    const name = segmentName(segmentId);
    const bytes = loaded ?? this.read(name);
    if (bytes === null) {
      const what = 'this segment of the log is missing';
      // A missing file is refused instead of repaired. Disks lose sectors, not files, so the operator has
      // probably moved the segment, and can put it back.
      return this.manifest.suspect
        ? this.corruption(name, 0, what)
        : refusal('missing', name, 0, what);
    }
    const header = this.readHeader(name, segmentId, bytes);
    if (isRefusal(header) || isCorruption(header)) return header;
    if (segmentId === this.manifest.firstSegment) this.beginWith(header);
    this.visitor.segment(name, header);
    const { mark } = this.manifest;
    const segment = {
      bytes,
      header,
      salt: this.salt,
      isLast: segmentId === this.manifest.lastSegment,
      markOffset: mark.segmentId === segmentId ? mark.offset : 0,
    };
    const records = this.recordVisitor(bytes);
    const end = yield* scanBatches(segment, this.chain, (batch) => {
      this.visitor.batch(name, batch);
      const defect = walkRecords(bytes, batch.offset + BATCH_HEADER_BYTES, batch, records);
      if (defect === null) this.goodIndex = this.log.lastIndex;
      return defect;
    });
    this.goodEnd = { segmentId, offset: end.offset };
    if (end.kind === 'end' || end.kind === 'torn') return { header, bytes, end };
    if (end.kind === 'corrupt') return this.corruption(name, end.offset, end.what);
    return refusal('version', name, end.offset, end.what);
  }

  private read(name: string): Uint8Array | null {
    const file = openIfThere(this.disk, name);
    if (file === null) return null;
    const bytes = readSegment(file, this.buffer);
    if (bytes.length > this.buffer.length) this.buffer = bytes;
    file.close();
    return bytes;
  }

  private corruption(file: string, offset: number, what: string): Corruption {
    return { file, offset, what, goodIndex: this.goodIndex, cut: this.goodEnd };
  }

  private readHeader(
    name: string,
    segmentId: number,
    bytes: Uint8Array,
  ): SegmentHeader | Corruption | Refusal {
    const header = decodeSegmentHeader(bytes.subarray(0, SEGMENT_HEADER_BYTES));
    if (header === 'version') {
      return refusal('version', name, 0, 'the segment has an unknown format version');
    }
    if (typeof header === 'string') {
      return this.corruption(name, 0, `the segment has a bad header (${header})`);
    }
    const isIt =
      header.segmentId === segmentId && bytesEqual(header.directoryId, this.manifest.directoryId);
    // Only the header of the first segment says where the log begins: earlier entries are in a
    // snapshot.
    if (isIt && segmentId === this.manifest.firstSegment && segmentId > 1) return header;
    const continues =
      isIt &&
      header.firstSequence === this.chain.sequence + 1 &&
      header.previousCrc === this.chain.headerCrc &&
      header.lastIndex === this.log.lastIndex &&
      header.lastTerm === this.log.lastTerm;
    if (continues) return header;
    return this.corruption(name, 0, "the segment doesn't continue the previous one");
  }

  /** Starts the scanned log after the entry that the first segment's header names. */
  private beginWith({ lastIndex, lastTerm, firstSequence, previousCrc }: SegmentHeader): void {
    this.log.reset(lastIndex === 0 ? LOG_START : { index: lastIndex, term: lastTerm });
    this.goodIndex = lastIndex;
    this.chain.sequence = firstSequence - 1;
    this.chain.headerCrc = previousCrc;
  }

  private recordVisitor(bytes: Uint8Array): RecordVisitor {
    const { log, visitor } = this;
    return {
      entry(at, length, entryIndex, entryTerm) {
        if (!log.follows(entryIndex, entryTerm)) return log.gap(entryIndex, entryTerm);
        log.append(entryTerm);
        visitor.entry(bytes, at, length, entryIndex, entryTerm);
        return null;
      },
      truncation(at, from) {
        if (from <= log.base.index || from > log.lastIndex)
          return `a truncation at entry ${from} of ${log.lastIndex}`;
        log.truncate(from);
        visitor.truncation(at, from);
        return null;
      },
    };
  }
}
