import { assert } from '../../base/assert.ts';
import { shortLived } from '../../base/bytes/arena.ts';
import { EMPTY_BYTES, partOf } from '../../base/bytes/bytes.ts';
import type { Revision } from '../../base/log/ids.ts';
import type { Allocate } from '../collections/block.ts';
import type { LargeCollection, Stored } from '../collections/stored.ts';
import type { TreeContext } from '../collections/tree-context.ts';
import { ValueType } from '../collections/value-type.ts';
import { itemCode, itemShare } from '../snapshot/state-hash.ts';
import { BYTES_PER_UNIT } from '../work.ts';
import { hashAgain } from './cell-share.ts';
import type { CellTable } from './cell-table.ts';
import { CellUndo, type UndoStart } from './cell-undo.ts';
import { type Cells, LARGE, NO_EXPIRY } from './cells.ts';
import type { CollectionTable } from './collection-table.ts';
import { Commons } from './commons.ts';
import type { CreationOrder } from './creation-order.ts';
import { editCell } from './edit-cell.ts';
import type { ExpiryOrder } from './expiry-order.ts';
import type { HashKey } from './half-sip-hash.ts';
import { dataLength, Item, typeIn } from './item.ts';
import { cellFor, keptItemAt } from './kept-items.ts';
import type { KeyOrder } from './key-order.ts';
import { indexBytesOf, KEY_OVERHEAD_BYTES } from './key-overhead.ts';
import type { CellWatch, ClearedKeys, KeptItem, KeyspaceParts } from './keyspace-parts.ts';
import { emptyParts } from './keyspace-parts.ts';
import { type Indexes, moveCell, replaceCell } from './move-cell.ts';
import type { PendingHashes } from './pending-hashes.ts';
import type { Reread, RereadFindings } from './reread.ts';
import { rereadKeys } from './reread-keys.ts';
import { type Address, NOWHERE } from './slab.ts';
import { LONG_VALUE_BYTES, type ValueEdit } from './value-edit.ts';

/** What it costs to find a key, besides its bytes (kv/work.ts). */
const LOOKUP_UNITS = 1 / 16;

/** The most work that one entry spends on emptying sparse pages: a few hundred keys. */
const ENTRY_COMPACTION_MAX = 8192;

/**
 * The keys of one database: a hash table for single keys, a tree for ranges, the order of creation
 * for SCAN, and the order of expiry times for removal.
 *
 * A key is *due* from its expiry time on, until it is removed. Look-ups don't find a due key, and `size`
 * doesn't count it. Iterations return it, so that callers can limit their work.
 *
 * The garbage collector doesn't scan the data (slab.ts), so a million keys cost it no more than one.
 */
export class Keyspace {
  /** The copy-on-write state that the trees of all collections share. Code that keeps a second reference
   *  to a large collection must call `protect`. */
  readonly treeContext: TreeContext;
  readonly database: number;
  readonly commons: Commons;
  /** The innermost open savepoint. */
  undo: CellUndo | null = null;
  private readonly hashKey: HashKey;
  private cells!: Cells;
  private table!: CellTable;
  private order!: KeyOrder;
  private creation!: CreationOrder;
  private expiries!: ExpiryOrder;
  private collections!: CollectionTable;
  private sum = 0;
  private bytes = 0;
  private watch: CellWatch | null = null;

  /** @param hashKey the secret of this node's hash table. It has no visible effect. */
  constructor(hashKey: HashKey, commons = new Commons(), database = 0) {
    this.treeContext = commons.treeContext;
    this.database = database;
    this.commons = commons;
    this.hashKey = hashKey;
    this.takeOver(emptyParts(hashKey));
  }

  /** Replaces all keys. */
  takeOver(parts: KeyspaceParts): void {
    this.cells = parts.cells;
    this.table = parts.table;
    this.order = parts.order;
    this.creation = parts.creation;
    this.expiries = parts.expiries;
    this.collections = parts.collections;
    this.sum = parts.digest;
    this.bytes = parts.dataBytes;
    this.cells.slab.holes = this.commons.holes;
    this.collections.shareHoles(this.commons.holes);
  }

