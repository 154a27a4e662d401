import { type HashKey, halfSipHash } from '../memory/half-sip-hash.ts';
import { MalformedState } from './state-stream.ts';

const SLOTS_PER_TEXT = 4 / 3;
/** More keys than this don't fit into the memory of a node. */
const COUNT_MAX = 2 ** 30;

/**
 * Finds duplicates among byte strings by 64 bits of hash each, in a table that never grows. Among ten
 * million different strings, two look equal once in 370,000 tables.
 */
export class Fingerprints {
  private readonly slots: number;
  private readonly first: HashKey;
  private readonly second: HashKey;
  /** The hash table, with two numbers per slot, of which the second is 0 in a free slot. It is allocated
   *  on first use. */
  private table: Int32Array | null = null;

  /** @param countMax how many strings may be added */
  constructor(countMax: number, hashKey: HashKey) {
    if (countMax > COUNT_MAX) throw new MalformedState(`it has ${countMax} keys`);
    this.slots = Math.ceil(countMax * SLOTS_PER_TEXT) + 1;
    this.first = hashKey;
    this.second = { low: hashKey.low, high: ~hashKey.high };
  }

  /** Adds the string bytes[from, to) to a group. @returns false if it seems to have been added before */
  add(bytes: Uint8Array, from: number, to: number, group = 0): boolean {
    const { slots } = this;
    this.table ??= new Int32Array(2 * slots);
    const { table } = this;
    const first = halfSipHash(bytes, from, to, this.first) ^ group;
    const second = halfSipHash(bytes, from, to, this.second) || 1;
    let slot = Math.floor(((first >>> 0) / 2 ** 32) * slots);
    for (; table[2 * slot + 1] !== 0; slot = slot + 1 === slots ? 0 : slot + 1) {
      if (table[2 * slot] === first && table[2 * slot + 1] === second) return false;
    }
    table[2 * slot] = first;
    table[2 * slot + 1] = second;
    return true;
  }
}
