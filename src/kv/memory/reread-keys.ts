import { shortLived } from '../../base/bytes/arena.ts';
import { rereadLarge } from '../collections/reread-large.ts';
import type { TreeContext } from '../collections/tree-context.ts';
import { ValueType } from '../collections/value-type.ts';
import { hashContent, shareWith } from './cell-share.ts';
import type { CellTable } from './cell-table.ts';
import { type Cells, LARGE } from './cells.ts';
import type { CollectionTable } from './collection-table.ts';
import type { CreationOrder } from './creation-order.ts';
import { REREAD_BYTES, type Reread, type RereadFindings } from './reread.ts';
import type { Address } from './slab.ts';

/** The fixed cost of checking one key, expressed as the number of bytes that take as long to hash. */
const KEY_BYTES = 64;

/** The parts of a keyspace that have keys and values. */
export interface RereadParts {
  readonly treeContext: TreeContext;
  readonly cells: Cells;
  readonly creation: CreationOrder;
  readonly collections: Pick<CollectionTable, 'largeOf' | 'isOffHeap'>;
  readonly database: number;
  readonly table: CellTable;
}

/**
 * Hashes all keys and values again, in the order of creation, to find memory corruption. A key that a
 * look-up doesn't find counts as corrupt.
 * @param current returns the keyspace's current parts, because FLUSHALL replaces them
 */
export function* rereadKeys(current: () => RereadParts, findings: RereadFindings): Reread {
  let last = 0;
  for (let isOver = false; !isOver;) {
    const parts = current();
    const { treeContext, cells, collections, creation } = parts;
    isOver = true;
    let bytes = 0;
    let collection: Reread | null = null;
    for (const address of creation.oldestFrom(last + 1)) {
      findings.compare(shareInMemory(parts, address), cells.share(address));
      const serial = cells.serial(address);
      // The serial is corrupt, so the walk can't tell where to continue.
      if (serial <= last) return;
      last = serial;
      bytes += KEY_BYTES + cells.keyLength(address) + cells.valueLength(address);
      const elements = collections.largeOf(serial, treeContext.epoch, shortLived);
      if (elements !== undefined && collections.isOffHeap(serial)) {
        for (const readBytes of rereadLarge(false, elements, findings)) bytes += readBytes;
      } else if (elements !== undefined) {
        treeContext.hold();
        const { retiredBytes } = treeContext;
        findings.held = { bytes: elements.memoryBytes, retiredBytes, readBytes: 0 };
        const isList = cells.type(address) === ValueType.List + LARGE;
        collection = rereadLarge(isList, elements, findings);
      }
      isOver = bytes < REREAD_BYTES && collection === null;
      if (!isOver) break;
    }
    yield bytes;
    for (const readBytes of collection ?? []) {
      if (findings.held === null) break;
      findings.held.readBytes += readBytes;
      yield readBytes;
    }
    findings.held = null;
  }
}

/** What a cell adds to the state's hash, computed from its current bytes; 0 if a look-up doesn't find
 *  it. A value whose hash is pending has nothing to be compared with. */
function shareInMemory({ cells, database, table }: RereadParts, address: Address): number {
  const bytes = cells.bytes(address);
  const keyFrom = cells.keyFrom(address);
  const valueFrom = keyFrom + cells.keyLength(address);
  const valueTo = valueFrom + cells.valueLength(address);
  if (valueFrom < keyFrom || valueTo < valueFrom || valueTo > bytes.length) return 0;
  const hash = table.hash(bytes, keyFrom, valueFrom);
  if (table.find(hash, bytes, keyFrom, valueFrom) !== address) return 0;
  if (cells.pending.has(address)) return cells.share(address);
  return shareWith(cells, address, hashContent(cells, address, database));
}
