import { bytesOf } from '../../base/bytes.ts';
import type { LargeCollection } from '../collections/stored.ts';
import type { Savepoint } from '../savepoint.ts';
import { BYTES_PER_UNIT } from '../work.ts';
import type { Cells } from './cells.ts';
import type { ClearedKeys, Keyspace } from './keyspace.ts';
import type { Address } from './slab.ts';

/** The heap that an item of `serials` takes. */
const SERIAL_BYTES = 48;
// What paces the heartbeats (work.ts): removing or restoring a key, and letting go of a cell.
const KEY_UNITS = 2;
const CELL_UNITS = 1 / 8;

/** How things stood when a savepoint was opened. */
export interface UndoStart {
  readonly keysCreated: number;
  /** The revision of the current entry's changes, and whether it had any yet. */
  readonly entryRevision: number;
  readonly hasChanged: boolean;
}

/**
 * A savepoint of the keyspace. When a key changes for the first time, its cell is taken out of the
 * indexes, but neither freed nor overwritten. A rollback puts the cell back, so no value is copied or
 * hashed. New keys need no record, because their serials tell them apart.
 */
export class CellUndo implements Savepoint {
  /** The length of the kept keys and values that are older than the entry. */
  bytes = 0;
  private readonly keyspace: Keyspace;
  private readonly cells: Cells;
  private readonly outer: CellUndo | null;
  private readonly keysCreated: number;
  private readonly entryRevision: number;
  /** The kept cells, oldest first. A key may have two. */
  private readonly kept: Address[] = [];
  /** The trees of those that hold large collections. */
  private trees: Map<Address, LargeCollection> | null = null;
  /** The keys of which a cell with the entry's revision is kept. It is null if the entry had changed
   *  nothing before the savepoint, so that no such cell is needed. */
  private readonly serials: Set<number> | null;
  /** The keys before all were deleted. All later keys are new. */
  private cleared: ClearedKeys | null = null;

  constructor(
    keyspace: Keyspace,
    cells: Cells,
    { entryRevision, hasChanged, keysCreated }: UndoStart,
  ) {
    this.keyspace = keyspace;
    this.cells = cells;
    this.outer = keyspace.undo;
    this.keysCreated = keysCreated;
    this.entryRevision = entryRevision;
    this.serials = hasChanged ? new Set() : null;
  }

  /** The heap that this savepoint and the earlier ones take besides an address for each key. */
  get heapBytes(): number {
    return SERIAL_BYTES * (this.serials?.size ?? 0) + (this.outer?.heapBytes ?? 0);
  }

  /**
   * Offers a cell that is about to be replaced or removed.
   * @returns whether it is kept. Then the caller must neither change nor free it.
   */
  keeps(address: Address, tree: LargeCollection | undefined): boolean {
    if (this.cleared !== null) return false;
    const { cells, serials } = this;
    const serial = cells.serial(address);
    if (serial > this.keysCreated) return false;
    if (cells.modRevision(address) !== this.entryRevision)
      this.bytes += cells.keyLength(address) + cells.valueLength(address);
    else if (serials === null || serials.has(serial)) return false;
    else serials.add(serial);
    this.kept.push(address);
    if (tree !== undefined) {
      this.trees ??= new Map();
      this.trees.set(address, tree);
    }
    return true;
  }

  keepCleared(keys: ClearedKeys): void {
    this.cleared ??= keys;
  }

  commit(): void {
    const { cells, cleared, keyspace, outer, trees } = this;
    keyspace.undo = outer;
    for (const address of this.kept) {
      if (outer?.keeps(address, trees?.get(address)) !== true) cells.free(address);
      keyspace.age.work.pulse(CELL_UNITS);
    }
    if (cleared !== null) outer?.keepCleared(cleared);
  }

  /** The blocks of collections must have been rolled back before. */
  rollBack(): void {
    const { cells, cleared, kept, keysCreated, keyspace, trees } = this;
    keyspace.undo = null;
    if (cleared !== null) keyspace.undoClear(cleared);
    for (;;) {
      const [newest] = keyspace.createdBefore(Number.POSITIVE_INFINITY);
      if (newest === undefined || newest.serial <= keysCreated) break;
      keyspace.delete(this.paced(bytesOf(newest.key)));
    }
    keyspace.undoCreated(keysCreated);
    for (const address of kept) keyspace.delete(this.paced(keyspace.keyAt(address)));
    for (const address of kept) {
      const key = this.paced(keyspace.keyAt(address));
      if (!keyspace.link(key, address, trees?.get(address) ?? null)) cells.free(address);
    }
    keyspace.undo = this.outer;
  }

  /** Sends the heartbeats that are due for handling this key, and returns it. */
  private paced(key: Uint8Array): Uint8Array {
    this.keyspace.age.work.pulse(KEY_UNITS + key.length / BYTES_PER_UNIT);
    return key;
  }
}
