import { type HashKey, halfSipHash } from '../memory/half-sip-hash.ts';
import { MalformedState } from './state-stream.ts';

const SLOTS_PER_TEXT = 4 / 3;
/** More keys than this don't fit into the memory of a node. */
const COUNT_MAX = 2 ** 30;
const PENDING_MAX = 128;
/** A page has 64 KiB. One long table would fit into none of the allocator's holes. */
const PAGE_BITS = 13;
const PAGE_SLOTS = 1 << PAGE_BITS;

/**
 * Finds duplicates among byte strings by 64 bits of hash each, in a table that never grows. Among ten
 * million different strings, two look equal once in 370,000 tables.
 */
export class Fingerprints {
  private readonly slots: number;
  private readonly first: HashKey;
  private readonly second: HashKey;
  /** The hash table, with two numbers per slot, of which the second is 0 in a free slot. Each page is
   *  allocated on first use. */
  private readonly pages: (Int32Array | null)[];
  /** The pairs of hashes that aren't in the table yet. */
  private readonly pending = new Int32Array(2 * PENDING_MAX);
  private pendingEnd = 0;
  private isRepeated = false;
  /** Has no meaning: V8 would drop a load whose result isn't stored. */
  private loaded = 0;

  /** @param countMax how many strings may be added */
  constructor(countMax: number, hashKey: HashKey) {
    if (countMax > COUNT_MAX) throw new MalformedState(`it has ${countMax} keys`);
    this.slots = Math.ceil(countMax * SLOTS_PER_TEXT) + 1;
    this.pages = Array.from({ length: Math.ceil(this.slots / PAGE_SLOTS) }, () => null);
    this.first = hashKey;
    this.second = { low: hashKey.low, high: ~hashKey.high };
  }

  /** Whether a string seems to have been added to a group twice. */
  get hasDuplicate(): boolean {
    this.insertPending();
    return this.isRepeated;
  }

  /** Adds the string bytes[from, to) to a group. */
  add(bytes: Uint8Array, from: number, to: number, group = 0): void {
    const { pending } = this;
    pending[this.pendingEnd++] = halfSipHash(bytes, from, to, this.first) ^ group;
    pending[this.pendingEnd++] = halfSipHash(bytes, from, to, this.second) || 1;
    if (this.pendingEnd === pending.length) this.insertPending();
  }

  private insertPending(): void {
    const { pending, pendingEnd } = this;
    if (pendingEnd === 0) return;
    this.pendingEnd = 0;
    // A large table isn't in the CPU's cache. In this short loop, the waits for its slots overlap.
    for (let at = 0; at < pendingEnd; at += 2) {
      const slot = this.slotOf(pending[at]!);
      this.loaded ^= this.pageOf(slot)[offsetOf(slot)]!;
    }
    for (let at = 0; at < pendingEnd; at += 2) this.insert(pending[at]!, pending[at + 1]!);
  }

  private insert(first: number, second: number): void {
    for (let slot = this.slotOf(first); ; slot = slot + 1 === this.slots ? 0 : slot + 1) {
      const page = this.pageOf(slot);
      const at = offsetOf(slot);
      if (page[at + 1] === 0) {
        page[at] = first;
        page[at + 1] = second;
        return;
      }
      if (page[at] === first && page[at + 1] === second) {
        this.isRepeated = true;
        return;
      }
    }
  }

  private pageOf(slot: number): Int32Array {
    const number = slot >>> PAGE_BITS;
    this.pages[number] ??= new Int32Array(2 * Math.min(this.slots, PAGE_SLOTS));
    return this.pages[number];
  }

  private slotOf(first: number): number {
    return Math.floor(((first >>> 0) / 2 ** 32) * this.slots);
  }
}

const offsetOf = (slot: number): number => 2 * (slot & (PAGE_SLOTS - 1));
