import { EMPTY_BYTES } from '../../../base/bytes.ts';
import type { BlockAge } from '../block-age.ts';
import { Elements } from '../elements.ts';
import { type Entry, entryHash } from '../entry.ts';
import { PACKED_BYTES_MAX, SHRUNK_BYTES_MAX, type Stored } from '../stored.ts';

/** The ranks [from, to) of consecutive records. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** The sorted map from keys to values in which a stream stores everything. Changes are made in place
 *  where possible, as in `Fields`. */
export class Records extends Elements {
  /** The hash of the content (`LargeCollection.digest`); null while the records are small. */
  private digest: number | null;

  constructor(age: BlockAge, stored: Stored = EMPTY_BYTES) {
    super(age, 0, stored);
    this.digest = stored instanceof Uint8Array ? null : stored.digest;
  }

  /** The form in which the keyspace stores the records. Packed ones are valid until the next change. */
  get stored(): Stored {
    const { tree, digest } = this;
    if (digest === null) return tree.packed;
    return { root: tree.root, index: null, bytes: tree.bytes, digest };
  }

  /** The record with this key. Valid until the next call of any method. */
  get(key: Uint8Array): Entry | undefined {
    return this.tree.find(key) ? this.tree.entry : undefined;
  }

  /** How many keys sort before this one. */
  rankOf(key: Uint8Array): number {
    this.tree.find(key);
    return this.tree.rank;
  }

  set(key: Uint8Array, value: Uint8Array): void {
    const { tree } = this;
    if (!tree.find(key)) tree.insert(key, value);
    else {
      this.leaving(tree.entry);
      tree.replace(value);
    }
    this.comes(key, value);
  }

  /** Adds a record whose key sorts after all others. */
  push(key: Uint8Array, value: Uint8Array): void {
    const { tree } = this;
    tree.toRank(tree.count);
    tree.insert(key, value);
    this.comes(key, value);
  }

  /** Removes the record with this key. @returns whether it existed */
  delete(key: Uint8Array): boolean {
    const { tree } = this;
    if (!tree.find(key)) return false;
    this.leaving(tree.entry);
    tree.removeHere();
    this.convert();
    return true;
  }

  /** Removes the records with these ranks. */
  remove(from: number, to: number): void {
    if (this.digest !== null) for (const entry of this.tree.entries(from, to)) this.leaving(entry);
    this.tree.remove(from, to);
    this.convert();
  }

  /** Adds the next piece from a snapshot. @returns false if it is malformed */
  append(packed: Uint8Array): boolean {
    const { tree } = this;
    const from = tree.count;
    if (!tree.append(packed)) return false;
    for (const { hash } of tree.entries(from)) this.digest = (this.digest! + hash) | 0;
    return true;
  }

  /** Throws an AssertionError if the records are malformed. For tests. */
  check(): void {
    this.checkTree(true);
  }

  private comes(key: Uint8Array, value: Uint8Array): void {
    if (this.digest !== null) this.digest = (this.digest + entryHash(key, value)) | 0;
    this.convert();
  }

  private leaving({ hash }: Entry): void {
    if (this.digest !== null) this.digest = (this.digest - hash) | 0;
  }

  private convert(): void {
    const { tree, digest } = this;
    if (digest !== null) {
      if (tree.bytes <= SHRUNK_BYTES_MAX) this.digest = null;
    } else if (tree.bytes > PACKED_BYTES_MAX) {
      this.digest = 0;
      for (const { hash } of tree.entries()) this.digest = (this.digest + hash) | 0;
    }
  }
}
