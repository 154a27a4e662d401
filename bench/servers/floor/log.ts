import { fdatasync, fsyncSync, openSync, writeSync, writevSync } from 'node:fs';
import { numberOf } from './batches.ts';

/** The size of a segment of DKVS's log. */
const FILE_BYTES = 16 * 1024 * 1024;
/** After larger writes, Linux caches the file in large folios, which make a small sync costlier. */
const PAGE_BYTES = 4096;
/** Each write begins at a new sector, as in DKVS's log. A small one then dirties only one page. */
const SECTOR_BYTES = 512;

export interface LogFile {
  /** Writes the batches after the earlier ones, and calls `done` when they are on the disk. */
  writeAndSync(batches: readonly Buffer[], done: () => void): void;
}

/**
 * A file that is overwritten from the start when it is full. It is filled with zeros beforehand, so
 * that a sync needn't write the file's size.
 */
export class RingFile implements LogFile {
  private readonly descriptor: number;
  private offset = 0;

  constructor(path: string) {
    this.descriptor = openSync(path, 'w');
    const zeros = new Uint8Array(PAGE_BYTES);
    for (let at = 0; at < FILE_BYTES; at += PAGE_BYTES) writeSync(this.descriptor, zeros);
    fsyncSync(this.descriptor);
  }

  writeAndSync(batches: readonly Buffer[], done: () => void): void {
    const length = batches.reduce((sum, batch) => sum + batch.length, 0);
    if (this.offset + length > FILE_BYTES) this.offset = 0;
    const written =
      batches.length === 1
        ? writeSync(this.descriptor, batches[0]!, 0, length, this.offset)
        : writevSync(this.descriptor, batches, this.offset);
    if (written < length) throw new Error(`the floor wrote only ${written} of ${length} bytes`);
    this.offset += Math.ceil(length / SECTOR_BYTES) * SECTOR_BYTES;
    fdatasync(this.descriptor, (error) => {
      if (error !== null) throw error;
      done();
    });
  }
}

/** Group commit: one sync is in flight, and the batches that arrive meanwhile share the next. */
export class Log {
  /** The number of the newest batch that is on the disk. */
  synced = 0;
  private readonly file: LogFile;
  private readonly onSynced: () => void;
  private unwritten: Buffer[] = [];
  private isSyncing = false;

  constructor(file: LogFile, onSynced: () => void) {
    this.file = file;
    this.onSynced = onSynced;
  }

  append(batch: Buffer): void {
    this.unwritten.push(batch);
  }

  /** Writes the appended batches now, or after the sync in flight. */
  flush(): void {
    if (this.isSyncing || this.unwritten.length === 0) return;
    const batches = this.unwritten;
    this.unwritten = [];
    this.isSyncing = true;
    this.file.writeAndSync(batches, () => {
      this.isSyncing = false;
      this.synced = numberOf(batches.at(-1)!);
      this.onSynced();
      this.flush();
    });
  }
}
