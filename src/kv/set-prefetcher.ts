import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../base/entry.ts';
import { findOperation } from './commands/command.ts';
import { PlainSet } from './commands/strings/set.ts';
import type { Keyspace } from './memory/keyspace.ts';

/** The entries of one prefetch. Their keys stay in the CPU's cache until they are applied. */
const PREFETCHED_ENTRIES = 64;
/** With fewer entries, too few loads overlap to pay for hashing each key twice. */
const ENTRIES_MIN = 8;

/**
 * Finding a key waits twice for main memory: for its place in the table, and for its cell. Entry by
 * entry, these waits add up to a quarter of the time that a SET takes to apply. In a short loop over many
 * keys, the CPU overlaps them. A prefetch changes nothing, so it may guess: it looks only for plain SETs,
 * and only in one database.
 */
export class SetPrefetcher {
  private readonly set = new PlainSet();
  private readonly hashes = new Int32Array(PREFETCHED_ENTRIES);

  /** Called before entries[from] is applied. Most calls do nothing. */
  run(keyspace: Keyspace, entries: readonly Entry[], from: number): void {
    if (from % PREFETCHED_ENTRIES !== 0) return;
    const { hashes, set } = this;
    const to = Math.min(entries.length, from + PREFETCHED_ENTRIES);
    if (to - from < ENTRIES_MIN) return;
    const { index } = keyspace;
    let count = 0;
    for (let i = from; i < to; i++) {
      const { record, type } = entries[i]!;
      const at = type === EntryType.Command && findOperation(record, ENTRY_HEADER_BYTES);
      if (typeof at === 'number' && set.read(record, at))
        hashes[count++] = index.hash(record, set.keyFrom, set.keyTo);
    }
    index.prefetch(hashes, count);
  }
}
