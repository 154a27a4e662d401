import { ByteReader, ByteWriter, EMPTY_BYTES } from '../base/bytes/bytes.ts';
import { DATABASES } from '../base/limits.ts';
import type { Revision } from '../base/log/ids.ts';
import { revision } from '../base/log/ids.ts';
import { keySlot, SLOTS } from './hash-slot.ts';
import { Inverses, type Savepoint } from './savepoint.ts';

const SLOT_BYTES = 10;
const FURTHER_SLOT_BYTES = 12;
/** Each database has its own hash slots. After all of them, each has one more slot for FLUSHDB. */
const FLUSH_SLOTS = DATABASES * SLOTS;
const slotOf = (key: Uint8Array, database: number): number => database * SLOTS + keySlot(key);

/**
 * Records, for each hash slot, the revision at which a key was last removed. This gives a missing key a
 * revision, so that WATCH notices a key that was created and deleted again. All keys of a slot share that
 * revision, so WATCH may report a change that didn't happen, but never misses one.
 */
export class Removals {
  /** The revision of the last removal, for each hash slot that has had one. */
  private readonly slots: Map<number, Revision> = new Map();
  /** The revision at which all keys were last removed at once; 0 if that never happened. */
  private readonly cleared: Revision;
  private readonly inverses = new Inverses();

  constructor(cleared: Revision = revision(0)) {
    this.cleared = cleared;
  }

  removed(key: Uint8Array, at: Revision, database: number): void {
    this.record(slotOf(key, database), at);
  }

  flushed(database: number, at: Revision): void {
    this.record(FLUSH_SLOTS + database, at);
  }

  private record(slot: number, at: Revision): void {
    if (this.inverses.areNeeded) this.keep(slot, at);
    this.slots.set(slot, at);
  }

  savepoint(): Savepoint {
    return this.inverses.savepoint();
  }

  private keep(slot: number, at: Revision): void {
    const before = this.slots.get(slot);
    if (before !== at) this.inverses.add(() => this.setSlot(slot, before));
  }

  private setSlot(slot: number, at: Revision | undefined): void {
    if (at === undefined) this.slots.delete(slot);
    else this.slots.set(slot, at);
  }

  /** The revision that is recorded for the key's hash slot, which an undo passes to `putBack`. */
  recorded(key: Uint8Array): Revision | undefined {
    return this.slots.get(keySlot(key));
  }

  /** Undoes the removal of a key by restoring the revision that its hash slot had before. */
  putBack(key: Uint8Array, recorded: Revision | undefined): void {
    this.setSlot(keySlot(key), recorded);
  }

  /** The revision of the last removal in the key's slot; 0: there was none. */
  revisionOf(key: Uint8Array, database: number): Revision {
    const removed = this.slots.get(slotOf(key, database)) ?? this.cleared;
    return revision(Math.max(removed, this.slots.get(FLUSH_SLOTS + database) ?? 0));
  }

  get isEmpty(): boolean {
    return this.slots.size === 0 && this.cleared === 0;
  }

  /**
   * Encodes the removals for a snapshot, sorted by slot.
   * @returns for database 0, cleared u64 · (slot u16 · revision u64)*; and for all further slots,
   *   (slot u32 · revision u64)*
   */
  encode(): readonly [first: Uint8Array, further: Uint8Array] {
    const slots = Uint32Array.from(this.slots.keys()).sort();
    const count = slots.findLastIndex((slot) => slot < SLOTS) + 1;
    const first = new ByteWriter(8 + SLOT_BYTES * count).u64(this.cleared);
    const further = new ByteWriter(FURTHER_SLOT_BYTES * (slots.length - count));
    for (const slot of slots)
      (slot < SLOTS ? first.u16(slot) : further.u32(slot)).u64(this.slots.get(slot)!);
    return [first.view(), further.view()];
  }

  /** @returns null if the bytes are malformed. */
  static decode(bytes: Uint8Array, further: Uint8Array = EMPTY_BYTES): Removals | null {
    const reader = new ByteReader(bytes, 0, bytes.length);
    const removals = new Removals(revision(reader.u64()));
    const rest = new ByteReader(further, 0, further.length);
    const isValid =
      removals.read(reader, 'u16', 0, SLOTS) &&
      removals.read(rest, 'u32', SLOTS, FLUSH_SLOTS + DATABASES);
    return isValid ? removals : null;
  }

  /** Reads slots in [from, to) with their revisions. @returns false if they are malformed */
  private read(reader: ByteReader, width: 'u16' | 'u32', from: number, to: number): boolean {
    for (let last = from - 1; reader.ok && reader.remaining > 0;) {
      const slot = reader[width]();
      if (slot <= last || slot >= to) return false;
      this.slots.set(slot, revision(reader.u64()));
      last = slot;
    }
    return reader.ok;
  }
}