  /** The methods of the hash table that speed up later look-ups. A flush replaces the table. */
  get index(): Pick<CellTable, 'hash' | 'prefetch' | 'expect' | 'pin' | 'unpin'> {
    return this.table;
  }

  get size(): number {
    return this.table.size - this.dueSize;
  }

  private get dueSize(): number {
    return this.hasDue ? this.commons.countPassed((ms) => this.expiries.countUpTo(ms)) : 0;
  }

  /** The number of stored keys, including expired ones that haven't been removed yet. */
  get storedSize(): number {
    return this.table.size;
  }

  /** The number of keys that have a TTL and haven't expired. */
  get expiringSize(): number {
    return this.expiries.size - this.dueSize;
  }

  /** The mean expiry time of the keys that have one, in ms since 1970; an estimate if there are many. */
  get averageExpiryMs(): number {
    return this.expiries.averageMs;
  }

  /** The earliest expiry time of any key or field; Infinity if there is none. */
  get earliestExpiryMs(): number {
    return Math.min(this.expiries.earliestMs, this.collections.earliestMs);
  }

  /** Whether any key has expired but hasn't been removed yet. */
  get hasDue(): boolean {
    return this.expiries.earliestMs <= this.commons.clockMs;
  }

  /** Whether a field of any hash has expired but hasn't been removed yet. */
  get hasDueField(): boolean {
    return this.collections.earliestMs <= this.commons.clockMs;
  }

  /** The key of the hash whose field expires first. The bytes survive one change of the keyspace, but not
   *  a second one. */
  get keyOfEarliestField(): Uint8Array {
    const [address] = this.creation.oldestFrom(this.collections.first!.serial);
    return this.keyAt(address!);
  }

  /** Whether a key, or a field of a hash, has expired. */
  isDue({ expiresAtMs }: Pick<Item, 'expiresAtMs'>): boolean {
    return expiresAtMs !== NO_EXPIRY && this.commons.hasPassed(expiresAtMs);
  }

  /** Memory allocated for keys and values, in bytes. */
  get bytesReserved(): number {
    return this.cells.bytesReserved;
  }

  /** About how much memory the keys and values take, or would after a restart. */
  get memoryBytes(): number {
    const indexBytes = indexBytesOf(this.table.size, this.expiries.size);
    const cellBytes = this.bytesReserved - this.cells.slab.freeBytes;
    return cellBytes + indexBytes + this.collections.memoryBytes;
  }

  /** The size of the free cells between the keys, and between the off-heap hashes. */
  get gapBytes(): number {
    return this.cells.slab.freeBytes + this.collections.offHeap.slab.freeBytes;
  }

  /** The lengths of all keys and values, and `KEY_OVERHEAD_BYTES` for each key. It depends on nothing
   *  else, so it is the same on all nodes. */
  get dataBytes(): number {
    return this.bytes;
  }

  /** The number of keys ever created. It is part of the state: the next key gets the next number. */
  get keysCreated(): number {
    return this.commons.keysCreated;
  }

  /**
   * A signed 32-bit hash of every key, value, revision and serial. It is a sum with one share per
   * key, so it depends only on the content: a keyspace restored from a snapshot has the same digest
   * as the original.
   */
  get digest(): number {
    while (this.pending.count > 0) this.hashOldest();
    return this.sum;
  }

  has(key: Uint8Array): boolean {
    return this.find(key) !== NOWHERE;
  }

  /** Like `has`, but counts no work, so that only some of the nodes may call it. */
  hasWithoutCost(key: Uint8Array): boolean {
    return this.unlessDue(this.table.lookUp(key)) !== NOWHERE;
  }

  /** Whether the key is stored, even if it has expired. */
  isStored(key: Uint8Array): boolean {
    return this.findStored(key) !== NOWHERE;
  }

  get(key: Uint8Array): Item | undefined {
    const address = this.find(key);
    return address === NOWHERE ? undefined : new Item(this.cells, address);
  }

