import fs from 'node:fs';
import path from 'node:path';
import {
  type Disk,
  type DiskDone,
  DiskError,
  type DiskFile,
  isNotThere,
} from '../../platform/disk.ts';
import { createOwnedFile } from './directory-owner.ts';

/** Whether this process may still change the directory. Asked before every change, so it is cheap. */
type MayChange = () => boolean;

/** Files that macOS, Windows and KDE put into a folder that a user looks at. They aren't listed, so a
 *  folder that looks empty to the user counts as empty. */
const OF_FILE_MANAGERS = /^(\.DS_Store|\._.*|\.directory|Thumbs\.db|desktop\.ini)$/i;

/** A data directory in the file system. */
export class NodeDisk implements Disk {
  private readonly directory: string;
  private readonly flags: 'r' | 'r+';
  private readonly mayChange: MayChange;
  /** The file descriptor of the directory, for syncing its entries. */
  private readonly descriptor: number;
  /** The size of the blocks in which the file system reports free space; null until it is first
   *  needed. */
  /** The descriptors of the open files, by the name that each must still have. */
  private readonly descriptors = new Map<string, Set<number>>();
  /** The length of each file when it was last seen. A `DiskFile` can't get shorter. */
  private readonly lengths = new Map<string, number>();

  /**
   * @param directory must exist.
   * @param mode `read` needs only the right to read, and can't change anything
   * @throws DiskError
   */
  constructor(
    directory: string,
    mode: 'read' | 'write' = 'write',
    mayChange: MayChange = () => true,
  ) {
    this.directory = directory;
    this.mayChange = mayChange;
    this.flags = mode === 'read' ? 'r' : 'r+';
    this.descriptor = attempt('open', directory, () => fs.openSync(directory, 'r'));
  }

  list(): readonly string[] {
    return attempt('list', this.directory, () =>
      fs
        .readdirSync(this.directory, { withFileTypes: true })
        .filter((entry) => entry.isFile() && !OF_FILE_MANAGERS.test(entry.name))
        .map((entry) => entry.name)
        .sort(),
    );
  }

  open(name: string): DiskFile {
    if (!this.lengths.has(name)) this.noteLength(name);
    return this.openFile('open', name, (file) => fs.openSync(file, this.flags));
  }

  create(name: string): DiskFile {
    this.check('create', name);
    this.lengths.delete(name);
    return this.openFile('create', name, createOwnedFile);
  }

  rename(from: string, to: string): void {
    this.check('rename', from);
    attempt('rename', from, () => fs.renameSync(this.path(from), this.path(to)));
    this.descriptors.delete(from);
    this.descriptors.delete(to);
    this.lengths.delete(from);
    this.noteLength(to);
  }

  /** Removes a file. Its space is freed when its last descriptor is closed, which takes tens of
   *  milliseconds for a large file, so the closing happens in another thread. */
  remove(name: string): void {
    this.check('remove', name);
    this.lengths.delete(name);
    attempt('remove', name, () => {
      const descriptor = fs.openSync(this.path(name), 'r');
      fs.unlinkSync(this.path(name));
      fs.close(descriptor, () => {});
    });
    this.descriptors.delete(name);
  }

  removeIfThere(name: string): void {
    try {
      this.remove(name);
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error;
    }
  }

  /** The free space on the disk; Infinity if the file system doesn't know. Some network file systems
   *  report no blocks at all. */
  freeBytes(): number {
    try {
      const stats = fs.statfsSync(this.directory);
      if (stats.blocks === 0) return Number.POSITIVE_INFINITY;
      // `bsize` is the best size for a transfer, and can be 256 times as large, as in Docker Desktop.
      return stats.bavail * (stats.frsize || stats.bsize);
    } catch {
      return Number.POSITIVE_INFINITY;
    }
  }

  isGone(name: string): boolean {
    try {
      const found = fs.statSync(this.path(name), { bigint: true });
      if (found.size < (this.lengths.get(name) ?? 0)) return true;
      this.lengths.set(name, Number(found.size));
      return [...(this.descriptors.get(name) ?? [])].some((descriptor) => {
        const { dev, ino } = fs.fstatSync(descriptor, { bigint: true });
        return dev !== found.dev || ino !== found.ino;
      });
    } catch (error) {
      return isNotThere(error);
    }
  }

  syncDirectorySync(): void {
    attempt('sync', this.directory, () => fs.fsyncSync(this.descriptor));
  }

  syncDirectory(done: DiskDone): void {
    fs.fsync(this.descriptor, (error) => done(diskError(error, 'sync', this.directory)));
  }

  /** Closes the directory. Open files stay open. */
  close(): void {
    fs.closeSync(this.descriptor);
  }

  private openFile(operation: string, name: string, openPath: (file: string) => number): DiskFile {
    const descriptor = attempt(operation, name, () => openPath(this.path(name)));
    const open = this.descriptors.get(name) ?? new Set();
    this.descriptors.set(name, open.add(descriptor));
    return new NodeFile(name, descriptor, this.mayChange, () => {
      open.delete(descriptor);
      if (open.size === 0 && this.descriptors.get(name) === open) this.descriptors.delete(name);
    });
  }

