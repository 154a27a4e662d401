import type { Work } from '../work.ts';
import { BTree } from './b-tree.ts';
import type { Cells } from './cells.ts';
import type { CreationOrder } from './creation-order.ts';
import type { Address } from './slab.ts';

/** Adding a cell to the tree costs as much as visiting this many cells. */
const ADD_UNITS = 16;
/** What a comparison of keys adds to the pace of heartbeats (work.ts). */
const COMPARED_UNITS = 1 / 8;
/** A value above every serial, which means that all cells are in the tree. */
const ALL = Number.POSITIVE_INFINITY;

/**
 * The order of the keys: a tree that can be built later.
 *
 * Adding a key to the tree costs more than everything else that a new key needs, because it
 * compares about twenty keys all over the memory. While a node starts or replays its log, no command
 * needs the order. So the cells are added afterwards, in slices between commands.
 */
export class KeyOrder {
  private readonly cells: Cells;
  private readonly creation: CreationOrder;
  private readonly tree: BTree;
  /** The tree contains exactly the cells up to this serial. */
  private upTo = ALL;

  /** @param creation all cells in the order of creation, from which the tree is built */
  constructor(cells: Cells, creation: CreationOrder) {
    this.cells = cells;
    this.creation = creation;
    this.tree = new BTree(cells);
  }

  /** Postpones sorting until `arrange`. The tree must be empty. */
  postpone(): void {
    this.upTo = 0;
  }

  /** Adds the cell of key[from, to), which must be new. */
  add(address: Address, key: Uint8Array, from: number, to: number): void {
    if (this.isInTree(address)) this.tree.add(address, key, from, to);
  }

  /** Replaces the address of key[from, to), which must exist. */
  move(before: Address, after: Address, key: Uint8Array, from: number, to: number): void {
    if (this.isInTree(before)) this.tree.move(after, key, from, to);
  }

  /** Removes key[from, to), whose cell must not have been freed yet. */
  remove(address: Address, key: Uint8Array, from: number, to: number): void {
    if (this.isInTree(address)) this.tree.remove(key, from, to);
  }

  /**
   * The cells in key order, starting at key[from, to) or the first key after it. If sorting was
   * postponed, it happens first. Nothing may change during the iteration.
   */
  notBelow(key: Uint8Array, from: number, to: number): Generator<Address, void> {
    this.arrange(Number.POSITIVE_INFINITY);
    return this.tree.notBelow(key, from, to);
  }

  /** The cells whose keys begin with `prefix`, in key order. If sorting was postponed, only these are
   *  sorted: there may be millions of others. Nothing may change during the iteration. */
  *withPrefix(prefix: Uint8Array, work: Work): Generator<Address, void> {
    const { cells, creation, tree } = this;
    if (this.upTo === ALL) {
      for (const address of tree.notBelow(prefix, 0, prefix.length)) {
        if (!cells.hasPrefix(address, prefix)) return;
        yield address;
      }
      return;
    }
    const found: Address[] = [];
    for (const address of creation.oldestFrom(0)) {
      if (cells.hasPrefix(address, prefix)) found.push(address);
      work.pulse(COMPARED_UNITS);
    }
    yield* found.sort((a, b) => {
      work.pulse(COMPARED_UNITS);
      return cells.compareKeys(a, b);
    });
  }

  /**
   * Continues the postponed sorting.
   * @param workMax the approximate amount of work, in cells.
   * @returns whether there is more to do.
   */
  arrange(workMax: number): boolean {
    if (this.upTo === ALL) return false;
    const { cells, creation, tree } = this;
    let work = 0;
    for (const address of creation.oldestFrom(this.upTo + 1)) {
      if (work >= workMax) return true;
      const from = cells.keyFrom(address);
      tree.add(address, cells.bytes(address), from, from + cells.keyLength(address));
      this.upTo = cells.serial(address);
      work += ADD_UNITS;
    }
    this.upTo = ALL;
    return false;
  }

  private isInTree(address: Address): boolean {
    return this.upTo === ALL || this.cells.serial(address) <= this.upTo;
  }
}
