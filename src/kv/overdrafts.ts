import { readU64, writeU64 } from '../base/bytes/bytes.ts';
import { partOfMargin } from './memory-margin.ts';

/*
 * Keeps locks and queues working when the data is beyond their margin (memory-margin.ts), because other
 * writes have used it up, or because the limit has fallen.
 *
 * No single entry shows whether a worker or an endless loop has sent it. So the state counts what each
 * kind of entry has added beyond its margin. That overdraft is limited, and deleted data repays it.
 *
 * These numbers decide the results of commands, so other values need a new feature level.
 */

export const Borrower = { Lease: 0, Worker: 1, AllowOomScript: 2 } as const;
export type Borrower = (typeof Borrower)[keyof typeof Borrower];

/** The bytes that each `Borrower` owes; null if none owes any. */
export type Overdrafts = readonly number[] | null;

const NOTHING_OWED = Object.values(Borrower).map(() => 0);
/** One entry gets at most this share of what is left, so that large writes can't lock out small ones. */
const STEP_SHARE = 1 / 16;

export const totalOf = (overdrafts: Overdrafts): number =>
  overdrafts?.reduce((sum, bytes) => sum + bytes) ?? 0;

/** @returns the overdrafts after a further loan; null if it is refused */
export function withLoan(
  overdrafts: Overdrafts,
  borrower: Borrower,
  bytes: number,
  limitBytes: number,
): Overdrafts {
  const owed = overdrafts ?? NOTHING_OWED;
  const leftBytes = partOfMargin(limitBytes) - owed[borrower]!;
  return bytes > STEP_SHARE * leftBytes ? null : owed.with(borrower, owed[borrower]! + bytes);
}

/** Repays the smallest overdraft first, so that no endless loop gets the bytes of released locks. */
export function repaid(overdrafts: Overdrafts, freedBytes: number): Overdrafts {
  if (overdrafts === null || freedBytes >= totalOf(overdrafts)) return null;
  if (freedBytes <= 0) return overdrafts;
  const least = Math.min(...overdrafts.filter((bytes) => bytes > 0));
  const rest = overdrafts.with(overdrafts.indexOf(least), Math.max(0, least - freedBytes));
  return repaid(rest, freedBytes - least);
}

/** Encodes the overdrafts for a snapshot, as a u64 each. */
export function encodeOverdrafts(overdrafts: readonly number[]): Uint8Array {
  const bytes = new Uint8Array(8 * overdrafts.length);
  for (const [at, owed] of overdrafts.entries()) writeU64(bytes, 8 * at, owed);
  return bytes;
}

/** @returns null if the bytes are malformed */
export function decodeOverdrafts(bytes: Uint8Array): Overdrafts {
  if (bytes.length !== 8 * NOTHING_OWED.length) return null;
  const overdrafts = NOTHING_OWED.map((_, at) => readU64(bytes, 8 * at));
  return overdrafts.every(Number.isSafeInteger) ? overdrafts : null;
}
