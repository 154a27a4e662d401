import { assert } from '../../base/assert.ts';
import { shortLived } from '../../base/bytes/arena.ts';
import { bytesOf } from '../../base/bytes/bytes.ts';
import type { LargeCollection } from '../collections/stored.ts';
import type { Savepoint } from '../savepoint.ts';
import { BYTES_PER_UNIT } from '../work.ts';
import { CellList } from './cell-list.ts';
import type { Cells } from './cells.ts';
import type { CollectionTable } from './collection-table.ts';
import { EditUndo, isSmallEdit } from './edit-undo.ts';
import type { HashKey } from './half-sip-hash.ts';
import { Item } from './item.ts';
import type { Keyspace } from './keyspace.ts';
import type { ClearedKeys } from './keyspace-parts.ts';
import { type Address, NOWHERE } from './slab.ts';
import type { ValueEdit } from './value-edit.ts';

/** The heap that an item of `serials` takes. */
const SERIAL_BYTES = 48;
// What paces the heartbeats (work.ts): removing or restoring a key, and letting go of a cell.
const KEY_UNITS = 2;
const CELL_UNITS = 1 / 8;

const endsOutOfOrder = (): string => 'a savepoint ends twice, or before a savepoint within it';
const isReplacedTwice = (): string => 'a savepoint is offered a cell that was replaced already';
const isNotRestored = (): string => 'a rollback has not restored the number and size of the keys';

/** How things stood when a savepoint was opened. */
export interface UndoStart {
  readonly keysCreated: number;
  /** The revision of the current entry's changes, and whether it had any yet. */
  readonly entryRevision: number;
  readonly hasChanged: boolean;
  /** The rule of that name (rules.ts). */
  readonly stableSerials: boolean;
}

/**
 * A savepoint of the keyspace. When a key changes for the first time, its cell is taken out of the
 * indexes, but neither freed nor overwritten. A rollback puts the cell back, so no value is copied or
 * hashed. New keys need no record, because their serials tell them apart. A small edit of a long value
 * is made in place, and only the bytes that it overwrites are saved (`savesEdit`).
 *
 * The kept cells also tell which keys existed before the entry. If such a key is deleted and created
 * again, it gets its serial back (`reclaimSerial`). So it keeps its place in every running scan.
 *
 * Invariants. An *old* key is one that existed when this savepoint was opened.
 *
 * 1. **Savepoints end once, the innermost first.** Only the innermost one is offered cells: by the
 *    keyspace, or by a nested savepoint that is being committed.
 * 2. **A rollback finds every key that was created since.** Its serial is above `keysCreated`, unless it
 *    got its serial back. Then it is in `recreated`, or `kept` has a cell of it.
 * 3. **The first cell of an old key in `kept` is its version at the opening,** after `edits` is undone.
 *    Every old key that has changed before a flush has such a cell. `needs` can't always tell whether a
 *    cell with the entry's revision is that version, so it may keep a second cell. A rollback links the
 *    first and frees the second.
 * 4. **A kept cell is in no index, and nothing changes it.** The exception is a cell in `edits`, which is
 *    still the key's cell until `isReplaced` is set. After that, it is never offered again.
 * 5. **Each kept cell has one owner.** At the end it is linked again, passed to `outer` or freed, unless
 *    it is still the key's cell. `takeTree` hands out its tree only once.
 * 6. **After a flush, nothing more is kept.** `cleared` has the keyspace as it was before the flush, and
 *    all kept cells belong to that one. A rollback restores it first.
 *
 * So a rollback restores the keyspace exactly. Assertions check 1 and the end of 4 directly. They check
 * 2, 3 and 6 by their result: the number and the size of the keys. Comparing the digest would cost
 * pending hashes, so only test/kv/memory/cell-undo.test.ts does that.
 */
export class CellUndo implements Savepoint {
  /** The length of the kept keys and values that are older than the entry. */
  bytes = 0;
  private readonly keyspace: Keyspace;
  private readonly cells: Cells;
  private readonly collections: CollectionTable;
  private readonly hashKey: HashKey;
  private readonly outer: CellUndo | null;
  private readonly stableSerials: boolean;
  private readonly keysCreated: number;
  private readonly entryRevision: number;
  /** The keyspace's `storedSize` and `dataBytes` at the opening. Only an assertion reads them. */
  private readonly storedSize: number;
  private readonly dataBytes: number;
  /** The kept cells, oldest first. A key may have two. */
  private readonly kept: CellList;
  /** For each kept cell of a large collection: its tree, or the cell of its off-heap hash. */
  private trees: Map<Address, LargeCollection | Address | undefined> | null = null;
  /** Those that were edited in place, and what takes that back. */
  private edits: Map<Address, EditUndo> | null = null;
  /** The keys of which a cell with the entry's revision is kept. It is null if the entry had changed
   *  nothing before the savepoint, so that no such cell is needed. */
  private readonly serials: Set<number> | null;
  /** The keys that got their serials back, by their cells from before the entry. A rollback deletes them,
   *  like new keys. Without `serials`, they need no record, because `kept` has them all. */
  private recreated: CellList | null = null;
  /** The keys before all were deleted. All later keys are new. */
  private cleared: ClearedKeys | null = null;

