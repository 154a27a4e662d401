import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { BlockTree } from './block-tree.ts';
import { type Element, elementHash, NO_EXPIRY } from './element.ts';
import { Elements } from './elements.ts';
import { sortedMemoryBytes } from './footprint.ts';
import { scan } from './scan.ts';
import { byExpiry, byHash, EXPIRY_BYTES, HASH_BYTES } from './sort-keys.ts';
import { Sorter } from './sorter.ts';
import { PACKED_BYTES_MAX, SHRUNK_BYTES_MAX, type Stored } from './stored.ts';
import type { TreeContext } from './tree-context.ts';

/** About how much memory a field with a TTL takes in the index. */
const INDEXED_FIELD_BYTES = 40;

/**
 * The fields of a hash, or the members of a set, which have no values. A small collection is in order of
 * insertion, a large one in the order of the hashes of its names, and names with the same hash in the
 * order of their bytes. So names that were chosen to collide cost no more than others.
 *
 * Changes are made in place where possible. After a change, the fields must be stored again (`stored`).
 */
export class Fields extends Elements {
  /** For a large collection, an index of the names that have a TTL, sorted by the expiry time.
   *  Null until it is needed. */
  private index: BlockTree | null = null;
  private isLarge: boolean;
  /** The hash of the content (`LargeCollection.digest`); 0 while the collection is small. */
  private digest = 0;

  constructor(context: TreeContext, stored: Stored = EMPTY_BYTES) {
    super(context, stored instanceof Uint8Array ? 0 : HASH_BYTES, stored);
    this.isLarge = !(stored instanceof Uint8Array);
    if (stored instanceof Uint8Array) return;
    if (stored.index !== null) this.index = new BlockTree(context, EXPIRY_BYTES, stored.index);
    this.digest = stored.digest;
  }

  private get expiries(): BlockTree {
    this.index ??= new BlockTree(this.context, EXPIRY_BYTES);
    return this.index;
  }

  /** The form in which the keyspace stores the collection. Packed elements are valid until the next
   *  change. */
  get stored(): Stored {
    const { tree, index, digest } = this;
    if (!this.isLarge) return tree.packed;
    const hasIndex = index !== null && index.count > 0;
    const { blocks, bytes, root } = tree;
    const memoryBytes =
      sortedMemoryBytes(bytes, blocks) + (hasIndex ? index.count * INDEXED_FIELD_BYTES : 0);
    return { root, index: hasIndex ? index.root : null, bytes, blocks, digest, memoryBytes };
  }

  /** The element with this name. Valid until the next call of any method, like all elements here. */
  get(name: Uint8Array): Element | undefined {
    return this.find(this.keyOf(name)) ? this.tree.element : undefined;
  }

  /** Adds an element, or gives it another value and expiry time. The bytes are copied, and must not
   *  belong to this collection.
   *  @returns whether the name is new. */
  set(name: Uint8Array, value: Uint8Array = EMPTY_BYTES, expiresAtMs = NO_EXPIRY): boolean {
    const { tree } = this;
    const key = this.keyOf(name);
    const isNew = !this.find(key);
    if (isNew) tree.insert(key, value, expiresAtMs);
    else {
      this.leaving(tree.element);
      tree.replace(value, expiresAtMs);
    }
    this.came(key, name, value, expiresAtMs);
    this.convert();
    return isNew;
  }

  /** Removes the element with this name. @returns whether it existed */
  delete(name: Uint8Array): boolean {
    if (!this.find(this.keyOf(name))) return false;
    this.leaving(this.tree.element);
    this.tree.removeHere();
    this.convert();
    return true;
  }

  /** Removes the elements that `isRemoved` selects, in one pass. */
  deleteWhere(isRemoved: (element: Element) => boolean): void {
    this.tree.removeWhere(0, this.count, (element) => {
      if (!isRemoved(element)) return false;
      this.leaving(element);
      return true;
    });
    this.convert();
  }

  /** Adds a new element to a small collection, before the one at this rank. */
  insert(rank: number, name: Uint8Array): void {
    this.tree.toRank(rank);
    this.tree.insert(name, EMPTY_BYTES);
    this.convert();
  }

