import { ByteReader, ByteWriter } from '../base/bytes.ts';
import type { Revision } from '../base/ids.ts';
import { revision } from '../base/ids.ts';
import { keySlot, SLOTS } from './hash-slot.ts';
import { Inverses, type Savepoint } from './savepoint.ts';

const SLOT_BYTES = 10;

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

  removed(key: Uint8Array, at: Revision): void {
    const slot = keySlot(key);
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
  revisionOf(key: Uint8Array): Revision {
    return this.slots.get(keySlot(key)) ?? this.cleared;
  }

  get isEmpty(): boolean {
    return this.slots.size === 0 && this.cleared === 0;
  }

  /** Encodes the removals for a snapshot: cleared u64 · (slot u16 · revision u64)*, sorted by slot. */
  encode(): Uint8Array {
    const writer = new ByteWriter(8 + SLOT_BYTES * this.slots.size).u64(this.cleared);
    for (const [slot, at] of [...this.slots].sort(([a], [b]) => a - b)) writer.u16(slot).u64(at);
    return writer.view();
  }

  /** @returns null if the bytes are malformed. */
  static decode(bytes: Uint8Array): Removals | null {
    const reader = new ByteReader(bytes, 0, bytes.length);
    const removals = new Removals(revision(reader.u64()));
    for (let last = -1; reader.ok && reader.remaining > 0; ) {
      const slot = reader.u16();
      if (slot <= last || slot >= SLOTS) return null;
      removals.slots.set(slot, revision(reader.u64()));
      last = slot;
    }
    return reader.ok ? removals : null;
  }
}