  /**
   * The value of a key as a byte string; undefined for a collection. Unlike `get`, it creates no object.
   * @param lengthMax a longer value counts as much work, but isn't copied, and reads as ''
   */
  value(key: Uint8Array, lengthMax = Number.POSITIVE_INFINITY): string | undefined {
    const address = this.find(key);
    if (address === NOWHERE || this.cells.type(address) !== ValueType.String) return undefined;
    const length = this.cells.valueLength(address);
    this.treeContext.work.measureBytes(length);
    return length > lengthMax ? '' : this.cells.value(address);
  }

  /** Like `get`, but counts no work, and also finds a key that has expired. */
  storedItem(key: Uint8Array, from = 0, to = key.length): Item | undefined {
    const address = this.table.find(this.table.hash(key, from, to), key, from, to);
    return address === NOWHERE ? undefined : new Item(this.cells, address);
  }

  /** Whether any key has a collection. */
  get hasCollections(): boolean {
    return this.collections.count > 0;
  }

  /** The type of a key's value; undefined if the key doesn't exist. */
  typeOf(key: Uint8Array): ValueType | undefined {
    const address = this.find(key);
    return address === NOWHERE ? undefined : typeIn(this.cells.type(address));
  }

  /** The collection of a key, which must have one. Packed elements are valid until the next change. */
  collection(key: Uint8Array): Stored {
    const { cells } = this;
    const address = this.find(key);
    const large = this.largeAt(address, shortLived);
    if (large !== undefined) return large;
    const from = cells.keyFrom(address) + key.length;
    return cells.bytes(address).subarray(from, from + cells.valueLength(address));
  }

  /** `CollectionTable.largeOf` for the key in this cell. */
  largeAt(address: Address, allocate?: Allocate): LargeCollection | undefined {
    return this.collections.largeOf(this.cells.serial(address), this.treeContext.epoch, allocate);
  }

  /**
   * Stores a key and its value, copying both from ranges of larger arrays. If the key has expired, it
   * must be removed first.
   * @param expiresAtMs later than the clock, or NO_EXPIRY.
   * @param large the tree of a large collection, whose value is then its summary
   * @param isHashedLater whether the hash of a long value may stay pending
   * @returns the serial of the key
   */
  set(
    key: Uint8Array,
    keyFrom: number,
    keyTo: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
    modRevision: Revision,
    expiresAtMs = NO_EXPIRY,
    type: ValueType = ValueType.String,
    large: LargeCollection | null = null,
    isHashedLater = false,
  ): number {
    const { cells, table } = this;
    const hash = table.hash(key, keyFrom, keyTo);
    const found = table.find(hash, key, keyFrom, keyTo);
    const valueBytes = valueTo - valueFrom;
    const code = large === null ? type : type + LARGE;
    const dataBytes = large === null ? valueBytes : large.bytes;
    const wasString = found === NOWHERE || cells.type(found) === ValueType.String;
    let address = found;
    let expiryBefore = NO_EXPIRY;
    if (found === NOWHERE) {
      const created = this.undo?.reclaimSerial(key, keyFrom, keyTo) ?? ++this.commons.keysCreated;
      address = cells.create(key, keyFrom, keyTo, valueBytes, created, expiresAtMs, code);
      this.bytes += KEY_OVERHEAD_BYTES + keyTo - keyFrom + dataBytes;
      table.add(hash, address);
      this.order.add(address, key, keyFrom, keyTo);
      if (created === this.commons.keysCreated) this.creation.append(address);
      else this.creation.insert(address);
    } else {
      if (this.watch !== null) this.watch.beforeChange(found);
      this.sum = (this.sum - cells.share(found)) | 0;
      this.bytes += dataBytes - (wasString ? cells.valueLength(found) : dataLength(cells, found));
      expiryBefore = cells.expiresAtMs(found);
      if (expiryBefore !== NO_EXPIRY && expiryBefore !== expiresAtMs) {
        this.expiries.remove(found, expiryBefore);
      }
      const isKept = this.isKept(found);
      address = isKept
        ? cells.create(key, keyFrom, keyTo, valueBytes, cells.serial(found), expiresAtMs, code)
        : cells.resize(found, valueBytes, expiresAtMs, code);
      if (address !== found) replaceCell(this.indexes, hash, found, address);
      if (address !== found && !isKept) cells.free(found);
    }
    if (expiresAtMs !== expiryBefore && expiresAtMs !== NO_EXPIRY) {
      this.expiries.add(address, expiresAtMs);
    }
    const serial = cells.serial(address);
    if (type !== ValueType.String) {
      const stored = large ?? partOf(value, valueFrom, valueTo);
      if (wasString) this.collections.add(serial, type, stored);
      else this.collections.update(serial, type, stored);
    } else if (!wasString) this.removeCollection(serial);
    cells.write(address, value, valueFrom, modRevision);
    const isPending = isHashedLater && valueBytes >= LONG_VALUE_BYTES;
    const content = isPending ? 0 : cells.murmur(address, itemCode(code, this.database));
    const share = itemShare(content, modRevision, serial, expiresAtMs);
    cells.setShare(address, share, isPending);
    this.sum = (this.sum + share) | 0;
    return serial;
  }

