import type { Disk, DiskDone, DiskFile } from '../../src/platform/disk.ts';
import type { Loop } from './loop.ts';
import { DiskError } from './product.ts';

/**
 * A disk that drops what is written once its loop runs. A healthy node reads only while it opens its
 * directory.
 */
export class ForgetfulDisk implements Disk {
  private readonly loop: Loop;
  private readonly files = new Map<string, ForgetfulFile>();

  constructor(loop: Loop) {
    this.loop = loop;
  }

  list(): readonly string[] {
    return [...this.files.keys()].sort();
  }

  open(name: string): ForgetfulFile {
    const file = this.files.get(name);
    if (file === undefined) throw new DiskError('ENOENT', 'open', name);
    return file;
  }

  create(name: string): DiskFile {
    const file = new ForgetfulFile(this.loop, name);
    this.files.set(name, file);
    return file;
  }

  rename(from: string, to: string): void {
    const file = this.open(from);
    file.name = to;
    this.files.delete(from);
    this.files.set(to, file);
  }

  remove(name: string): void {
    this.files.delete(name);
  }

  removeIfThere(name: string): void {
    this.files.delete(name);
  }

  freeBytes(): number {
    return 2 ** 40;
  }

  syncDirectorySync(): void {}

  syncDirectory(done: DiskDone): void {
    this.loop.input(() => done(null));
  }
}

class ForgetfulFile implements DiskFile {
  name: string;
  private readonly loop: Loop;
  private bytes = 0;
  private readonly firstWrites: { readonly offset: number; readonly bytes: Uint8Array }[] = [];

  constructor(loop: Loop, name: string) {
    this.loop = loop;
    this.name = name;
  }

  size(): number {
    return this.bytes;
  }

  readSync(offset: number, length: number): Uint8Array {
    if (this.loop.hasBegun) this.read();
    const contents = new Uint8Array(this.bytes);
    for (const write of this.firstWrites) contents.set(write.bytes, write.offset);
    return contents.subarray(offset, offset + length);
  }

  read(): void {
    throw new Error(`a running node has read ${this.name}, whose contents this disk has dropped`);
  }

  writeSync(offset: number, bytes: Uint8Array): void {
    if (!this.loop.hasBegun) this.firstWrites.push({ offset, bytes: bytes.slice() });
    this.bytes = Math.max(this.bytes, offset + bytes.length);
  }

  write(offset: number, chunks: readonly Uint8Array[], done: DiskDone): void {
    let at = offset;
    for (const chunk of chunks) {
      this.writeSync(at, chunk);
      at += chunk.length;
    }
    this.sync(done);
  }

  syncSync(): void {}

  sync(done: DiskDone): void {
    this.loop.input(() => done(null));
  }

  close(): void {}
}
