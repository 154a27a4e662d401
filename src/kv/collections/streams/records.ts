import { EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import type { BlockTree } from '../block-tree.ts';
import { type Element, elementHash } from '../element.ts';
import { Elements } from '../elements.ts';
import { appendedMemoryBytes } from '../footprint.ts';
import { PACKED_BYTES_MAX, SHRUNK_BYTES_MAX, type Stored } from '../stored.ts';
import { TreeBuilder } from '../tree-builder.ts';
import type { TreeContext } from '../tree-context.ts';
import { TreeCursor } from '../tree-cursor.ts';

/** Searching for a record and changing it costs as much as copying this many. */
const COPIED_PER_CHANGE = 4;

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

  constructor(context: TreeContext, stored: Stored = EMPTY_BYTES) {
    super(context, 0, stored);
    this.digest = stored instanceof Uint8Array ? null : stored.digest;
  }

  /** The form in which the keyspace stores the records. Packed ones are valid until the next change. */
  get stored(): Stored {
    const { tree, digest } = this;
    if (digest === null) return tree.packed;
    const { blocks, bytes, root } = tree;
    const memoryBytes = appendedMemoryBytes(bytes, blocks, root.count);
    return { root, index: null, bytes, blocks, digest, memoryBytes };
  }

  /** The record with this key. Valid until the next call of any method. */
  get(key: Uint8Array): Element | undefined {
    return this.tree.find(key) ? this.tree.element : undefined;
  }

  /** A place of its own for searches. Valid until the next change. */
  cursor(): TreeCursor {
    return new TreeCursor(this.context, 0, this.tree.root);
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
      this.leaving(tree.element);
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
    this.leaving(tree.element);
    tree.removeHere();
    this.convert();
    return true;
  }

  /** Removes the records with these ranks. */
  remove(from: number, to: number): void {
    if (this.digest !== null) for (const entry of this.tree.elements(from, to)) this.leaving(entry);
    this.tree.remove(from, to);
    this.convert();
  }

  /** Removes those records of a range that `isRemoved` selects, in one pass. */
  removeWhere({ from, to }: Range, isRemoved: (entry: Element) => boolean): void {
    this.tree.removeWhere(from, to, (entry) => {
      if (!isRemoved(entry)) return false;
      this.leaving(entry);
      return true;
    });
    this.convert();
  }

  /** Sets all records of a new tree, which is sorted. It takes over the blocks if they fit into one
   *  gap. */
  setAll(added: BlockTree): void {
    if (added.count === 0) return;
    const { from, to } = this.spanOf(added);
    if (from < to || from === 0) {
      for (const { nameBytes, valueBytes } of added.elements()) this.set(nameBytes, valueBytes);
      return;
    }
    if (this.digest !== null) this.digest = (this.digest + digestOf(added)) | 0;
    this.tree.insertAllAfter(from - 1, added);
    this.convert();
  }

  /** Like `setAll`, for records that replace existing ones or lie between them. If they are dense there,
   *  it builds that range anew. */
  mergeAll(added: BlockTree): void {
    if (added.count === 0) return;
    const { from, to } = this.spanOf(added);
    if (from === to || this.digest === null || to - from > COPIED_PER_CHANGE * added.count) {
      this.setAll(added);
      return;
    }
    const merged = new TreeBuilder(this.context);
    const old = this.tree.elements(from, to);
    let hasOld = old.advance();
    for (const all = added.elements(); all.advance();) {
      const { element } = all;
      for (; hasOld; hasOld = old.advance()) {
        const order = old.element.compareTo(element);
        if (order > 0) break;
        if (order === 0) this.leaving(old.element);
        else merged.add(old.element.bytes, old.element.from, old.element.to);
      }
      merged.add(element.bytes, element.from, element.to);
      this.digest = (this.digest + element.hash) | 0;
    }
    this.tree.remove(from, to);
    this.tree.insertAllAfter(from - 1, merged.finish(0));
    this.convert();
  }

  /** Removes the records that have the keys of a sorted tree, if they exist. */
  deleteAll(keys: BlockTree): void {
    if (keys.count === 0) return;
    const span = this.spanOf(keys);
    const rest = keys.elements();
    if (!this.context.work.isBulk(keys.count, span.to - span.from)) {
      for (const { nameBytes } of rest) this.delete(nameBytes);
      return;
    }
    rest.advance();
    this.removeWhere(span, (entry) => {
      let order = rest.element.compareTo(entry);
      while (order < 0 && rest.advance()) order = rest.element.compareTo(entry);
      if (order === 0) rest.advance();
      return order === 0;
    });
  }

  /** The records from the first key of another tree to its last. */
  private spanOf(keys: BlockTree): Range {
    const { tree } = this;
    keys.toRank(0);
    tree.findKeyOf(keys.element);
    const from = tree.rank;
    keys.toRank(keys.count - 1);
    return { from, to: tree.findKeyOf(keys.element) ? tree.rank + 1 : tree.rank };
  }

  /** Adds the next chunk from a snapshot. @returns false if it is malformed */
  append(packed: Uint8Array): boolean {
    const { tree } = this;
    const from = tree.count;
    if (!tree.append(packed)) return false;
    for (const { hash } of tree.elements(from)) this.digest = (this.digest! + hash) | 0;
    return true;
  }

  /** Throws an AssertionError if the records are malformed. For tests. */
  check(): void {
    this.checkTree(true);
  }

  private comes(key: Uint8Array, value: Uint8Array): void {
    if (this.digest !== null) this.digest = (this.digest + elementHash(key, value)) | 0;
    this.convert();
  }

  private leaving({ hash }: Element): void {
    if (this.digest !== null) this.digest = (this.digest - hash) | 0;
  }

  private convert(): void {
    const { tree, digest } = this;
    if (digest !== null) {
      if (tree.bytes <= SHRUNK_BYTES_MAX) this.digest = null;
    } else if (tree.bytes > PACKED_BYTES_MAX) this.digest = digestOf(tree);
  }
}

function digestOf(tree: BlockTree): number {
  let digest = 0;
  for (const all = tree.elements(); all.advance();) digest = (digest + all.element.hash) | 0;
  return digest;
}