  constructor(
    keyspace: Keyspace,
    { cells, collections }: { readonly cells: Cells; readonly collections: CollectionTable },
    hashKey: HashKey,
    { entryRevision, hasChanged, keysCreated, stableSerials }: UndoStart,
  ) {
    this.keyspace = keyspace;
    this.cells = cells;
    this.collections = collections;
    this.hashKey = hashKey;
    this.outer = keyspace.undo;
    this.stableSerials = stableSerials;
    this.kept = new CellList(cells, hashKey, keyspace.treeContext.work);
    this.keysCreated = keysCreated;
    this.entryRevision = entryRevision;
    this.storedSize = keyspace.storedSize;
    this.dataBytes = keyspace.dataBytes;
    this.serials = hasChanged ? new Set() : null;
  }

  /** The heap that this savepoint and the earlier ones take besides an address for each key. */
  get heapBytes(): number {
    return SERIAL_BYTES * (this.serials?.size ?? 0) + (this.outer?.heapBytes ?? 0);
  }

  /**
   * Offers a cell that is about to be replaced or removed.
   * @param nested the savepoint that has kept the cell so far; null if it is still the key's cell
   * @returns whether it is kept. Then the caller must neither change nor free it.
   */
  keeps(address: Address, nested: CellUndo | null = null): boolean {
    if (this.cleared !== null) return false;
    const isNeeded = this.needs(address);
    const edits = this.edits?.get(address);
    if (edits !== undefined) {
      assert(!edits.isReplaced, isReplacedTwice);
      edits.isReplaced = true;
      return true;
    }
    if (!isNeeded) return false;
    this.kept.add(address);
    const tree =
      nested === null
        ? this.collections.hold(this.cells.serial(address))
        : nested.takeTree(address);
    if (tree !== undefined) {
      this.trees ??= new Map();
      this.trees.set(address, tree);
    }
    return true;
  }

  private takeTree(address: Address): LargeCollection | Address | undefined {
    const tree = this.trees?.get(address);
    if (tree !== undefined) this.trees?.set(address, undefined);
    return tree;
  }

  /** Releases the tree of a kept cell. @returns the tree, or a short-lived copy of an off-heap hash */
  private restoreTree(address: Address): LargeCollection | null {
    const tree = this.takeTree(address) ?? null;
    if (typeof tree !== 'number') return tree;
    const { offHeap } = this.collections;
    const copy = offHeap.copyOf(tree, this.keyspace.treeContext.epoch, shortLived);
    offHeap.free(tree);
    return copy;
  }

  /**
   * Offers an edit of a cell, instead of the cell.
   * @returns whether the edit may be made in place. Otherwise the caller must offer the cell.
   */
  savesEdit(address: Address, edit: ValueEdit): boolean {
    if (this.cleared !== null) return true;
    const { cells } = this;
    const savedBytes = this.edits?.get(address)?.savedBytes ?? 0;
    if (!isSmallEdit(edit, cells.valueLength(address), savedBytes)) return false;
    if (this.needs(address) && !this.edits?.has(address))
      this.keepEdited(address, new EditUndo(cells, address));
    this.edits?.get(address)?.save(edit);
    return true;
  }

  private keepEdited(address: Address, edits: EditUndo): void {
    this.kept.add(address);
    this.edits ??= new Map();
    this.edits.set(address, edits);
  }

  /** Whether a rollback may need this version of a key, which is then counted. Nodes differ in what they
   *  edit in place, so an edit counts like a kept cell. */
  private needs(
    address: Address,
    modRevision: number = this.cells.modRevision(address),
    valueLength: number = this.cells.valueLength(address),
  ): boolean {
    const { cells, serials } = this;
    const serial = cells.serial(address);
    if (serial > this.keysCreated) return false;
    if (modRevision !== this.entryRevision) this.bytes += cells.keyLength(address) + valueLength;
    else if (serials === null || serials.has(serial)) return false;
    else if (this.recreated?.hasKeyOf(address)) return false;
    else serials.add(serial);
    return true;
  }

