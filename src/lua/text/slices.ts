import { byteString } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { SLICE_LENGTH } from '../limits.ts';
import type { Heartbeat } from '../runtime/heartbeat.ts';

/** Operations that handle a long string in slices, with heartbeats between them. */

/** How many bytes one slice of `indexOf` may compare in the worst case. */
const COMPARISONS_MAX = 16 * SLICE_LENGTH;

/** The most strings that are joined without a heartbeat. */
export const JOINED_PARTS_MAX = 16_384;

/** Like `text.indexOf(wanted, from)`, which may compare all of `wanted` at each position. */
export function indexOf(heartbeat: Heartbeat, text: string, wanted: string, from: number): number {
  if (text.length * wanted.length <= COMPARISONS_MAX) return text.indexOf(wanted, from);
  const positions = Math.ceil(COMPARISONS_MAX / wanted.length);
  for (let at = from; at + wanted.length <= text.length; at += positions) {
    const found = text.slice(at, at + positions + wanted.length - 1).indexOf(wanted);
    if (found >= 0) return at + found;
    heartbeat.count(SLICE_LENGTH);
  }
  return -1;
}

/**
 * Finds the first character of a class, from a position on.
 * @param characters matches one character, and is neither global nor sticky
 * @returns the length of the text if there is none
 */
export function firstOf(heartbeat: Heartbeat, text: string, characters: RegExp, from = 0): number {
  for (let at = from; at < text.length; at += SLICE_LENGTH) {
    const found = text.slice(at, at + SLICE_LENGTH).search(characters);
    if (found >= 0) return at + found;
    if (text.length > SLICE_LENGTH) heartbeat.count(SLICE_LENGTH);
  }
  return text.length;
}

/** Compares byte by byte. @returns a negative number if `a` comes first, and 0 if both are equal */
export function compare(heartbeat: Heartbeat, a: string, b: string): number {
  for (let at = 0; at < a.length || at < b.length; at += SLICE_LENGTH) {
    const [left, right] = [a.slice(at, at + SLICE_LENGTH), b.slice(at, at + SLICE_LENGTH)];
    if (left !== right) return left < right ? -1 : 1;
    heartbeat.countBytes(SLICE_LENGTH);
  }
  return 0;
}

/**
 * Like `parts.join(separator)`. The slices are collected outside of the heap, which has no room for a
 * second copy of a long result.
 * @param length the length of the result
 */
export function joinMany(
  heartbeat: Heartbeat,
  parts: readonly string[],
  separator: string,
  length: number,
): string {
  const bytes = new Uint8Array(length);
  let at = 0;
  for (let from = 0, to = 0; from < parts.length; from = to) {
    for (let size = 0; to < parts.length && size < SLICE_LENGTH; to++) {
      size += 1 + parts[to]!.length + separator.length;
    }
    if (from > 0) at += native.writeByteString(bytes, at, separator);
    at += native.writeByteString(bytes, at, parts.slice(from, to).join(separator));
    heartbeat.count(SLICE_LENGTH);
  }
  return byteString(bytes);
}

/** Returns the bytes of a string in reverse order. */
export function reverse(heartbeat: Heartbeat, text: string): string {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += SLICE_LENGTH) {
    const slice = text.slice(at, at + SLICE_LENGTH);
    const to = text.length - at;
    native.writeByteString(bytes, to - slice.length, slice);
    (slice.length === text.length ? bytes : bytes.subarray(to - slice.length, to)).reverse();
    heartbeat.count(slice.length);
  }
  return byteString(bytes);
}
