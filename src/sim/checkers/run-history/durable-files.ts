import { EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import type { DurableChange } from '../../observer.ts';

/**
 * What a power cut now would leave of each file, by inode. These are the simulated disk's own
 * buffers, not copies.
 */
export class DurableFiles {
  private readonly files = new Map<number, Uint8Array>();
  private names: ReadonlyMap<string, number> = new Map();

  change({ inode, file }: DurableChange): void {
    this.files.set(inode, file);
  }

  /** Records the durable names of a directory. @param names must not change afterwards. */
  directory(names: ReadonlyMap<string, number>): void {
    const before = this.names;
    this.names = names;
    for (const [name, inode] of before) {
      if (names.get(name) !== inode && !this.isNamed(inode)) this.files.delete(inode);
    }
  }

  /** The names of all files. */
  list(): Iterable<string> {
    return this.names.keys();
  }

  /** The inode of the file with this name; 0 if there is no such file. */
  inodeOf(name: string): number {
    return this.names.get(name) ?? 0;
  }

  /** The durable contents of a file, valid until it changes; null if there is no such file. */
  read(name: string): Uint8Array | null {
    const inode = this.names.get(name);
    return inode === undefined ? null : this.bytesOf(inode);
  }

  /** The contents of a file that has a name. */
  bytesOf(inode: number): Uint8Array {
    return this.files.get(inode) ?? EMPTY_BYTES;
  }

  private isNamed(inode: number): boolean {
    for (const each of this.names.values()) if (each === inode) return true;
    return false;
  }
}
