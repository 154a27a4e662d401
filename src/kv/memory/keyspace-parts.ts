import type { Revision } from '../../base/log/ids.ts';
import type { LargeCollection } from '../collections/stored.ts';
import type { ValueType } from '../collections/value-type.ts';
import { CellTable } from './cell-table.ts';
import { Cells } from './cells.ts';
import { CollectionTable } from './collection-table.ts';
import { CreationOrder } from './creation-order.ts';
import { ExpiryOrder } from './expiry-order.ts';
import type { HashKey } from './half-sip-hash.ts';
import { KeyOrder } from './key-order.ts';
import type { Address } from './slab.ts';

/* What a keyspace exchanges with snapshots and savepoints. */

/** An observer of cell changes. A snapshot in progress uses it to save the old content of cells. */
export interface CellWatch {
  /** Called before a cell is overwritten or freed. */
  beforeChange(address: Address): void;
  /** Called when an undo has restored a key that was changed or deleted. */
  putBack(serial: number, modRevision: Revision): void;
}

/** The content of a key's cell. */
export interface KeptItem {
  readonly value: Uint8Array;
  readonly type: ValueType;
  /** The tree of a large collection; null for a string or a small collection. */
  readonly large: LargeCollection | null;
  readonly modRevision: Revision;
  readonly serial: number;
  readonly expiresAtMs: number;
}

/** The keys that `clear` has removed, kept so that it can be undone. */
export interface ClearedKeys {
  readonly parts: KeyspaceParts;
  readonly watch: CellWatch | null;
}

/** The parts of a keyspace. */
export interface KeyspaceParts {
  readonly cells: Cells;
  readonly table: CellTable;
  readonly order: KeyOrder;
  readonly creation: CreationOrder;
  readonly expiries: ExpiryOrder;
  readonly collections: CollectionTable;
  readonly digest: number;
  readonly dataBytes: number;
}

export function emptyParts(hashKey: HashKey): KeyspaceParts {
  const cells = new Cells();
  const creation = new CreationOrder(cells);
  return {
    cells,
    table: new CellTable(cells, hashKey),
    order: new KeyOrder(cells, creation),
    creation,
    expiries: new ExpiryOrder(cells),
    collections: new CollectionTable(),
    digest: 0,
    dataBytes: 0,
  };
}
