import type { Revision } from '../../base/log/ids.ts';
import type { Work } from '../work.ts';
import type { Cells } from './cells.ts';
import type { Address } from './slab.ts';
import { LONG_VALUE_BYTES, type Patch, type ValueEdit } from './value-edit.ts';

/** The heap that a saved patch takes besides its bytes. */
const PATCH_BYTES = 256;

/** Whether an edit changes so little of a value that saving those bytes beats keeping the whole cell.
 *  @param savedBytes the heap that earlier edits of the value take. So undoing them all never takes more
 *    memory than a copy would. */
export function isSmallEdit({ patches }: ValueEdit, length: number, savedBytes: number): boolean {
  if (length < LONG_VALUE_BYTES) return false;
  return patches.reduce((sum, { bytes }) => sum + PATCH_BYTES + bytes.length, savedBytes) < length;
}

/** Takes back the edits that one cell has had in place since a savepoint. */
export class EditUndo {
  readonly modRevision: Revision;
  readonly valueLength: number;
  /** Whether the key was deleted after the edits, or has got another cell. */
  isReplaced = false;
  /** The heap that the saved bytes take. */
  savedBytes = 0;
  private readonly cells: Cells;
  private readonly address: Address;
  private readonly expiresAtMs: number;
  private readonly share: number;
  private readonly wasPending: boolean;
  private readonly wasSummed: boolean;
  /** The bytes that were overwritten, oldest first. */
  private readonly saved: Patch[] = [];

  constructor(cells: Cells, address: Address) {
    this.modRevision = cells.modRevision(address);
    this.valueLength = cells.valueLength(address);
    this.cells = cells;
    this.address = address;
    this.expiresAtMs = cells.expiresAtMs(address);
    this.share = cells.share(address);
    this.wasPending = cells.pending.has(address);
    this.wasSummed = cells.isSummed(address);
  }

  /** Saves the bytes that an edit is about to overwrite. */
  save({ patches }: ValueEdit): void {
    const page = this.cells.bytes(this.address);
    const from = this.cells.valueFrom(this.address);
    for (const { offset, bytes } of patches) {
      const end = Math.min(offset + bytes.length, this.valueLength);
      if (offset < end) this.add({ offset, bytes: page.slice(from + offset, from + end) });
    }
  }

  /** Takes over the edits of a nested savepoint that is committed. */
  absorb(later: EditUndo): void {
    for (const patch of later.saved) if (patch.offset < this.valueLength) this.add(patch);
    this.isReplaced = later.isReplaced;
  }

  /** Restores the cell, which must be in no index. */
  rollBack(work: Work): void {
    const { address, cells, valueLength } = this;
    const page = cells.bytes(address);
    const from = cells.valueFrom(address);
    for (const { offset, bytes } of this.saved.reverse()) {
      page.set(bytes, from + offset);
      work.keepAlive((PATCH_BYTES + bytes.length) / work.costs.bytesPerUnit);
    }
    cells.edit(address, { length: valueLength, patches: [] }, this.modRevision, this.expiresAtMs);
    cells.setShare(address, this.share, this.wasPending);
    cells.setSummed(address, this.wasSummed);
  }

  private add(patch: Patch): void {
    this.saved.push(patch);
    this.savedBytes += PATCH_BYTES + patch.bytes.length;
  }
}
