import type { Disk, DiskDone, DiskError } from '../platform/disk.ts';
import { step } from './disk-steps.ts';

interface Batch {
  readonly names: string[];
  readonly done: () => void;
}

/** Removes files durably in the background. It removes one at a time, because freeing a large file may
 *  block for a millisecond. */
export class FileRemover {
  private readonly disk: Disk;
  private readonly failed: (error: DiskError) => void;
  private batches: Batch[] = [];
  private busy = false;
  private ended = false;
  private onIdle: () => void = () => {};

  constructor(disk: Disk, failed: (error: DiskError) => void) {
    this.disk = disk;
    this.failed = failed;
  }

  /** Queues files for removal. Calls back, perhaps at once, when all of them have been removed. */
  add(names: readonly string[], done: () => void = () => {}): void {
    this.batches.push({ names: [...names], done });
    this.next();
  }

  /** Stops. Calls back, perhaps at once, when no removal is in progress. */
  stop(idle: () => void): void {
    this.ended = true;
    this.onIdle = idle;
    if (!this.busy) idle();
  }

  private next(): void {
    while (!this.busy && !this.ended) {
      const batch = this.batches[0];
      if (batch === undefined) return;
      const name = batch.names.shift();
      if (name === undefined) {
        this.batches.shift();
        batch.done();
      } else {
        this.remove(name);
      }
    }
  }

  private remove(name: string): void {
    this.busy = true;
    const removed: DiskDone = (error) => {
      this.busy = false;
      if (this.ended) this.onIdle();
      else if (error !== null) this.failed(error);
      else this.next();
    };
    step(removed, () => {
      this.disk.removeIfThere(name);
      this.disk.syncDirectory(removed);
    });
  }
}