  /** Whether the elements are packed into the key's cell, where they aren't sorted by hash. */
  get isSmall(): boolean {
    return !this.isLarge;
  }

  /** A read-only tree of the names, sorted by their hashes. */
  inHashOrder(): BlockTree {
    if (this.isLarge) return this.tree;
    const sorter = new Sorter(this.context);
    for (const element of this.tree.elements()) sorter.addByHash(element, null);
    return sorter.finish(HASH_BYTES);
  }

  /** Visits the next elements of a scan. A small collection is visited at once, a large one by hash
   *  (scan.ts). */
  scan(cursor: number, countMin: number, visit: (element: Element) => void): number {
    if (this.isLarge) return scan(this.tree, cursor, countMin, visit);
    for (const element of this.tree.elements()) visit(element);
    return 0;
  }

  /** The element that expires first, if any has a TTL. */
  get nextToExpire(): Element | undefined {
    const { expiries, tree, isLarge } = this;
    if (isLarge) {
      if (expiries.count === 0) return undefined;
      expiries.toRank(0);
      return this.get(expiries.element.nameBytes);
    }
    let next = -1;
    let rank = 0;
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const { expiresAtMs } of tree.elements()) {
      if (expiresAtMs !== NO_EXPIRY && expiresAtMs < earliestMs) {
        earliestMs = expiresAtMs;
        next = rank;
      }
      rank++;
    }
    return next === -1 ? undefined : this.at(next);
  }

  /**
   * Adds the next chunk of a large collection that is read from a snapshot. It must have begun as
   * `EMPTY_LARGE`.
   * @returns false if the chunk is malformed.
   */
  append(packed: Uint8Array): boolean {
    const { tree } = this;
    const from = tree.count;
    if (!tree.append(packed)) return false;
    for (const element of tree.elements(from)) {
      const { nameBytes: name, valueBytes: value, expiresAtMs } = element;
      const key = byHash(name);
      if (element.compare(key) !== 0) return false;
      this.came(key, name, value, expiresAtMs);
    }
    return true;
  }

  /** Throws an AssertionError if the collection is malformed. For tests. */
  check(): void {
    this.checkTree(this.isLarge);
    this.expiries.check(true);
  }

  /**
   * Moves the tree's cursor to a key, or to where it would be inserted.
   * @returns whether the key exists
   */
  private find(key: Uint8Array): boolean {
    return this.isLarge ? this.tree.find(key) : this.tree.findName(key);
  }

  private keyOf(name: Uint8Array): Uint8Array {
    return this.isLarge ? byHash(name) : name;
  }

  private came(key: Uint8Array, name: Uint8Array, value: Uint8Array, expiresAtMs: number): void {
    if (!this.isLarge) return;
    this.digest = (this.digest + elementHash(key, value, expiresAtMs)) | 0;
    if (expiresAtMs !== NO_EXPIRY) this.expiries.put(byExpiry(expiresAtMs, name), EMPTY_BYTES);
  }

  private leaving(element: Element): void {
    if (!this.isLarge) return;
    this.digest = (this.digest - element.hash) | 0;
    if (element.expiresAtMs === NO_EXPIRY) return;
    this.expiries.find(byExpiry(element.expiresAtMs, element.nameBytes));
    this.expiries.removeHere();
  }

  /** Converts between insertion order and hash order if the collection has become large or small. */
  private convert(): void {
    const { context, isLarge, tree } = this;
    if (isLarge ? tree.bytes > SHRUNK_BYTES_MAX : tree.bytes <= PACKED_BYTES_MAX) return;
    this.isLarge = !isLarge;
    this.tree = new BlockTree(context, isLarge ? 0 : HASH_BYTES);
    this.index = null;
    this.digest = 0;
    for (const { nameBytes: name, valueBytes: value, expiresAtMs } of tree.elements()) {
      const key = this.keyOf(name);
      this.find(key);
      this.tree.insert(key, value, expiresAtMs);
      this.came(key, name, value, expiresAtMs);
    }
  }
}