  private noteLength(name: string): void {
    try {
      this.lengths.set(name, fs.statSync(this.path(name)).size);
    } catch {
      this.lengths.delete(name);
    }
  }

  private check(operation: string, name: string): void {
    if (!this.mayChange()) throw takenOver(operation, name);
  }

  private path(name: string): string {
    return path.join(this.directory, name);
  }
}

class NodeFile implements DiskFile {
  readonly name: string;
  private readonly descriptor: number;
  private readonly mayChange: MayChange;
  private readonly onClose: () => void;

  constructor(name: string, descriptor: number, mayChange: MayChange, onClose: () => void) {
    this.onClose = onClose;
    this.name = name;
    this.descriptor = descriptor;
    this.mayChange = mayChange;
  }

  size(): number {
    return attempt('size', this.name, () => fs.fstatSync(this.descriptor).size);
  }

  readSync(offset: number, length: number, into?: Uint8Array): Uint8Array {
    const bytes = into !== undefined && into.length >= length ? into : uninitialized(length);
    let have = 0;
    while (have < length) {
      const count = attempt('read', this.name, () =>
        fs.readSync(this.descriptor, bytes, have, length - have, offset + have),
      );
      if (count === 0) break;
      have += count;
    }
    return bytes.subarray(0, have);
  }

  writeSync(offset: number, bytes: Uint8Array): void {
    if (!this.mayChange()) throw takenOver('write', this.name);
    let written = 0;
    while (written < bytes.length) {
      const count = attempt('write', this.name, () =>
        fs.writeSync(this.descriptor, bytes, written, bytes.length - written, offset + written),
      );
      if (count === 0) throw nothingWritten(this.name);
      written += count;
    }
  }

  syncSync(): void {
    attempt('sync', this.name, () => fs.fdatasyncSync(this.descriptor));
  }

  read(
    offset: number,
    length: number,
    done: (error: DiskError | null, bytes: Uint8Array) => void,
  ): void {
    const bytes = uninitialized(length);
    const readOn = (have: number) => {
      fs.read(this.descriptor, bytes, have, length - have, offset + have, (error, count) => {
        if (error !== null) done(diskError(error, 'read', this.name), bytes.subarray(0, 0));
        else if (count === 0 || have + count === length)
          done(null, bytes.subarray(0, have + count));
        else readOn(have + count);
      });
    };
    readOn(0);
  }

  write(offset: number, chunks: readonly Uint8Array[], done: DiskDone): void {
    if (!this.mayChange()) {
      setImmediate(done, takenOver('write', this.name));
      return;
    }
    const writeOn = (at: number, pending: readonly Uint8Array[]) => {
      fs.writev(this.descriptor, pending, at, (error, count) => {
        if (error !== null) return done(diskError(error, 'write', this.name));
        const rest = withoutFirst(count, pending);
        if (rest.length === 0) done(null);
        else if (count === 0) done(nothingWritten(this.name));
        else writeOn(at + count, rest);
      });
    };
    writeOn(offset, chunks);
  }

  sync(done: DiskDone): void {
    fs.fdatasync(this.descriptor, (error) => done(diskError(error, 'sync', this.name)));
  }

  close(): void {
    this.onClose();
    attempt('close', this.name, () => fs.closeSync(this.descriptor));
  }
}

/** The chunks that remain after this many bytes. */
function withoutFirst(bytes: number, chunks: readonly Uint8Array[]): Uint8Array[] {
  let left = bytes;
  for (const [at, chunk] of chunks.entries()) {
    if (left < chunk.length) return [chunk.subarray(left), ...chunks.slice(at + 1)];
    left -= chunk.length;
  }
  return [];
}

/** Allocates memory without clearing it. The result is a plain Uint8Array, because a Buffer's `slice`
 *  doesn't copy, and the layers above rely on copies. */
function uninitialized(length: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafeSlow(length);
  return new Uint8Array(buffer, byteOffset, length);
}

/** The error for a write of zero bytes. Without it, a write that never makes progress would be repeated
 *  forever. */
function nothingWritten(file: string): DiskError {
  return new DiskError('EIO', 'write', file, 'no byte was written');
}

function takenOver(operation: string, file: string): DiskError {
  return new DiskError('EBUSY', operation, file, 'another process has taken the data directory');
}

function attempt<T>(operation: string, file: string, body: () => T): T {
  try {
    return body();
  } catch (error) {
    throw diskError(error as NodeJS.ErrnoException, operation, file);
  }
}

function diskError(error: null, operation: string, file: string): null;
function diskError(
  error: NodeJS.ErrnoException | null,
  operation: string,
  file: string,
): DiskError | null;
function diskError(error: NodeJS.ErrnoException | null, operation: string, file: string) {
  if (error === null) return null;
  // An error without a code of the operating system is a bug, not a disk error.
  if (error.code === undefined || error.errno === undefined) throw error;
  return new DiskError(error.code, operation, file);
}
