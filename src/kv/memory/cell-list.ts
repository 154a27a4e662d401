import { BYTES_PER_UNIT, type Work } from '../work.ts';
import { CellTable } from './cell-table.ts';
import type { Cells } from './cells.ts';
import type { HashKey } from './half-sip-hash.ts';
import { type Address, NOWHERE } from './slab.ts';

/** A list of at most this many cells is searched without a hash table. */
const COMPARED_MAX = 16;
/** What paces the heartbeats (work.ts): adding a cell to the hash table. */
const INDEX_UNITS = 1 / 4;

/**
 * A list of cells that can be searched by key. It builds its hash table only when it is searched, and
 * holds no names on the heap. Its cells must be neither changed nor freed while it is in use.
 */
export class CellList {
  /** The cells in the order in which they were added. Several may have the same key. */
  readonly addresses: Address[] = [];
  private readonly cells: Cells;
  private readonly hashKey: HashKey;
  private readonly work: Work;
  private table: CellTable | null = null;
  /** How many of the addresses the table covers. */
  private indexed = 0;

  constructor(cells: Cells, hashKey: HashKey, work: Work) {
    this.cells = cells;
    this.hashKey = hashKey;
    this.work = work;
  }

  add(address: Address): void {
    this.addresses.push(address);
  }

  /** The first cell of key[from, to), or NOWHERE. */
  find(key: Uint8Array, from: number, to: number): Address {
    const { addresses, cells } = this;
    if (addresses.length > COMPARED_MAX) {
      const table = this.completeTable();
      return table.find(table.hash(key, from, to), key, from, to);
    }
    for (const address of addresses) if (cells.hasKey(address, key, from, to)) return address;
    return NOWHERE;
  }

  /** Whether the list has a cell with the same key as this one. */
  hasKeyOf(address: Address): boolean {
    const { cells } = this;
    const from = cells.keyFrom(address);
    return this.find(cells.bytes(address), from, from + cells.keyLength(address)) !== NOWHERE;
  }

  private completeTable(): CellTable {
    const { addresses, cells } = this;
    this.table ??= new CellTable(cells, this.hashKey);
    const { table } = this;
    while (this.indexed < addresses.length) {
      const address = addresses[this.indexed++]!;
      const key = cells.bytes(address);
      const from = cells.keyFrom(address);
      const to = from + cells.keyLength(address);
      const hash = table.hash(key, from, to);
      if (table.find(hash, key, from, to) === NOWHERE) table.add(hash, address);
      this.work.keepAlive(INDEX_UNITS + (to - from) / BYTES_PER_UNIT);
    }
    return table;
  }
}
