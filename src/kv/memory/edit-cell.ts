import type { Revision } from '../../base/log/ids.ts';
import { hashAgain, shareWith, storedContent } from './cell-share.ts';
import type { CellUndo } from './cell-undo.ts';
import { NO_EXPIRY } from './cells.ts';
import { type Indexes, replaceCell } from './move-cell.ts';
import type { Address } from './slab.ts';
import { LONG_VALUE_BYTES, type ValueEdit } from './value-edit.ts';
import { partOfSum, SUMMED_BYTES_MIN, touchedBy } from './word-sum.ts';

/** The key to be edited, and where it is. */
export interface EditedKey {
  readonly indexes: Indexes;
  readonly database: number;
  readonly undo: CellUndo | null;
  readonly address: Address;
}

/**
 * Changes a part of a key's value, its expiry time, or both. The cost doesn't depend on the length of the
 * value, unless the value outgrows its cell.
 * @param maySum whether a long string is hashed as a sum from now on (word-sum.ts)
 * @returns the cell that the key has now
 */
export function editCell(
  { indexes, database, undo, address: found }: EditedKey,
  edit: ValueEdit,
  modRevision: Revision,
  expiresAtMs: number,
  maySum: boolean,
): Address {
  const { cells, expiries, table } = indexes;
  const { length } = edit;
  const lengthBefore = cells.valueLength(found);
  const expiryBefore = cells.expiresAtMs(found);
  const isChanged = length !== lengthBefore || edit.patches.length > 0;
  const wasSummed = cells.isSummed(found);
  const isSummed = wasSummed || (maySum && isChanged && length >= SUMMED_BYTES_MIN);
  const isStale = (isChanged && !wasSummed) || cells.pending.has(found);
  const touched = isChanged && !isStale ? touchedBy(edit, lengthBefore) : null;
  const touchedSum = (cell: Address) =>
    touched === null
      ? 0
      : partOfSum(cells.bytes(cell), cells.valueFrom(cell), cells.valueLength(cell), touched);
  const untouched = storedContent(cells, found) - touchedSum(found);
  const fits = length >= lengthBefore && cells.hasRoom(found, length, expiresAtMs);
  const isKept = undo !== null && !(fits && undo.savesEdit(found, edit)) && undo.keeps(found);

  if (expiryBefore !== expiresAtMs && expiryBefore !== NO_EXPIRY)
    expiries.remove(found, expiryBefore);
  const address = fits && !isKept ? found : cells.copyForEdit(found, length, expiresAtMs);
  cells.edit(address, edit, modRevision, expiresAtMs);
  cells.setSummed(address, isSummed);
  if (address !== found) {
    const hash = table.hash(cells.bytes(found), cells.keyFrom(found), cells.valueFrom(found));
    replaceCell(indexes, hash, found, address);
    if (!isKept) cells.free(found);
  }
  if (expiryBefore !== expiresAtMs && expiresAtMs !== NO_EXPIRY) expiries.add(address, expiresAtMs);

  const content = (untouched + touchedSum(address)) | 0;
  if (isStale && length < LONG_VALUE_BYTES) hashAgain(cells, address, database);
  else cells.setShare(address, shareWith(cells, address, content), isStale);
  return address;
}