  /** Changes a part of the string of a key, which must exist (`editCell`). */
  edit(key: Uint8Array, edit: ValueEdit, at: Revision, expiresAtMs: number, maySum = false): Item {
    const { cells, database, indexes, undo } = this;
    const address = this.table.lookUp(key);
    this.watch?.beforeChange(address);
    this.bytes += edit.length - cells.valueLength(address);
    const before = cells.share(address);
    const now = editCell({ indexes, database, undo, address }, edit, at, expiresAtMs, maySum);
    this.sum = (this.sum - before + cells.share(now)) | 0;
    return new Item(cells, now);
  }

  /** Like `edit`, for the expiry time of a key of any type. @returns the serial of the key */
  setExpiry(key: Uint8Array, modRevision: Revision, expiresAtMs: number): number {
    const length = this.cells.valueLength(this.find(key));
    return this.edit(key, { length, patches: [] }, modRevision, expiresAtMs).serial;
  }

  get pending(): Pick<PendingHashes, 'bytes' | 'count'> {
    return this.cells.pending;
  }

  /** Computes the oldest pending hash. There must be one. */
  hashOldest(): void {
    const address = this.cells.pending.oldest;
    const difference = hashAgain(this.cells, address, this.database);
    // A cell that a savepoint keeps is not part of the sum.
    if (this.table.lookUp(this.keyAt(address)) === address) this.sum = (this.sum + difference) | 0;
  }

  /** Deletes the key even if it has expired.
   *  @param keepsCell whether the caller takes over its cell
   *  @returns whether it was stored */
  delete(key: Uint8Array, keepsCell = false): boolean {
    const { table } = this;
    const hash = table.hash(key, 0, key.length);
    const address = table.find(hash, key, 0, key.length);
    if (address === NOWHERE) return false;
    const isKept = keepsCell || this.isKept(address);
    this.unlink(hash, address, key, 0, key.length);
    if (!isKept) this.cells.free(address);
    return true;
  }

  /** Runs an action that may read the values of the keys that it deletes. */
  keepingDeleted(action: () => void): void {
    this.cells.keepingFreed(action);
  }

  /** The key with the earliest expiry time; there must be one. The bytes survive one change of the
   *  keyspace, such as deleting this key, but not a second one. */
  get earliestKey(): Uint8Array {
    return this.keyAt(this.expiries.first);
  }

  keyAt(address: Address): Uint8Array {
    const { cells } = this;
    const from = cells.keyFrom(address);
    return cells.bytes(address).subarray(from, from + cells.keyLength(address));
  }

  /**
   * Deletes all keys in constant time. A snapshot in progress keeps the old cells, which no longer
   * change.
   * @returns what `undoClear` needs
   */
  clear(): ClearedKeys {
    const { cells, collections, table, order, creation, expiries, sum, bytes, watch } = this;
    this.treeContext.retiredBytes += this.memoryBytes;
    this.watch = null;
    this.commons.holes.add(collections.treeBytes);
    this.takeOver(emptyParts(this.hashKey));
    const numbers = { digest: sum, dataBytes: bytes };
    const parts = { cells, table, order, creation, expiries, collections, ...numbers };
    this.undo?.keepCleared({ parts, watch });
    return { parts, watch };
  }

  // The next methods undo changes without a trace. A snapshot in progress (`walk`) must not advance
  // between a change and its undo.

