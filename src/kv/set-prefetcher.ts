import { ENTRY_HEADER_BYTES, type Entry, EntryType } from '../base/log/entry.ts';
import { findOperation } from './commands/command.ts';
import { PlainSet } from './commands/strings/set.ts';
import type { HashedKey } from './memory/cell-table.ts';
import type { Keyspace } from './memory/keyspace.ts';

/** The entries of one prefetch. Their keys stay in the CPU's cache until they are applied. */
const PREFETCHED_ENTRIES = 64;
/** With fewer entries, too few loads overlap to pay for the extra pass. */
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
  /** The keys of the prefetched entries; null for other commands, and for applied entries. */
  private keys: (HashedKey | null)[] = [];

  /** Called before entries[from] is applied. */
  run({ index }: Keyspace, entries: readonly Entry[], from: number): void {
    const place = from % PREFETCHED_ENTRIES;
    if (place === 0) this.prefetch(index, entries, from);
    if (place >= this.keys.length) return;
    index.expect(this.keys[place]!);
    this.keys[place] = null;
  }

  private prefetch(index: Keyspace['index'], entries: readonly Entry[], from: number): void {
    const { hashes, set } = this;
    const to = Math.min(entries.length, from + PREFETCHED_ENTRIES);
    this.keys = [];
    if (to - from < ENTRIES_MIN) return;
    let count = 0;
    for (let i = from; i < to; i++) {
      const { record, type } = entries[i]!;
      const at = type === EntryType.Command && findOperation(record, ENTRY_HEADER_BYTES);
      if (typeof at === 'number' && set.read(record, at)) {
        const hash = index.hash(record, set.keyFrom, set.keyTo);
        hashes[count++] = hash;
        this.keys.push({ bytes: record, from: set.keyFrom, to: set.keyTo, hash });
      } else this.keys.push(null);
    }
    index.prefetch(hashes, count);
  }
}