  /** Like `keeps`, for a cell that a nested savepoint has let be edited in place. */
  private keepsEdits(address: Address, later: EditUndo, nested: CellUndo): boolean {
    if (this.cleared !== null) return false;
    const isNeeded = this.needs(address, later.modRevision, later.valueLength);
    // The cell may also stand for the key's second version.
    if (nested.serials?.has(this.cells.serial(address))) this.needs(address, this.entryRevision);
    const edits = this.edits?.get(address);
    if (edits !== undefined) edits.absorb(later);
    else if (isNeeded) this.keepEdited(address, later);
    return isNeeded || edits !== undefined;
  }

  /**
   * Call it for a key that is about to be created.
   * @returns the serial that key[from, to) had before the entry; null if the key was missing or had
   *   expired then, or if the database was flushed since
   */
  reclaimSerial(key: Uint8Array, from: number, to: number): number | null {
    if (!this.stableSerials) return null;
    let oldest = NOWHERE;
    let keysCreated = 0;
    for (let undo: CellUndo | null = this; undo !== null; undo = undo.outer) {
      if (undo.cleared !== null) return null;
      const found = undo.kept.find(key, from, to);
      if (found !== NOWHERE) oldest = found;
      keysCreated = undo.keysCreated;
    }
    if (oldest === NOWHERE) return null;
    const item = new Item(this.cells, oldest);
    if (item.serial > keysCreated || this.keyspace.isDue(item)) return null;
    this.noteRecreated(oldest);
    return item.serial;
  }

  private noteRecreated(address: Address): void {
    if (this.serials === null) return;
    this.recreated ??= new CellList(this.cells, this.hashKey, this.keyspace.treeContext.work);
    if (!this.recreated.hasKeyOf(address)) this.recreated.add(address);
  }

  keepCleared(keys: ClearedKeys): void {
    this.cleared ??= keys;
  }

  commit(): void {
    const { cells, cleared, keyspace, outer } = this;
    assert(keyspace.undo === this, endsOutOfOrder);
    keyspace.undo = outer;
    for (const address of this.kept.addresses) {
      const edits = this.edits?.get(address);
      const isKept =
        edits === undefined
          ? outer?.keeps(address, this)
          : outer?.keepsEdits(address, edits, this) || !edits.isReplaced;
      if (isKept !== true) cells.free(address);
      const tree = this.takeTree(address);
      if (typeof tree === 'number') this.collections.offHeap.free(tree);
      keyspace.treeContext.work.keepAlive(CELL_UNITS);
    }
    // Only now, or the outer savepoint would refuse the cells that these keys had before.
    for (const address of this.recreated?.addresses ?? []) {
      outer?.noteRecreated(address);
      keyspace.treeContext.work.keepAlive(CELL_UNITS);
    }
    if (cleared !== null) outer?.keepCleared(cleared);
  }

  /** The blocks of collections must have been rolled back before. */
  rollBack(): void {
    const { cells, cleared, keysCreated, keyspace } = this;
    const kept = this.kept.addresses;
    assert(keyspace.undo === this, endsOutOfOrder);
    keyspace.undo = null;
    if (cleared !== null) keyspace.undoClear(cleared);
    for (const [address, edits] of this.edits ?? []) {
      if (!edits.isReplaced) keyspace.delete(this.paced(keyspace.keyAt(address)), true);
      edits.rollBack(keyspace.treeContext.work);
    }
    for (;;) {
      const [newest] = keyspace.createdBefore(Number.POSITIVE_INFINITY);
      if (newest === undefined || newest.serial <= keysCreated) break;
      keyspace.delete(this.paced(bytesOf(newest.key)));
    }
    keyspace.undoCreated(keysCreated);
    for (const changed of [this.recreated?.addresses ?? [], kept])
      for (const address of changed) keyspace.delete(this.paced(keyspace.keyAt(address)));
    for (const address of kept) {
      const key = this.paced(keyspace.keyAt(address));
      if (!keyspace.link(key, address, this.restoreTree(address))) cells.free(address);
    }
    const { dataBytes, storedSize } = keyspace;
    assert(storedSize === this.storedSize && dataBytes === this.dataBytes, isNotRestored);
    keyspace.undo = this.outer;
  }

  /** Sends the heartbeats that are due for handling this key, and returns it. */
  private paced(key: Uint8Array): Uint8Array {
    this.keyspace.treeContext.work.keepAlive(KEY_UNITS + key.length / BYTES_PER_UNIT);
    return key;
  }
}
