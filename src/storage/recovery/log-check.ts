import type { Index } from '../../base/log/ids.ts';
import { type Disk, type DiskError, type DiskFile, openIfThere } from '../../platform/disk.ts';
import { step } from '../disk-steps.ts';
import { LogOutline } from '../log/log-outline.ts';
import { segmentName } from '../log/segment.ts';
import type { SegmentTable } from '../log/segment-table.ts';
import type { StateFiles } from '../state/hard-state-files.ts';
import { type Corruption, isCorruption } from './corruption.ts';
import { LogScanner, type LogVisitor, manifestOf } from './log-scanner.ts';

const CHUNK_BYTES = 256 * 1024;

/** Paces a long read: calls the function when the next chunk may be read. */
export type Between = (readMore: () => void) => void;

/** Corrupt data that a running node has found in its log. */
export interface FoundCorruption {
  readonly corruption: Pick<Corruption, 'file' | 'offset' | 'what'>;
  /** Once a snapshot covers this entry, the corrupt part of the log is no longer needed. */
  readonly upTo: Index;
}

const noVisitor: LogVisitor = {
  segment: () => {},
  batch: () => {},
  entry: () => {},
  truncation: () => {},
};

/** Verifies the log segments of a running node with the same checks as at a start. It takes one segment
 *  after the other, except the one being written, and reads each in chunks. */
export class LogCheck {
  private readonly disk: Disk;
  private readonly files: StateFiles;
  private readonly segments: SegmentTable;
  private scanner: LogScanner | null = null;
  private first = 0;
  private next = 0;

  constructor(disk: Disk, files: StateFiles, segments: SegmentTable) {
    this.disk = disk;
    this.files = files;
    this.segments = segments;
  }

  /** Verifies the next segment, and calls back, perhaps at once. The result is `over` if no segment is
   *  left; the next call then starts again with the first. */
  verifyNext(between: Between, done: (result: 'intact' | 'over' | FoundCorruption) => void): void {
    const { image } = this.files;
    // Start over if a compaction has removed the first segments, or a snapshot has replaced the log.
    if (this.scanner === null || image.firstSegment !== this.first) this.begin();
    const segmentId = this.next;
    if (segmentId >= image.lastSegment) {
      this.scanner = null;
      done('over');
      return;
    }
    const name = segmentName(segmentId);
    const corrupt = (corruption: FoundCorruption['corruption']) => {
      this.scanner = null;
      done({ corruption, upTo: this.segments.lastBase });
    };
    this.read(name, between, (result) => {
      const { scanner } = this;
      const isGone = this.files.image.firstSegment !== this.first;
      if (isGone || scanner === null) return done('intact');
      if (!(result instanceof Uint8Array)) {
        return corrupt({ file: name, offset: 0, what: result.message });
      }
      this.verify(scanner.scanSteps(segmentId, result), between, (corruption) => {
        const isStill = this.files.image.firstSegment === this.first;
        if (corruption !== null && isStill) return corrupt(corruption);
        this.next++;
        done('intact');
      });
    });
  }

  /** Verifies a segment in chunks with pauses, because all of it at once would block the event loop for
   *  20 ms. */
  private verify(
    steps: ReturnType<LogScanner['scanSteps']>,
    between: Between,
    done: (corruption: Corruption | null) => void,
  ): void {
    for (let bytes = 0; bytes < CHUNK_BYTES;) {
      const step = steps.next();
      if (step.done === true) {
        done(isCorruption(step.value) ? step.value : null);
        return;
      }
      bytes += step.value;
    }
    between(() => this.verify(steps, between, done));
  }

  private begin(): void {
    const { image } = this.files;
    this.scanner = new LogScanner(this.disk, manifestOf(image), new LogOutline(), noVisitor);
    this.first = image.firstSegment;
    this.next = image.firstSegment;
  }

  private read(
    name: string,
    between: Between,
    done: (result: Uint8Array | DiskError) => void,
  ): void {
    let file: DiskFile | null = null;
    const finish = (result: Uint8Array | DiskError) => {
      file?.close();
      done(result);
    };
    step(finish, () => {
      const opened = openIfThere(this.disk, name);
      if (opened === null) return done(new Uint8Array(0));
      file = opened;
      const bytes = new Uint8Array(opened.size());
      const readFrom = (at: number) => {
        step(finish, () => {
          opened.read(at, CHUNK_BYTES, (error, chunk) => {
            if (error !== null) return finish(error);
            bytes.set(chunk.subarray(0, bytes.length - at), at);
            const next = at + chunk.length;
            if (chunk.length === 0 || next >= bytes.length) finish(bytes);
            else between(() => readFrom(next));
          });
        });
      };
      readFrom(0);
    });
  }
}
