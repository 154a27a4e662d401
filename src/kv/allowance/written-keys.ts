import { EXPIRE, SET, UPDATE } from '../changes/history.ts';
import type { KeyChange } from '../changes/key-change.ts';
import { ValueType } from '../collections/value-type.ts';
import { KEY_OVERHEAD_BYTES } from '../memory/key-overhead.ts';
import { murmur3 } from '../murmur3.ts';
import { BLOCK_COPY_BYTES, ORDERED_FACTOR, SCATTERED_FACTOR } from './copied-blocks.ts';
import type { WorkMemory } from './work-memory.ts';

// These numbers decide the results of commands, so other values need a new feature level.

/** An entry's first writes are only added up, which is quicker than telling their keys apart. */
const ROUGH_BYTES_MAX = 256 * 1024;
/** A key with a longer value has a count of its own. */
const SHORT_BYTES_MAX = 1024;
/** A string is copied each time that it has grown by about this fraction. */
const MOVED_SHARE = 1 / 32;
/** The memory of a cell for each of its bytes. */
const CELL_FACTOR = 17 / 16;

/**
 * Estimates the memory that the writes of a script or transaction take. Its undo keeps the old data, so
 * deleting that frees nothing. But the entry's own values are freed when it replaces them. So a key counts
 * what the entry has written to it, and at most its present size.
 */
export class WrittenKeys {
  bytes = 0;
  private readonly memory: WorkMemory;
  private roughBytes = 0;
  /** What each long key counts, by the hash of its name. Keys with the same hash share their count. */
  private readonly long = new Map<number, number>();

  constructor(memory: WorkMemory) {
    this.memory = memory;
  }

  beginEntry(): void {
    if (this.roughBytes > ROUGH_BYTES_MAX) this.long.clear();
    this.bytes = 0;
    this.roughBytes = 0;
  }

  /**
   * Counts a change that was made within a savepoint.
   * @param growth by how much the data has grown
   * @param keptBytes the length of the old cell, if the undo has kept it for this change
   */
  note(change: KeyChange, database: number, growth: number, keptBytes: number): void {
    const treeBytes = change.code === UPDATE ? this.memory.store() : 0;
    const written = treeBytes + writtenBy(change, growth);
    if (this.roughBytes <= ROUGH_BYTES_MAX) {
      this.roughBytes += written;
      if (this.roughBytes <= ROUGH_BYTES_MAX) {
        this.bytes += written;
        return;
      }
    }
    if (change.code === EXPIRE) {
      // A long value changes in place.
      if (keptBytes > 0 && keptBytes <= SHORT_BYTES_MAX) this.bytes += cellBytes(keptBytes);
      return;
    }
    const size = sizeAfter(change);
    const isLong = size > SHORT_BYTES_MAX;
    const name = isLong || this.long.size > 0 ? hashOf(change, database) : 0;
    const before = this.long.get(name);
    if (isLong) {
      const after = Math.min(size, (before ?? BLOCK_COPY_BYTES) + written);
      this.long.set(name, after);
      this.bytes += after - (before ?? 0);
    } else if (before !== undefined) {
      this.long.delete(name);
      this.bytes += size - before;
      // RENAME and MOVE store the same value again.
      if (size === 0) this.memory.build(before);
    } else if (keptBytes > 0) this.bytes += size;
    else this.bytes = Math.max(0, this.bytes + CELL_FACTOR * Math.max(growth, -SHORT_BYTES_MAX));
  }
}

const hashOf = ({ keyBytes, keyFrom, keyTo }: KeyChange, database: number): number =>
  murmur3(keyBytes, keyFrom, keyTo, database) | 0;

const cellBytes = (length: number): number => CELL_FACTOR * (KEY_OVERHEAD_BYTES + length);

/** The memory of the key's cell after the change; 0 if the change stores no value. */
function cellAfter({ code, edit, keyFrom, keyTo, valueBytes, valueFrom }: KeyChange): number {
  if (code !== SET && code !== UPDATE) return 0;
  return cellBytes(keyTo - keyFrom + (edit?.length ?? valueBytes.length - valueFrom));
}

/** The memory that the change has allocated, besides trees. */
function writtenBy(change: KeyChange, growth: number): number {
  if (change.code === EXPIRE) return SHORT_BYTES_MAX;
  if (change.edit === null) return cellAfter(change);
  let bytes = SHORT_BYTES_MAX + Math.max(0, growth) / MOVED_SHARE;
  for (const patch of change.edit.patches) bytes += patch.bytes.length;
  return Math.min(bytes, cellAfter(change));
}

function sizeAfter(change: KeyChange): number {
  const { large, type } = change;
  if (large === null) return cellAfter(change);
  const isOrdered = type === ValueType.List || type === ValueType.Stream;
  const trees = type === ValueType.SortedSet ? 2 : 1;
  return cellAfter(change) + trees * (isOrdered ? ORDERED_FACTOR : SCATTERED_FACTOR) * large.bytes;
}
