import { assert } from '../../base/assert.ts';
import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { type Disk, type DiskDone, DiskError, type DiskFile } from '../../platform/disk.ts';
import { LentBytes } from './lent-bytes.ts';

const PAGE_BYTES = 16 * 1024;

/**
 * A data directory in memory that never loses power: what was written stays, even if the process is
 * killed. A log is allocated as zeros long before it is used, so zeros take no memory.
 */
export class MemoryDisk implements Disk {
  private readonly later: (callback: () => void) => void;
  private readonly files = new Map<string, Contents>();
  /** A counter that grows with each kill. Operations that began before one never call back. */
  private epoch = 0;

  /** @param later decides when an operation ends. */
  constructor(later: (callback: () => void) => void) {
    this.later = later;
  }

  list(): readonly string[] {
    return [...this.files.keys()].sort();
  }

  open(name: string): DiskFile {
    return new MemoryFile(this, name, this.existing('open', name));
  }

  create(name: string): DiskFile {
    const contents = this.files.get(name) ?? new Contents();
    contents.clear();
    this.files.set(name, contents);
    return new MemoryFile(this, name, contents);
  }

  rename(from: string, to: string): void {
    const contents = this.existing('rename', from);
    this.files.delete(from);
    this.files.set(to, contents);
  }

  remove(name: string): void {
    this.existing('remove', name);
    this.files.delete(name);
  }

  removeIfThere(name: string): void {
    this.files.delete(name);
  }

  freeBytes(): number {
    return Number.POSITIVE_INFINITY;
  }

  syncDirectorySync(): void {}

  syncDirectory(done: DiskDone): void {
    this.soon(() => done(null));
  }

  /** Simulates the death of the process that uses the disk: its pending operations never call back. */
  kill(): void {
    this.epoch++;
  }

  /** @internal */
  soon(callback: () => void): void {
    const { epoch } = this;
    this.later(() => {
      if (this.epoch === epoch) callback();
    });
  }

  private existing(operation: string, name: string): Contents {
    const contents = this.files.get(name);
    if (contents === undefined) throw new DiskError('ENOENT', operation, name);
    return contents;
  }
}

class MemoryFile implements DiskFile {
  readonly name: string;
  private readonly disk: MemoryDisk;
  private readonly contents: Contents;
  private isClosed = false;

  constructor(disk: MemoryDisk, name: string, contents: Contents) {
    this.disk = disk;
    this.name = name;
    this.contents = contents;
  }

  size(): number {
    return this.contents.size;
  }

  readSync(offset: number, length: number, into?: Uint8Array): Uint8Array {
    this.checkOpen();
    return this.contents.read(offset, length, into);
  }

  writeSync(offset: number, bytes: Uint8Array): void {
    this.checkOpen();
    this.contents.write(offset, bytes);
  }

  syncSync(): void {
    this.checkOpen();
  }

  read(
    offset: number,
    length: number,
    done: (error: DiskError | null, bytes: Uint8Array) => void,
  ): void {
    this.checkOpen();
    this.disk.soon(() => done(null, this.contents.read(offset, length)));
  }

  write(offset: number, chunks: readonly Uint8Array[], done: DiskDone): void {
    const lent = new LentBytes(chunks);
    this.writeSync(offset, lent.copy);
    this.disk.soon(() => {
      lent.assertUnchanged(this.name);
      done(null);
    });
  }

  sync(done: DiskDone): void {
    this.checkOpen();
    this.disk.soon(() => done(null));
  }

  close(): void {
    this.isClosed = true;
  }

  private checkOpen(): void {
    assert(!this.isClosed, () => `${this.name} is closed`);
  }
}

/** The bytes of a file, as pages. A page that doesn't exist is full of zeros. */
class Contents {
  size = 0;
  private readonly pages = new Map<number, Uint8Array>();

  clear(): void {
    this.size = 0;
    this.pages.clear();
  }

  read(offset: number, length: number, into?: Uint8Array): Uint8Array {
    const count = Math.max(0, Math.min(length, this.size - offset));
    if (count === 0) return into?.subarray(0, 0) ?? EMPTY_BYTES;
    const isReused = into !== undefined && into.length >= length;
    const found = isReused ? into.subarray(0, count) : new Uint8Array(count);
    if (isReused) found.fill(0);
    for (const { at, from, page, to } of piecesOf(offset, count)) {
      const bytes = this.pages.get(page);
      if (bytes !== undefined) found.set(bytes.subarray(from, to), at);
    }
    return found;
  }

  write(offset: number, bytes: Uint8Array): void {
    for (const { at, from, page, to } of piecesOf(offset, bytes.length)) {
      const piece = bytes.subarray(at, at + to - from);
      let whole = this.pages.get(page);
      if (whole === undefined) {
        if (native.isZero(piece, 0, piece.length)) continue;
        whole = new Uint8Array(PAGE_BYTES);
        this.pages.set(page, whole);
      }
      whole.set(piece, from);
    }
    if (bytes.length > 0) this.size = Math.max(this.size, offset + bytes.length);
  }
}

interface Piece {
  readonly page: number;
  /** Where the piece begins within its page. */
  readonly from: number;
  readonly to: number;
  /** Where the piece begins within the bytes that are read or written. */
  readonly at: number;
}

function piecesOf(offset: number, length: number): Piece[] {
  const pieces: Piece[] = [];
  for (let at = 0; at < length;) {
    const from = (offset + at) % PAGE_BYTES;
    const to = Math.min(PAGE_BYTES, from + length - at);
    pieces.push({ page: Math.floor((offset + at) / PAGE_BYTES), from, to, at });
    at += to - from;
  }
  return pieces;
}
