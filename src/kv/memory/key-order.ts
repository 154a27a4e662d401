import { SORT_UNITS_PER_ENTRY } from '../../base/shares.ts';
import type { Work } from '../work.ts';
import { BTree } from './b-tree.ts';
import type { Cells } from './cells.ts';
import type { CreationOrder } from './creation-order.ts';
import { NumberList } from './number-list.ts';
import { RadixSort, type Slices } from './radix-sort.ts';
import { type Address, NOWHERE } from './slab.ts';

// Costs, in the units of radix-sort.ts. Sorting takes about 30 for each key.
const TREE_CHANGE_UNITS = 128;
const FREE_UNITS = 8;
/** How many of these units make one of kv/work.ts, and one of `arrange`. */
const UNITS_PER_WORK = 128;
const UNITS_PER_CELL = 4;
const COLLECTED_PER_SLICE = 256;

/**
 * The order of the keys: a tree that can be built later.
 *
 * Adding a key to the tree costs more than everything else that a new key needs. So a node that loads a
 * snapshot or replays its log postpones the order, and then sorts all keys at once, in slices between
 * entries. A command that needs the order finishes the sort first. That isn't counted as its work, so its
 * reply is the same on all nodes.
 *
 * Keys change during the sort. Those changes are recorded, and repeated in the tree at the end. Until
 * then no cell is freed, so that the sort can read every key. Each change pays for more work than it
 * causes, and for the memory that it holds, so the sort ends under any load.
 */
export class KeyOrder {
  private readonly cells: Cells;
  private readonly creation: CreationOrder;
  /** Null until the keys are sorted. */
  private tree: BTree | null;
  /** The sort in progress. */
  private sorting: Slices | null = null;
  /** The sort has collected the cells from this serial on, so it must be told of their changes. */
  private collectedFrom = Number.POSITIVE_INFINITY;
  /** For each of those changes, the key's cell before and after it, or NOWHERE. */
  private changes = new NumberList();
  private owedUnits = 0;

  /** @param creation all cells in the order of creation, from which the tree is built */
  constructor(cells: Cells, creation: CreationOrder) {
    this.cells = cells;
    this.creation = creation;
    this.tree = new BTree(cells);
  }

  get isSorting(): boolean {
    return this.sorting !== null;
  }

  /** Postpones sorting until `arrange`, or until the order is read. */
  postpone(): void {
    this.tree = null;
  }

  /** Adds the cell of key[from, to), which must be new. */
  add(address: Address, key: Uint8Array, from: number, to: number): void {
    if (this.tree === null) this.record(NOWHERE, address);
    else this.tree.add(address, key, from, to);
  }

  /** Replaces the address of key[from, to), which must exist. */
  move(before: Address, after: Address, key: Uint8Array, from: number, to: number): void {
    if (this.tree === null) this.record(before, after);
    else this.tree.move(after, key, from, to);
  }

  /** Removes key[from, to), whose cell must not have been freed yet. */
  remove(address: Address, key: Uint8Array, from: number, to: number): void {
    if (this.tree === null) this.record(address, NOWHERE);
    else this.tree.remove(key, from, to);
  }

  /** The cells whose keys begin with `prefix`, in key order. Nothing may change during the iteration.
   *  @param start the least key; it begins with `prefix` */
  *withPrefix(prefix: Uint8Array, start: Uint8Array, work: Work): Generator<Address, void> {
    if (this.tree === null) this.advance(Number.POSITIVE_INFINITY, work);
    for (const address of this.tree!.notBelow(start, 0, start.length)) {
      if (!this.cells.hasPrefix(address, prefix)) return;
      yield address;
    }
  }

  /**
   * Begins or continues the postponed sorting.
   * @param workMax the approximate amount of work, in cells.
   * @returns whether there is more to do.
   */
  arrange(workMax: number, work: Work): boolean {
    if (this.tree === null || this.isSorting) this.advance(UNITS_PER_CELL * workMax, work);
    return this.isSorting;
  }

  /** Does an entry's share of the sort in progress. */
  keepPace(work: Work): void {
    this.owedUnits += SORT_UNITS_PER_ENTRY;
    this.owedUnits -= this.advance(this.owedUnits, work);
  }

  /** Sorts, with heartbeats. @returns the units done */
  private advance(unitsMax: number, work: Work): number {
    this.sorting ??= this.sort();
    let units = 0;
    while (units < unitsMax) {
      const slice = this.sorting.next();
      if (slice.done) {
        this.sorting = null;
        break;
      }
      units += slice.value;
      work.keepAlive(slice.value / UNITS_PER_WORK);
    }
    return units;
  }

  private record(before: Address, after: Address): void {
    if (this.sorting === null) return;
    const { cells, changes } = this;
    this.owedUnits += 2 * TREE_CHANGE_UNITS;
    if (before !== NOWHERE) this.owedUnits += cells.keyLength(before) + cells.valueLength(before);
    if (cells.serial(before === NOWHERE ? after : before) < this.collectedFrom) return;
    changes.push(before);
    changes.push(after);
  }

  private *sort(): Slices {
    const { cells } = this;
    cells.deferFrees();
    const addresses = yield* this.collect();
    yield* new RadixSort(cells, addresses).run();
    const tree = yield* BTree.ofSorted(cells, addresses);
    yield* this.repeatChanges(tree);
    this.tree = tree;
    for (const address of cells.takeDeferredFrees()) {
      cells.free(address);
      yield FREE_UNITS;
    }
  }

  /** Lists the cells from the newest to the oldest, so that keys created meanwhile count as changes. */
  private *collect(): Slices<Int32Array> {
    const addresses = new Int32Array(this.creation.size);
    let at = addresses.length;
    while (this.collectedFrom > 0) {
      const end = at - COLLECTED_PER_SLICE;
      for (const address of this.creation.newestBelow(this.collectedFrom)) {
        addresses[--at] = address;
        if (at === end) break;
      }
      this.collectedFrom = at === end ? this.cells.serial(addresses[at]!) : 0;
      yield 2 * (end + COLLECTED_PER_SLICE - at);
    }
    return addresses.subarray(at);
  }

  private *repeatChanges(tree: BTree): Slices {
    const { cells } = this;
    for (let { values } = this.changes; values.length > 0; { values } = this.changes) {
      this.changes = new NumberList();
      for (let at = 0; at < values.length; at += 2) {
        const [before, after] = [values[at]!, values[at + 1]!];
        const address = before === NOWHERE ? after : before;
        const key = cells.bytes(address);
        const from = cells.keyFrom(address);
        const to = from + cells.keyLength(address);
        if (before === NOWHERE) tree.add(after, key, from, to);
        else if (after === NOWHERE) tree.remove(key, from, to);
        else tree.move(after, key, from, to);
        yield TREE_CHANGE_UNITS;
      }
    }
  }
}
