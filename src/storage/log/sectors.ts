import { native } from '../../base/bytes/native.ts';

/**
 * The unit in which a disk writes. After a power cut, each sector has its old bytes or its new ones.
 *
 * Many drives rewrite eight sectors together, and some leave all eight unreadable when the power fails.
 * With batches aligned to 4096 bytes, that couldn't corrupt earlier batches, but a single client would
 * fill the log eight times as fast. So SPEC.md assumes (A7) that this doesn't happen on a majority at
 * the same time. A single node notices it, and the others repair its log.
 */
export const SECTOR_BYTES = 512;

/** Rounds up to whole sectors. */
export function sectorsUp(bytes: number): number {
  return Math.ceil(bytes / SECTOR_BYTES) * SECTOR_BYTES;
}

/** Rounds down to whole sectors. */
export function sectorsDown(bytes: number): number {
  return Math.floor(bytes / SECTOR_BYTES) * SECTOR_BYTES;
}

/** The position of the first byte in [from, to) that isn't zero; `to` if all are. */
export function firstNonZero(bytes: Uint8Array, from: number, to: number): number {
  let at = from;
  while (at < to && (bytes.byteOffset + at) % 4 !== 0) if (bytes[at++] !== 0) return at - 1;
  if (to - at < 4) {
    while (at < to && bytes[at] === 0) at++;
    return at;
  }
  const words = new Int32Array(bytes.buffer, bytes.byteOffset + at, Math.floor((to - at) / 4));
  let word = 0;
  while (word < words.length && words[word] === 0) word++;
  at += word * 4;
  while (at < to && bytes[at] === 0) at++;
  return at;
}

export function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  // Long ranges get a fast path, because a log file ends with megabytes of zeros.
  const isLong = to - from > SECTOR_BYTES;
  return isLong ? native.isZero(bytes, from, to) : firstNonZero(bytes, from, to) === to;
}

/** The end of the last sector in [from, to) that has more than zeros; `from` if there is none. */
export function lastNonZeroSectorEnd(bytes: Uint8Array, from: number, to: number): number {
  let end = from;
  for (let at = from; at < to; at += SECTOR_BYTES) {
    const nonZero = firstNonZero(bytes, at, to);
    if (nonZero === to) break;
    at += sectorsDown(nonZero - at);
    end = Math.min(at + SECTOR_BYTES, to);
  }
  return end;
}

/** How many complete sectors of [from, to) have only zeros. A sector starts at `from`. */
export function countZeroSectors(bytes: Uint8Array, from: number, to: number): number {
  let count = 0;
  for (let at = from; at + SECTOR_BYTES <= to; at += SECTOR_BYTES) {
    if (bytes[at] === 0 && isZero(bytes, at, at + SECTOR_BYTES)) count++;
  }
  return count;
}
