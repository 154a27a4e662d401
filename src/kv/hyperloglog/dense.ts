import { viewOf } from '../../base/bytes/bytes.ts';
import { REGISTERS } from './registers.ts';

/** The dense form of the registers: six bits each, from the lowest bit of the first byte on. */

const BITS = 6;
const MASK = (1 << BITS) - 1;
export const DENSE_BYTES = (REGISTERS * BITS) / 8;

export function rankInDense(dense: Uint8Array, register: number): number {
  const at = Math.floor((register * BITS) / 8);
  return ((dense[at]! | ((dense[at + 1] ?? 0) << 8)) >> ((register * BITS) % 8)) & MASK;
}

/** The bytes [from, to) that hold a register. */
export const bytesOfRegister = (register: number): readonly [from: number, to: number] => [
  Math.floor((register * BITS) / 8),
  Math.ceil(((register + 1) * BITS) / 8),
];

export function setDense(dense: Uint8Array, register: number, rank: number): void {
  const at = Math.floor((register * BITS) / 8);
  const shift = (register * BITS) % 8;
  const isSplit = shift > 8 - BITS;
  const word = dense[at]! | (isSplit ? dense[at + 1]! << 8 : 0);
  const raised = (word & ~(MASK << shift)) | (rank << shift);
  dense[at] = raised;
  if (isSplit) dense[at + 1] = raised >> 8;
}

const TOP_BITS = 0x80808080 | 0;

/** Moves the four registers in the lowest three bytes of a word into a byte each. */
function spread(word: number): number {
  const halves = (word & 0xfff) | ((word << 4) & 0xfff0000);
  return (halves & 0x3f003f) | ((halves << 2) & 0x3f003f00);
}

/** The inverse of `spread`. */
function gather(word: number): number {
  const halves = (word & 0x3f003f) | ((word >> 2) & 0xfc00fc0);
  return (halves & 0xfff) | ((halves >> 4) & 0xfff000);
}

/** The higher one of each pair of bytes, all of which are below 128. */
function higherBytes(a: number, b: number): number {
  const isFirst = ((a | TOP_BITS) - b) & TOP_BITS;
  return b ^ ((a ^ b) & (isFirst - (isFirst >>> 7)));
}

// Three words hold sixteen registers, which are four words of ranks.

/** Raises each of `ranks`, which has a byte for each register, to the register's value. */
export function mergeDense(dense: Uint8Array, ranks: Uint8Array): void {
  const [from, to] = [viewOf(dense), viewOf(ranks)];
  for (let at = 0, first = 0; at < DENSE_BYTES; at += 12, first += 16) {
    const a = from.getInt32(at, true);
    const b = from.getInt32(at + 4, true);
    const c = from.getInt32(at + 8, true);
    raiseFour(to, first, a);
    raiseFour(to, first + 4, (a >>> 24) | (b << 8));
    raiseFour(to, first + 8, (b >>> 16) | (c << 16));
    raiseFour(to, first + 12, c >>> 8);
  }
}

function raiseFour(ranks: DataView, first: number, registers: number): void {
  ranks.setInt32(first, higherBytes(ranks.getInt32(first, true), spread(registers)), true);
}

/** Overwrites all registers. @param ranks a byte for each register */
export function fillDense(dense: Uint8Array, ranks: Uint8Array): void {
  const [from, to] = [viewOf(ranks), viewOf(dense)];
  for (let at = 0, first = 0; at < DENSE_BYTES; at += 12, first += 16) {
    const b = gather(from.getInt32(first + 4, true));
    const c = gather(from.getInt32(first + 8, true));
    to.setInt32(at, gather(from.getInt32(first, true)) | (b << 24), true);
    to.setInt32(at + 4, (b >>> 8) | (c << 16), true);
    to.setInt32(at + 8, (c >>> 16) | (gather(from.getInt32(first + 12, true)) << 8), true);
  }
}
