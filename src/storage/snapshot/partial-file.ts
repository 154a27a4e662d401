import type { Disk, DiskDone, DiskError, DiskFile } from '../../platform/disk.ts';
import { step } from '../disk-steps.ts';

/** The file is synced each time after this many bytes, so that a sync of the log never waits for
 *  much data. */
const SYNC_EVERY_BYTES = 1024 * 1024;

/** Reports the failure of a growing file. No other callback follows. */
export interface PartialFileEvents {
  /**
   * The disk is full. The file has been removed.
   * @param spaceBytes the most space that the disk can have shown as free without the file
   */
  noSpace(error: DiskError, spaceBytes: number): void;
  /** Any other error, which is final. */
  failed(error: DiskError): void;
}

interface Task {
  readonly run: (done: DiskDone) => void;
  readonly done: () => void;
}

/** An unfinished file. It is written from start to end, synced repeatedly, and renamed once it is
 *  complete and durable. Calls are queued and carried out one after another. */
export class PartialFile {
  /** How many bytes have been written to the file. Queued bytes don't count, and still need disk
   *  space. */
  writtenBytes = 0;
  private readonly disk: Disk;
  private readonly name: string;
  private readonly events: PartialFileEvents;
  private file: DiskFile | null = null;
  private tasks: Task[] = [];
  private busy = false;
  private over = false;
  private offset = 0;
  private unsyncedBytes = 0;
  private onIdle: () => void = () => {};

  /** Creates the file only at the first `append`. */
  constructor(disk: Disk, name: string, events: PartialFileEvents) {
    this.disk = disk;
    this.name = name;
    this.events = events;
  }

  /** Appends chunks to the file. The caller must not change them before `done` is called. */
  append(chunks: readonly Uint8Array[], done: () => void): void {
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0);
    const run = (ended: DiskDone) => {
      const file = this.openFile();
      const { offset } = this;
      this.offset += bytes;
      this.unsyncedBytes += bytes;
      file.write(offset, chunks, (error) => {
        if (error === null) this.writtenBytes += bytes;
        if (error !== null || this.over || this.unsyncedBytes < SYNC_EVERY_BYTES) ended(error);
        else step(ended, () => this.syncNow(ended));
      });
    };
    this.enqueue({ run, done });
  }

  /** Calls back when all appended bytes are durable. */
  sync(done: () => void): void {
    this.enqueue({ run: (ended) => this.syncNow(ended), done });
  }

  /** Renames the synced file durably. It must be the last call. */
  rename(to: string, done: () => void): void {
    const run = (ended: DiskDone) => {
      this.disk.rename(this.name, to);
      this.disk.syncDirectory(ended);
    };
    const renamed = () => {
      this.stop(() => {});
      done();
    };
    this.enqueue({ run, done: renamed });
  }

  /** Removes the file, even after `stop`. No callback follows. */
  abandon(): void {
    if (!this.over) this.stop(() => {});
    step(
      (error) => this.events.failed(error),
      () => this.disk.removeIfThere(this.name),
    );
  }

  /** Stops writing and leaves the file as it is. Only `idle` is still called, perhaps at once, when
   *  the file is closed. */
  stop(idle: () => void): void {
    this.over = true;
    this.tasks = [];
    this.onIdle = idle;
    if (!this.busy) this.letGo();
  }

  private openFile(): DiskFile {
    if (this.file !== null) return this.file;
    // An earlier, aborted attempt may still be writing to a file of this name.
    this.disk.removeIfThere(this.name);
    this.file = this.disk.create(this.name);
    return this.file;
  }

  private syncNow(done: DiskDone): void {
    this.unsyncedBytes = 0;
    this.file!.sync(done);
  }

  private enqueue(task: Task): void {
    if (this.over) return;
    this.tasks.push(task);
    this.next();
  }

  private next(): void {
    if (this.busy || this.over) return;
    const task = this.tasks.shift();
    if (task === undefined) return;
    this.busy = true;
    const ended: DiskDone = (error) => {
      this.busy = false;
      if (this.over) {
        this.letGo();
      } else if (error !== null) {
        this.fail(error);
      } else {
        task.done();
        this.next();
      }
    };
    step(ended, () => task.run(ended));
  }

  private fail(error: DiskError): void {
    if (error.isFull) {
      // Measured first, because a removed file frees its space at an unknown time.
      const spaceBytes = this.disk.freeBytes() + this.offset;
      this.abandon();
      this.events.noSpace(error, spaceBytes);
    } else {
      this.stop(() => {});
      this.events.failed(error);
    }
  }

  private letGo(): void {
    this.file?.close();
    this.file = null;
    this.onIdle();
  }
}
