import type { Clock } from '../../platform/clock.ts';
import type { Disk, DiskDone, DiskFile } from '../../platform/disk.ts';

/** The disk counts as slow only if this many syncs in a row are slow, because a single slow sync says
 *  nothing about it. */
const SYNCS_COMPARED = 3;

/**
 * A disk that times its syncs, to tell a slow disk from one that hangs. Timing a whole write of the log
 * wouldn't show that, because one write can take many syncs: two for a vote, one for the entries, four
 * for a new segment.
 */
export class SyncWatch implements Disk {
  /** Called after each sync, before its own callback.
   *  @param isInOrder no sync that began earlier is still running */
  onSynced: (isInOrder: boolean) => void = () => {};
  private readonly disk: Disk;
  private readonly clock: Clock;
  /** When the running syncs began, oldest first. */
  private readonly running: number[] = [];
  private readonly durations = new Float64Array(SYNCS_COMPARED);
  private count = 0;

  constructor(disk: Disk, clock: Clock) {
    this.disk = disk;
    this.clock = clock;
  }

  /** The duration of the fastest of the latest syncs, in ms. */
  get usualMs(): number {
    let shortest = Number.POSITIVE_INFINITY;
    for (const tookMs of this.durations) shortest = Math.min(shortest, tookMs);
    return shortest;
  }

  /** How long the oldest running sync has taken so far; 0 if none is running. */
  runningMs(nowMs: number): number {
    return nowMs - (this.running[0] ?? nowMs);
  }

  /** Starts a sync, and times it. */
  timed(sync: (done: DiskDone) => void, done: DiskDone): void {
    const { running } = this;
    const sinceMs = this.clock.now();
    sync((error) => {
      const place = running.indexOf(sinceMs);
      // Usually one sync runs at a time, and `splice` would drop the array's memory after each.
      if (place === running.length - 1) running.pop();
      else running.splice(place, 1);
      this.durations[this.count++ % SYNCS_COMPARED] = this.clock.now() - sinceMs;
      if (error === null) this.onSynced(place === 0);
      done(error);
    });
    running.push(sinceMs);
  }

  syncDirectory(done: DiskDone): void {
    this.timed((synced) => this.disk.syncDirectory(synced), done);
  }

  open(name: string): DiskFile {
    return new WatchedFile(this.disk.open(name), this);
  }

  create(name: string): DiskFile {
    return new WatchedFile(this.disk.create(name), this);
  }

  list(): readonly string[] {
    return this.disk.list();
  }

  rename(from: string, to: string): void {
    this.disk.rename(from, to);
  }

  remove(name: string): void {
    this.disk.remove(name);
  }

  removeIfThere(name: string): void {
    this.disk.removeIfThere(name);
  }

  freeBytes(): number {
    return this.disk.freeBytes();
  }

  syncDirectorySync(): void {
    this.disk.syncDirectorySync();
  }
}

class WatchedFile implements DiskFile {
  private readonly file: DiskFile;
  private readonly watch: SyncWatch;

  constructor(file: DiskFile, watch: SyncWatch) {
    this.file = file;
    this.watch = watch;
  }

  sync(done: DiskDone): void {
    this.watch.timed((synced) => this.file.sync(synced), done);
  }

  get name(): string {
    return this.file.name;
  }

  size(): number {
    return this.file.size();
  }

  readSync(offset: number, length: number, into?: Uint8Array): Uint8Array {
    return this.file.readSync(offset, length, into);
  }

  writeSync(offset: number, bytes: Uint8Array): void {
    this.file.writeSync(offset, bytes);
  }

  syncSync(): void {
    this.file.syncSync();
  }

  read(offset: number, length: number, done: Parameters<DiskFile['read']>[2]): void {
    this.file.read(offset, length, done);
  }

  write(offset: number, chunks: readonly Uint8Array[], done: DiskDone): void {
    this.file.write(offset, chunks, done);
  }

  close(): void {
    this.file.close();
  }
}
