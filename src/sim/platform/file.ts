import { assert } from '../../base/assert.ts';
import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { type DiskDone, DiskError, type DiskFile } from '../../platform/disk.ts';
import type { SimDisk } from './disk.ts';
import { type Inode, overwritten, type PendingWrite } from './inode.ts';
import { LentBytes } from './lent-bytes.ts';

/** An open file of a simulated disk. */
export class SimFile implements DiskFile {
  readonly name: string;
  private readonly disk: SimDisk;
  private readonly inode: Inode;
  private closed = false;

  constructor(disk: SimDisk, name: string, inode: Inode) {
    this.disk = disk;
    this.name = name;
    this.inode = inode;
  }

  size(): number {
    this.disk.throwIfCut();
    return this.inode.cached.length;
  }

  readSync(offset: number, length: number, into?: Uint8Array): Uint8Array {
    this.checkOpen();
    this.disk.throwIfCut();
    const error = this.disk.failRead(this.name);
    if (error !== null) throw error;
    const bytes = this.inode.cached.subarray(offset, offset + length);
    if (into === undefined || into.length < length) return bytes.slice();
    into.set(bytes);
    return into.subarray(0, bytes.length);
  }

  writeSync(offset: number, bytes: Uint8Array): void {
    this.checkOpen();
    try {
      this.disk.change('write', this.name);
    } catch (error) {
      if (error instanceof DiskError) this.putPart(offset, bytes);
      throw error;
    }
    const full = this.tryPut(offset, bytes);
    if (full !== null) throw full;
  }

  syncSync(): void {
    this.checkOpen();
    try {
      this.disk.change('sync', this.name);
    } catch (error) {
      if (error instanceof DiskError) this.inode.failSync(this.inode.pending.splice(0));
      throw error;
    }
    this.settle(this.inode.pending.splice(0));
  }

  read(
    offset: number,
    length: number,
    done: (error: DiskError | null, bytes: Uint8Array) => void,
  ): void {
    this.checkOpen();
    const error = this.disk.failRead(this.name);
    this.disk.soon(() => {
      if (error !== null) done(error, EMPTY_BYTES);
      else done(null, this.inode.cached.slice(offset, offset + length));
    });
  }

  write(offset: number, chunks: readonly Uint8Array[], done: DiskDone): void {
    const lent = new LentBytes(chunks);
    const bytes = lent.copy;
    this.checkOpen();
    const fault = this.disk.begin('write', this.name);
    if (fault === 'cut') return;
    // The write takes effect at once, because it may reach the disk before the call ends.
    const full = fault === null ? this.tryPut(offset, bytes) : null;
    this.disk.soon(() => {
      lent.assertUnchanged(this.name);
      if (fault !== null) this.putPart(offset, bytes);
      done(fault ?? full);
    });
  }

  sync(done: DiskDone): void {
    this.checkOpen();
    const covered = this.inode.pending.slice();
    const fault = this.disk.begin('sync', this.name);
    if (fault === 'cut') return;
    this.disk.soon(() => {
      if (fault === null) this.settle(covered);
      this.forget(covered);
      if (fault !== null) this.inode.failSync(covered);
      done(fault);
    });
  }

  close(): void {
    this.closed = true;
  }

  /** Writes as much as fits. @returns an error if that isn't all. */
  private tryPut(offset: number, bytes: Uint8Array): DiskError | null {
    const grows = offset + bytes.length - this.inode.cached.length;
    const room = this.disk.roomFor(grows);
    if (room >= grows) {
      this.overwrite(offset, bytes);
      return null;
    }
    const fits = bytes.length - (grows - room);
    if (fits > 0) this.overwrite(offset, bytes.subarray(0, fits));
    return new DiskError('ENOSPC', 'write', this.name);
  }

  /** Writes the first part of a failed write. */
  private putPart(offset: number, bytes: Uint8Array): void {
    const length = this.disk.faults?.partOf(bytes.length) ?? 0;
    if (length > 0) this.overwrite(offset, bytes.subarray(0, length));
  }

  private overwrite(offset: number, bytes: Uint8Array): void {
    const { inode } = this;
    inode.cached = overwritten(inode.cached, offset, bytes);
    inode.addPending({ offset, bytes: this.disk.copyOf(bytes) });
  }

  private settle(writes: readonly PendingWrite[]): void {
    const { inode } = this;
    for (const { offset, bytes } of writes) {
      // A write of the whole file, such as a new segment of zeros, is kept without copying it.
      const isWhole = offset === 0 && bytes.length >= inode.durable.length;
      inode.durable = isWhole ? bytes : overwritten(inode.durable, offset, bytes);
      this.disk.tell(inode, offset, bytes, 'sync');
    }
  }

  private forget(writes: readonly PendingWrite[]): void {
    if (writes.length === this.inode.pending.length) {
      this.inode.pending = [];
      return;
    }
    this.inode.pending = this.inode.pending.filter((write) => !writes.includes(write));
  }

  private checkOpen(): void {
    assert(!this.closed, () => `${this.name} is closed`);
  }
}
