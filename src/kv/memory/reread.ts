/**
 * The result of a search for corrupt memory. The hash of the state is made of hashes that were computed
 * when each value was written, so it doesn't notice if a value changes in memory later. A walk hashes all
 * values again, and collects the differences here.
 */
export class RereadFindings {
  /** How many values differ from their stored hash. */
  count = 0;
  /** While the walk is within a large collection: its memory, `TreeContext.retiredBytes` at its start,
   *  and how much of it was read. The walk holds that version of the collection. */
  held: { readonly bytes: number; readonly retiredBytes: number; readBytes: number } | null = null;
  /** Whether the walk has left out no value. */
  isComplete = true;
  /** By how much the hash of the state would differ if it were made from these values. */
  private sum = 0;

  /** Makes the next step skip the rest of the held collection. */
  letGo(): void {
    this.held = null;
    this.isComplete = false;
  }

  /** Compares the hash that a value has now with the one from when it was written, and records a
   *  mismatch. */
  compare(found: number, wanted: number): void {
    if (found === wanted) return;
    this.count++;
    this.sum = (this.sum + found - wanted) | 0;
  }

  /** The difference from the state's hash. It is 0 if, and only if, every value matches its stored
   *  hash. */
  get difference(): number {
    return this.count > 0 && this.sum === 0 ? 1 : this.sum;
  }
}

/**
 * Reads everything that a part of the state stores, in steps of at most REREAD_BYTES, or one value.
 * Everything may change between two steps. Each step yields how many bytes it has read.
 */
export type Reread = Generator<number, void>;

export const REREAD_BYTES = 64 * 1024;