  savepoint(start: UndoStart): CellUndo {
    const { cells, collections } = this;
    this.undo = new CellUndo(this, { cells, collections }, this.hashKey, start);
    return this.undo;
  }

  /** Whether a savepoint takes over this cell, which is about to be replaced or removed. */
  private isKept(address: Address): boolean {
    return this.undo?.keeps(address) === true;
  }

  undoClear({ parts, watch }: ClearedKeys): void {
    this.commons.holes.add(-parts.collections.treeBytes);
    this.takeOver(parts);
    this.watch = watch;
  }

  /** The content of a key's cell, for an undo; null if the key isn't stored. The value isn't copied, so
   *  it is valid only until the next change. */
  itemOf(key: Uint8Array): KeptItem | null {
    const address = this.findStored(key);
    return address === NOWHERE ? null : keptItemAt(this.cells, address, this.largeAt(address));
  }

  /** Restores a key to the state in which `itemOf` returned `item`. */
  putBack(key: Uint8Array, item: KeptItem | null): void {
    this.delete(key);
    if (item !== null) this.link(key, cellFor(this.cells, key, item, this.database), item.large);
  }

  /** Puts a complete cell back into all indexes. @returns false if its key has a cell already */
  link(key: Uint8Array, address: Address, large: LargeCollection | null): boolean {
    const { cells, table } = this;
    const hash = table.hash(key, 0, key.length);
    if (table.find(hash, key, 0, key.length) !== NOWHERE) return false;
    const item = new Item(cells, address);
    const { expiresAtMs, modRevision, serial, type } = item;
    if (type !== ValueType.String) this.collections.add(serial, type, large ?? item.valueBytes);
    table.add(hash, address);
    this.order.add(address, key, 0, key.length);
    this.creation.insert(address);
    if (expiresAtMs !== NO_EXPIRY) this.expiries.add(address, expiresAtMs);
    this.sum = (this.sum + cells.share(address)) | 0;
    this.bytes += KEY_OVERHEAD_BYTES + key.length + dataLength(cells, address);
    this.watch?.putBack(serial, modRevision);
    return true;
  }

  /** Resets the count of created keys, after those that were created since then have been removed
   *  again. */
  undoCreated(keysCreated: number): void {
    this.commons.keysCreated = keysCreated;
  }

  /**
   * Postpones sorting the keys until `arrange`, for a node that replays its log. The keyspace must
   * be empty.
   */
  postponeOrder(): void {
    assert(this.size === 0, () => `${this.size} keys are in order already`);
    this.order.postpone();
  }

  /** Continues the postponed sorting (`KeyOrder.arrange`), and then the emptying of sparse pages. Like
   *  `keepPace`, it may only be called between entries. */
  arrange(workMax: number): boolean {
    return this.order.arrange(workMax, this.treeContext.work) || this.compact(workMax);
  }

  /** Continues a sort, or empties sparse pages as fast as new ones are taken, for a node that is too busy
   *  for `arrange`. */
  keepPace(): void {
    const { owedWork } = this.cells.slab;
    if (this.order.isSorting) this.order.keepPace(this.treeContext.work);
    else if (owedWork > 0) this.compactKeys(Math.min(owedWork, ENTRY_COMPACTION_MAX));
    this.collections.keepPace(ENTRY_COMPACTION_MAX);
  }

  /** Like `arrange`, for a node that is short of memory: it also empties pages that have few gaps. */
  closeGaps(workMax: number): boolean {
    if (this.order.isSorting) return this.arrange(workMax);
    this.cells.slab.sweepThoroughly();
    this.collections.offHeap.slab.sweepThoroughly();
    return this.compact(workMax);
  }

  dropSpares(): void {
    this.cells.slab.spares.clear();
    this.collections.offHeap.slab.spares.clear();
  }

  private compact(workMax: number): boolean {
    return this.compactKeys(workMax) || this.collections.compact(workMax);
  }

  private compactKeys(workMax: number): boolean {
    const { slab } = this.cells;
    return slab.needsCompaction && slab.compact(workMax, (cell) => moveCell(this.indexes, cell));
  }

