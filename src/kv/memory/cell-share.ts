import { viewOf } from '../../base/bytes/bytes.ts';
import { murmur3 } from '../murmur3.ts';
import { contentIn, itemCode, itemShare } from '../snapshot/state-hash.ts';
import type { Cells } from './cells.ts';
import type { Address } from './slab.ts';
import { wordSum } from './word-sum.ts';

/** The hash of a cell's key and value, computed from its bytes. */
export function hashContent(cells: Cells, address: Address, database: number): number {
  const code = itemCode(cells.type(address), database);
  if (!cells.isSummed(address)) return cells.murmur(address, code);
  const bytes = cells.bytes(address);
  const valueFrom = cells.valueFrom(address);
  const seed = murmur3(bytes, cells.keyFrom(address), valueFrom, code);
  return wordSum(viewOf(bytes), valueFrom, valueFrom + cells.valueLength(address), seed);
}

/** Replaces a stale hash in a cell's share. @returns by how much the share has changed */
export function hashAgain(cells: Cells, address: Address, database: number): number {
  const before = cells.share(address);
  const after = shareWith(cells, address, hashContent(cells, address, database));
  cells.setShare(address, after, false);
  return after - before;
}

/** The hash of a cell's key and value from which its share was made. It reads neither. */
export function storedContent(cells: Cells, address: Address): number {
  const [revision, serial] = [cells.modRevision(address), cells.serial(address)];
  return contentIn(cells.share(address), revision, serial, cells.expiresAtMs(address));
}

/** What a cell adds to the state's hash if its key and value have this hash. */
export function shareWith(cells: Cells, address: Address, content: number): number {
  const [revision, serial] = [cells.modRevision(address), cells.serial(address)];
  return itemShare(content, revision, serial, cells.expiresAtMs(address));
}
