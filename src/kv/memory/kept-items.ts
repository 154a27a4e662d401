import type { LargeCollection } from '../collections/stored.ts';
import { hashAgain } from './cell-share.ts';
import { type Cells, LARGE } from './cells.ts';
import { Item } from './item.ts';
import type { KeptItem } from './keyspace-parts.ts';
import type { Address } from './slab.ts';

/** The content of a cell. The value isn't copied. */
export function keptItemAt(
  cells: Cells,
  address: Address,
  large: LargeCollection | null = null,
): KeptItem {
  const { valueBytes: value, type, modRevision, serial, expiresAtMs } = new Item(cells, address);
  return { value, type, large, modRevision, serial, expiresAtMs };
}

/** Creates a complete cell with this content, which is in no index yet. */
export function cellFor(cells: Cells, key: Uint8Array, item: KeptItem, database: number): Address {
  const { value, modRevision, serial, expiresAtMs, type, large } = item;
  const code = large === null ? type : type + LARGE;
  const address = cells.create(key, 0, key.length, value.length, serial, expiresAtMs, code);
  cells.write(address, value, 0, modRevision);
  hashAgain(cells, address, database);
  return address;
}