  /** The keys that haven't expired, as byte strings, in the order of their bytes: `start` or the first
   *  key after it, and those that follow. Nothing may change during the iteration. */
  *keysFrom(start: Uint8Array = EMPTY_BYTES): Generator<string, void> {
    for (const item of this.itemsWithPrefix(EMPTY_BYTES, start))
      if (!this.isDue(item)) yield item.key;
  }

  /** The items whose keys begin with `prefix`, in the order of their keys' bytes. Nothing may change
   *  during the iteration. @param start the least key; it begins with `prefix` */
  *itemsWithPrefix(prefix: Uint8Array, start = prefix): Generator<Item, void> {
    for (const address of this.order.withPrefix(prefix, start, this.treeContext.work))
      yield new Item(this.cells, address);
  }

  /** The items with a lower serial, newest first. Nothing may change during the iteration. */
  *createdBefore(serial: number): Generator<Item, void> {
    for (const address of this.creation.newestBelow(serial)) yield new Item(this.cells, address);
  }

  /** The item at this rank, where the oldest has rank 0. */
  itemAt(rank: number): Item | undefined {
    const address = this.creation.at(rank);
    return address === undefined ? undefined : new Item(this.cells, address);
  }

  /**
   * Starts a walk over the current cells, which may continue while they change. `watch` is called
   * before each change, until `unwatch` or `clear`. After `clear`, the walk keeps the old cells.
   */
  walk(watch: CellWatch): Pick<KeyspaceParts, 'cells' | 'creation' | 'collections'> {
    assert(this.watch === null, () => 'the keyspace is being walked already');
    this.watch = watch;
    this.treeContext.hold();
    return { cells: this.cells, creation: this.creation, collections: this.collections };
  }

  unwatch(watch: CellWatch): void {
    if (this.watch === watch) this.watch = null;
  }

  /** Hashes all keys and values again, to find memory corruption. */
  reread(findings: RereadFindings): Reread {
    const current = () => {
      const { treeContext, cells, collections, creation, database, table } = this;
      return { treeContext, cells, collections, creation, database, table };
    };
    return rereadKeys(current, findings);
  }

  /** The address of a key's cell, or NOWHERE if it is missing or has expired. Valid until the next
   *  change. */
  private find(key: Uint8Array): Address {
    return this.unlessDue(this.findStored(key));
  }

  private unlessDue(address: Address): Address {
    if (address === NOWHERE || !this.hasDue) return address;
    const expiresAtMs = this.cells.expiresAtMs(address);
    return expiresAtMs !== NO_EXPIRY && this.commons.hasPassed(expiresAtMs) ? NOWHERE : address;
  }

  private findStored(key: Uint8Array): Address {
    this.treeContext.work.measure(LOOKUP_UNITS + key.length / BYTES_PER_UNIT);
    return this.table.lookUp(key);
  }

  private unlink(hash: number, address: Address, key: Uint8Array, from: number, to: number): void {
    const { cells } = this;
    if (this.watch !== null) this.watch.beforeChange(address);
    const expiresAtMs = cells.expiresAtMs(address);
    if (expiresAtMs !== NO_EXPIRY) this.expiries.remove(address, expiresAtMs);
    this.table.remove(hash, address);
    this.creation.remove(cells.serial(address));
    this.sum = (this.sum - cells.share(address)) | 0;
    this.bytes -= KEY_OVERHEAD_BYTES + to - from + dataLength(cells, address);
    if (cells.type(address) !== ValueType.String) this.removeCollection(cells.serial(address));
    this.order.remove(address, key, from, to);
  }

  private removeCollection(serial: number): void {
    this.treeContext.retiredBytes += this.collections.treeBytesOf(serial);
    this.collections.remove(serial);
  }

  /** Precedes a `set` that replaces a key's whole value, instead of changing its elements. */
  retireValue(key: Uint8Array): void {
    const address = this.table.lookUp(key);
    if (address === NOWHERE) return;
    this.treeContext.retiredBytes += this.collections.treeBytesOf(this.cells.serial(address));
  }

  private get indexes(): Indexes {
    const { cells, creation, expiries, order, table } = this;
    return { cells, creation, expiries, order, table };
  }
}
