/** Deleted keys are removed once they are this share of all keys. */
const EMPTIED_SHARE = 1 / 8;

/**
 * A map whose cost stays constant if one key is deleted and set again and again.
 *
 * V8's `Map` leaves a deleted entry in its bucket until the whole table is rebuilt, and a large table is
 * rebuilt rarely. So the bucket of such a key grows as long as the table, and each `set` walks through
 * it. This map only empties the entry, which the next `set` fills again, and deletes in batches.
 */
export class ChurnMap<K, V extends NonNullable<unknown>> {
  private readonly entries = new Map<K, V | undefined>();
  /** The keys that were deleted since the last batch. Some may have been set again. */
  private emptied: K[] = [];

  get(key: K): V | undefined {
    return this.entries.get(key);
  }

  set(key: K, value: V): void {
    this.entries.set(key, value);
  }

  delete(key: K): void {
    const { entries, emptied } = this;
    if (entries.get(key) === undefined) return;
    entries.set(key, undefined);
    if (emptied.push(key) < entries.size * EMPTIED_SHARE) return;
    for (const old of emptied) if (entries.get(old) === undefined) entries.delete(old);
    this.emptied = [];
  }
}
