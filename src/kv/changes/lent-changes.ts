import {
  type ByteWriter,
  byteString,
  copyBytes,
  readU32,
  readU64,
} from '../../base/bytes/bytes.ts';
import type { Patch } from '../memory/value-edit.ts';
import { type Lender, type Loans, lentValue } from './loans.ts';

/*
 * The records of the history that borrow their values (loans.ts). In place of the value, they have:
 *
 *     id of the loan u64 · length of the value u32 · for each patch: offset u32 · length u32 · old bytes
 */
const LENGTH_AT = 8;
const HEAD_BYTES = 12;
const PATCH_HEAD_BYTES = 8;

/** The part of such a record after its key: bytes[from, to). */
export interface LentRecord {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
}

export const loanIdAt = (bytes: Uint8Array, from: number): number => readU64(bytes, from);
const lentLengthAt = (bytes: Uint8Array, from: number): number => readU32(bytes, from + LENGTH_AT);

/**
 * Encodes a record for a change that is about to be made.
 * @param length that of the new value
 * @param before the old value, if the change continues its loan
 */
export function writeLent(
  out: ByteWriter,
  id: number,
  length: number,
  before: Uint8Array,
  patches: readonly Patch[],
): void {
  out.u64(id).u32(length);
  for (const { offset, bytes } of patches) {
    const end = Math.min(offset + bytes.length, before.length);
    if (offset >= end) continue;
    out.u32(offset).u32(end - offset);
    out.reserve(end - offset);
    out.length = copyBytes(before, offset, end, out.bytes, out.length);
  }
}

export function isLentRecord({ bytes, from, to }: LentRecord): boolean {
  let at = from + HEAD_BYTES;
  while (at + PATCH_HEAD_BYTES <= to) {
    if (readU32(bytes, at) + readU32(bytes, at + 4) > lentLengthAt(bytes, from)) return false;
    at += PATCH_HEAD_BYTES + readU32(bytes, at + 4);
  }
  return at === to;
}

/** A change that a reader has found, and that still lacks its value. */
export interface LentChange extends LentRecord {
  readonly revision: number;
  readonly loan: number;
  readonly length: number;
  /** Its position among the changes of the page. */
  readonly index: number;
}

export function lentChange(record: LentRecord, revision: number, index: number): LentChange {
  const { bytes, from, to } = record;
  const [loan, length] = [loanIdAt(bytes, from), lentLengthAt(bytes, from)];
  return { bytes, from, to, revision, loan, length, index };
}

/** The first revision that a reader can't get, and the first later one that it may get. */
interface Gap {
  readonly from: number;
  readonly next: number;
}

/** What `versionsOf` needs of the history. */
interface Source {
  readonly bytesMax: number;
  readonly loans: Loans;
  readonly lender: Lender;
  /** Finds the records of some loans, at least those from the first change on. */
  recordsOf(ids: readonly number[]): ReadonlyMap<number, readonly LentRecord[]>;
}

/** @returns the values of the changes that a reader gets before a gap, by `LentChange.index` */
export function versionsOf(
  changes: readonly LentChange[],
  { bytesMax, loans, lender, recordsOf }: Source,
): { readonly values: ReadonlyMap<number, string>; readonly gap: Gap | null } {
  const lastValueOf = (id: number) => {
    const loan = loans.get(id);
    return loan === undefined ? null : lentValue(loan, lender);
  };
  const lostUpTo = ({ loan, revision }: LentChange) =>
    lastValueOf(loan) === null ? (loans.get(loan)?.last ?? revision) : 0;
  const { wanted, gap } = chooseVersions(changes, bytesMax, lostUpTo);
  const values = new Map<number, string>();
  const byLoan = Map.groupBy(wanted, ({ loan }) => loan);
  for (const [id, records] of recordsOf([...byLoan.keys()]))
    takeBack(lastValueOf(id)!, records, byLoan.get(id)!, values);
  return { values, gap };
}

/**
 * Chooses the versions that a reader gets. A revision is never split, so its values must fit into memory
 * together. If they don't, the reader gets only the last value of each key. If even those don't fit, or
 * one is lost, there is a gap.
 * @param lostUpTo the last revision of a loan whose value is lost; 0 for other loans
 */
function chooseVersions(
  changes: readonly LentChange[],
  bytesMax: number,
  lostUpTo: (change: LentChange) => number,
): { readonly wanted: readonly LentChange[]; readonly gap: Gap | null } {
  const fit = (some: readonly LentChange[]) =>
    some.reduce((sum, { length }) => sum + length, 0) <= bytesMax;
  const wanted: LentChange[] = [];
  for (const [from, all] of Map.groupBy(changes, ({ revision }) => revision)) {
    const lasts = new Map(all.map((change) => [change.loan, change]));
    const chosen = fit(all) ? all : all.filter((change) => lasts.get(change.loan) === change);
    let lastMissed = fit(chosen) ? 0 : from;
    for (const last of lasts.values()) lastMissed = Math.max(lastMissed, lostUpTo(last));
    if (lastMissed > 0) return { wanted, gap: { from, next: lastMissed + 1 } };
    for (const change of chosen) wanted.push(change);
  }
  return { wanted, gap: null };
}

/**
 * Computes versions of one borrowed value, in one pass from the newest to the oldest.
 * @param value the value after the last record of the loan
 * @param records all records of the loan from the first wanted one on, oldest first
 * @param wanted the changes that get a value, oldest first
 * @param values gets the versions as byte strings, by `LentChange.index`
 */
function takeBack(
  value: Uint8Array,
  records: readonly LentRecord[],
  wanted: readonly LentChange[],
  values: Map<number, string>,
): void {
  let version = value;
  for (let i = records.length - 1, left = wanted.length; ; i--) {
    const { bytes, from, to } = records[i]!;
    const change = wanted[left - 1]!;
    if (change.bytes === bytes && change.from === from) {
      values.set(change.index, byteString(version, 0, change.length));
      if (--left === 0) return;
    }
    for (let at = from + HEAD_BYTES; at < to;) {
      // Appending overwrites nothing, so a log needs no copy. Nor does a reader that keeps up.
      if (version === value) version = value.slice();
      const end = at + PATCH_HEAD_BYTES + readU32(bytes, at + 4);
      copyBytes(bytes, at + PATCH_HEAD_BYTES, end, version, readU32(bytes, at));
      at = end;
    }
  }
}
