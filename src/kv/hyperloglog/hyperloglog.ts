import { byteString, bytesOf, concatBytes } from '../../base/bytes/bytes.ts';
import { INT64_MAX, type Int64, readInt64 } from '../../base/numbers/int64.ts';
import { passingBytes } from '../memory/spare-buffers.ts';
import type { ValueEdit } from '../memory/value-edit.ts';
import type { Work } from '../work.ts';
import {
  bytesOfRegister,
  DENSE_BYTES,
  fillDense,
  mergeDense,
  rankInDense,
  setDense,
} from './dense.ts';
import { estimate, newHistogram, REGISTERS } from './registers.ts';
import { EMPTY_RUNS, SparseRegisters } from './sparse.ts';

/*
 * A HyperLogLog is a string with the bytes that Redis uses:
 *
 *     "HYLL" · form u8 (0: dense, 1: sparse) · 3 unused bytes · cached count u64 · registers
 *
 * The highest bit of the cached count says that it is out of date. Every change sets that bit. In Redis,
 * PFCOUNT then stores the new count. Here it doesn't, because a read must not change the state. Each node
 * has a cache of its own instead (count-cache.ts).
 */

const MAGIC = 'HYLL';
const FORM_AT = 4;
const [DENSE, SPARSE] = [0, 1] as const;
const CACHE_AT = 8;
const HEADER_BYTES = 16;
const OUT_OF_DATE = 0x80;

/** A longer sparse value becomes dense: the default of Redis's `hll-sparse-max-bytes`. */
const SPARSE_BYTES_MAX = 3000;
/** More raised registers are stored with the whole value. */
const PATCHES_MAX = 16;
/** The work (kv/work.ts) of one pass over all registers. */
export const PASS_UNITS = 32;

/** Creates an array with one byte per register, the form in which HyperLogLogs are merged and counted. */
export const newRanks = (): Uint8Array => new Uint8Array(REGISTERS);

const tallies = new Int32Array(4 * newHistogram().length);

/** The estimated number of different elements. It takes one pass. */
export function countOf(ranks: Uint8Array): Int64 {
  // Neighbours often have the same rank. With a tally for each of four, no addition waits for the last.
  tallies.fill(0);
  for (let i = 0; i < REGISTERS; i += 4) {
    tallies[4 * ranks[i]!]!++;
    tallies[4 * ranks[i + 1]! + 1]!++;
    tallies[4 * ranks[i + 2]! + 2]!++;
    tallies[4 * ranks[i + 3]! + 3]!++;
  }
  const histogram = newHistogram();
  for (let i = 0; i < tallies.length; i++) histogram[i >> 2]! += tallies[i]!;
  const count = estimate(histogram);
  if (Number.isSafeInteger(count)) return count;
  return count < Number(INT64_MAX) ? BigInt(count) : INT64_MAX;
}

const EMPTY = concatBytes([
  bytesOf(MAGIC),
  Uint8Array.of(SPARSE),
  new Uint8Array(HEADER_BYTES - FORM_AT - 1),
  EMPTY_RUNS,
]);

/** A HyperLogLog that is read from stored bytes, and is valid as long as they are. Its changes are made
 *  in a copy, and count only if its `edit` is stored. Only one may be changed at a time. */
export class HyperLogLog {
  private readonly stored: Uint8Array;
  private readonly header: Uint8Array;
  /** The registers, as a plain array in the dense form or as runs in the sparse form. */
  private registers: Uint8Array | SparseRegisters;
  /** The few registers in which a dense value differs from the stored one; null if all may differ. */
  private raised: number[] | null;
  private readonly work: Work;

  private constructor(stored: Uint8Array, work: Work) {
    const registers = stored.subarray(HEADER_BYTES);
    this.stored = stored;
    this.header = stored.slice(0, HEADER_BYTES);
    this.work = work;
    this.raised = stored[FORM_AT] === DENSE ? [] : null;
    this.registers =
      stored[FORM_AT] === DENSE
        ? registers
        : new SparseRegisters(registers, SPARSE_BYTES_MAX - HEADER_BYTES, work);
  }

