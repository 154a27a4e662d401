import { bytesEqual, bytesOf } from '../../base/bytes/bytes.ts';
import {
  type Disk,
  type DiskDone,
  DiskError,
  type DiskFile,
  openIfThere,
} from '../../platform/disk.ts';
import { step } from '../disk-steps.ts';
import { SPARE_NAME } from './segment.ts';

/** The spare segment is written in chunks of this size. Each is synced on its own, so that a sync of the
 *  log never waits for much data. */
const CHUNK_BYTES = 1024 * 1024;
const ZEROS = new Uint8Array(CHUNK_BYTES);
/** Begins a spare segment once all its zeros are synced. The segment's header overwrites it. */
const SEAL = bytesOf('DKVSNEXT');

/**
 * Allocates the next segment in the background, by writing zeros. So the sync of a batch doesn't have
 * to update the size of the file, and a full disk is noticed while the current segment still has space.
 *
 * The file of an earlier run is reused only if it has the seal. Otherwise one of its first writes may
 * have failed, which writing again doesn't repair (../replace-file.ts). Creating the file anew at every
 * start would be safe too, but a full disk may not give the freed space back.
 */
export class SpareSegment {
  /**
   * The state of the spare segment. `full`: the disk had no space, and `allocate` may try again.
   * `leaving`: the file is being renamed, and the next one can be allocated when the new name is durable.
   */
  state: 'none' | 'allocating' | 'ready' | 'leaving' | 'full' = 'none';
  /** Whether the last completed allocation found the disk full. */
  lacksSpace = false;
  private readonly disk: Disk;
  private readonly segmentBytes: number;
  private readonly settled: (error: DiskError | null) => void;
  private file: DiskFile | null = null;
  private writtenBytes = 0;
  private isFirst = true;
  /** The length of the spare file that an earlier process has left behind. */
  private readonly leftBytes: number;
  private stopped: (() => void) | null = null;

  /** @param settled called after each `allocate`, perhaps at once: with null if `state` tells the
   *    result, or with a final error */
  constructor(disk: Disk, segmentBytes: number, settled: (error: DiskError | null) => void) {
    this.disk = disk;
    this.segmentBytes = segmentBytes;
    this.settled = settled;
    const left = openIfThere(disk, SPARE_NAME);
    this.leftBytes = left?.size() ?? 0;
    left?.close();
  }

  /** The length of the spare segment's file, which an earlier process may have left. */
  get bytes(): number {
    if (this.isFirst) return this.leftBytes;
    return this.state === 'none' || this.state === 'full' ? 0 : this.writtenBytes;
  }

  /** The disk space that the spare segment still needs. */
  get missingBytes(): number {
    return Math.max(0, this.segmentBytes - this.bytes);
  }

  /** Records that the disk has no space, without filling it up as `allocate` would. */
  postpone(): void {
    this.state = 'full';
    this.lacksSpace = true;
    if (!this.isFirst) return;
    this.isFirst = false;
    step(
      (error) => this.settled(error),
      () => this.disk.removeIfThere(SPARE_NAME),
    );
  }

  /** Begins to allocate, unless there is a spare segment or one is being allocated. */
  allocate(): void {
    if (this.state !== 'none' && this.state !== 'full') return;
    this.state = 'allocating';
    this.attempt(null, () => this.openFile());
  }

  /** Writes the header, and then renames the segment durably. */
  take(header: Uint8Array, name: string, done: DiskDone): void {
    const file = this.file!;
    this.file = null;
    this.state = 'leaving';
    step(done, () => {
      file.writeSync(0, header);
      file.sync((error) => {
        if (error !== null) return done(error);
        step(done, () => {
          file.close();
          this.disk.rename(SPARE_NAME, name);
          this.disk.syncDirectory((failed) => {
            this.state = 'none';
            done(failed);
          });
        });
      });
    });
  }

  /** Removes the spare segment to free its space. */
  giveUp(): void {
    if (this.state === 'ready') this.giveBack();
  }

  /** Stops. Calls back, perhaps at once, when the file is closed. */
  close(done: () => void): void {
    if (this.state === 'allocating') {
      this.stopped = done;
      return;
    }
    this.closeFile();
    done();
  }

  private closeFile(): void {
    this.file?.close();
    this.file = null;
  }

  private openFile(): void {
    // A spare file can already exist only if an earlier process has left it.
    let file = this.isFirst ? openIfThere(this.disk, SPARE_NAME) : null;
    this.isFirst = false;
    if (file !== null && (file.size() !== this.segmentBytes || !isSealed(file))) {
      file.close();
      file = null;
    }
    this.file = file ?? this.disk.create(SPARE_NAME);
    // A reused file keeps its seal, in case this process also ends before the zeros are written.
    this.chunk(file === null ? 0 : SEAL.length);
  }

  private chunk(offset: number): void {
    const file = this.file!;
    this.writtenBytes = offset;
    const length = Math.min(CHUNK_BYTES - (offset % CHUNK_BYTES), this.segmentBytes - offset);
    if (length === 0) {
      file.writeSync(0, SEAL);
      file.sync((error) => this.attempt(error, () => this.becomeReady()));
      return;
    }
    file.write(offset, [ZEROS.subarray(0, length)], (error) =>
      this.attempt(error, () => this.sync(offset + length)),
    );
  }

  /** The file's name needs no sync: the segment is renamed before it is used, and that name is synced. */
  private becomeReady(): void {
    this.state = 'ready';
    this.lacksSpace = false;
    this.settled(null);
  }

  private sync(offset: number): void {
    this.file!.sync((error) => this.attempt(error, () => this.chunk(offset)));
  }

  /** Continues with `next`, unless there is an error or `close` was called. */
  private attempt(error: DiskError | null, next: () => void): void {
    if (this.stopped !== null) {
      this.closeFile();
      this.stopped();
    } else if (error === null) {
      step((thrown) => this.attempt(thrown, next), next);
    } else if (error.isFull) {
      // A full disk isn't fatal here, because the spare segment holds no data yet.
      this.giveBack();
    } else {
      this.settled(error);
    }
  }

  /** Removes the spare segment's file, because on a full disk other files need the space more. */
  private giveBack(): void {
    this.closeFile();
    this.state = 'full';
    this.lacksSpace = true;
    try {
      this.disk.remove(SPARE_NAME);
      this.settled(null);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.settled(error.code === 'ENOENT' ? null : error);
    }
  }
}

/** An unreadable file counts as unsealed, because it holds no data. */
function isSealed(file: DiskFile): boolean {
  try {
    return bytesEqual(file.readSync(0, SEAL.length), SEAL);
  } catch (error) {
    if (error instanceof DiskError) return false;
    throw error;
  }
}
