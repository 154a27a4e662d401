import { viewOf } from '../../base/bytes/bytes.ts';
import type { ValueEdit } from './value-edit.ts';

/*
 * The hash of a long string that has been edited: its length, plus one term for each 32-bit word. An edit
 * replaces only the terms of the words that it touches. The first such edit marks the cell as *summed*,
 * and the mark stays until the whole value is replaced. It is part of the state.
 */

/** A shorter value is hashed again so quickly that a pending hash is enough. */
export const SUMMED_BYTES_MIN = 16 * 1024;

const WORD_BYTES = 4;

/** A different word at the same offset always has a different term. */
function termOf(word: number, offset: number): number {
  const first = Math.imul((word + Math.imul(offset, 0x9e3779b1)) | 0, 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 15), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

/**
 * Sums the terms of some words of the value in view[start, end). Its last word is padded with zeros.
 * @param from the offset of the first word within the value
 * @param to the offset at which to stop; it may be beyond the value
 */
function sumOf(view: DataView, start: number, end: number, from: number, to: number): number {
  const stop = Math.min(to, end - start);
  let sum = 0;
  let at = from;
  for (; at + WORD_BYTES <= stop; at += WORD_BYTES)
    sum = (sum + termOf(view.getInt32(start + at, true), at)) | 0;
  if (at >= stop) return sum;
  let word = 0;
  for (let i = stop - 1; i >= at; i--) word = (word << 8) | view.getUint8(start + i);
  return (sum + termOf(word, at)) | 0;
}

/** The hash of the summed value in view[from, to). */
export const wordSum = (view: DataView, from: number, to: number, seed: number): number =>
  (seed + to - from + sumOf(view, from, to, 0, to - from)) | 0;

/** The words that an edit touches, as offsets [from, to), in order and without overlaps. */
type Ranges = readonly (readonly [from: number, to: number])[];

export function touchedBy({ length, patches }: ValueEdit, lengthBefore: number): Ranges {
  const all = patches.map(({ offset, bytes }) => [offset, offset + bytes.length] as const);
  if (length !== lengthBefore)
    all.push([Math.min(length, lengthBefore), Math.max(length, lengthBefore)]);
  let end = 0;
  return all
    .sort((a, b) => a[0] - b[0])
    .map(([from, to]) => {
      const start = Math.max(end, from - (from % WORD_BYTES));
      end = Math.max(end, WORD_BYTES * Math.ceil(to / WORD_BYTES));
      return [start, end];
    });
}

/** The part of `wordSum` that an edit of these words can change. */
export function partOfSum(bytes: Uint8Array, from: number, length: number, ranges: Ranges): number {
  const view = viewOf(bytes);
  let sum = length;
  for (const [start, end] of ranges) sum = (sum + sumOf(view, from, from + length, start, end)) | 0;
  return sum;
}