  static empty(work: Work): HyperLogLog {
    return new HyperLogLog(EMPTY, work);
  }

  /**
   * Reads a HyperLogLog from a string, checking only its header and length.
   * @returns null if the string isn't a HyperLogLog
   */
  static parse(value: Uint8Array, work: Work): HyperLogLog | null {
    if (value.length < HEADER_BYTES || byteString(value, 0, MAGIC.length) !== MAGIC) return null;
    const form = value[FORM_AT];
    const isDense = form === DENSE && value.length === HEADER_BYTES + DENSE_BYTES;
    if (!isDense && form !== SPARSE) return null;
    return new HyperLogLog(value, work);
  }

  /** The value that it was read from, as a byte string. */
  get storedText(): string {
    return byteString(this.stored);
  }

  get isDense(): boolean {
    return this.registers instanceof Uint8Array;
  }

  /** The count that Redis has stored; null if it is out of date. */
  get cachedCount(): Int64 | null {
    const { header } = this;
    return header[HEADER_BYTES - 1]! >= OUT_OF_DATE ? null : readInt64(header, CACHE_AT);
  }

  /** The edit that stores the changes. */
  edit(): ValueEdit {
    const { header, raised, registers } = this;
    header[HEADER_BYTES - 1]! |= OUT_OF_DATE;
    const bytes = registers instanceof Uint8Array ? registers : registers.bytes;
    const length = HEADER_BYTES + bytes.length;
    if (raised === null)
      return { length, patches: [{ offset: 0, bytes: concatBytes([header, bytes]) }] };
    const patches = raised.map((register) => {
      const [from, to] = bytesOfRegister(register);
      return { offset: HEADER_BYTES + from, bytes: bytes.slice(from, to) };
    });
    return { length, patches: [{ offset: 0, bytes: header }, ...patches] };
  }

  /** Sets a register to `rank`, unless it is already as high. */
  raise(register: number, rank: number): 'raised' | 'unchanged' | 'corrupt' {
    const { registers } = this;
    if (registers instanceof Uint8Array) {
      if (rankInDense(registers, register) >= rank) return 'unchanged';
      const own = this.raised?.length === 0 ? passingBytes(DENSE_BYTES) : registers;
      if (own !== registers) own.set(registers);
      this.registers = own;
      if (this.raised !== null && this.raised.push(register) > PATCHES_MAX) this.raised = null;
      setDense(own, register, rank);
      return 'raised';
    }
    const outcome = registers.raise(register, rank);
    if (outcome !== 'too-large') return outcome;
    const ranks = newRanks();
    this.work.measure(this.mergeUnits);
    if (!registers.mergeInto(ranks)) return 'corrupt';
    this.becomeDense(ranks);
    return this.raise(register, rank);
  }

  /** The work of `mergeInto`, which its caller counts. */
  get mergeUnits(): number {
    return this.registers instanceof Uint8Array ? PASS_UNITS : this.registers.mergeUnits;
  }

  /** Raises each of `ranks` to the value of its register. @returns false if the value is corrupt */
  mergeInto(ranks: Uint8Array): boolean {
    const { registers } = this;
    if (!(registers instanceof Uint8Array)) return registers.mergeInto(ranks);
    mergeDense(registers, ranks);
    return true;
  }

  /**
   * Raises each register to its value in `ranks`, and keeps the sparse form if possible.
   * @param ranks must already include this HyperLogLog's own registers (`mergeInto`)
   */
  raiseAll(ranks: Uint8Array): void {
    this.work.measure(PASS_UNITS);
    for (let register = 0; register < REGISTERS; register++) {
      if (ranks[register] === 0) continue;
      this.work.measure(1 / 16);
      this.raise(register, ranks[register]!);
    }
  }

  /** Replaces all registers. */
  becomeDense(ranks: Uint8Array): void {
    this.work.measure(PASS_UNITS);
    this.header[FORM_AT] = DENSE;
    this.raised = null;
    this.registers = new Uint8Array(DENSE_BYTES);
    fillDense(this.registers, ranks);
  }
}
