import { type ByteWriter, byteString, copyBytes, readU32 } from '../../base/bytes/bytes.ts';
import type { Patch } from '../memory/value-edit.ts';
import { loanIdAt } from './history-records.ts';
import { type Lender, type Loans, lentValue } from './loans.ts';

/*
 * The records of the history that borrow their values (loans.ts). In place of the value, they have:
 *
 *     id of the loan u64 · length of the value u32 · for each patch: offset u32 · length u32 · old bytes
 */
const LENGTH_AT = 8;
const HEAD_BYTES = 12;
const PATCH_HEAD_BYTES = 8;

/**
 * A short record can stand for megabytes, so the size of the history doesn't limit how far a reader falls
 * behind. It may be owed this many times that size in borrowed values, of all its keys together.
 */
const OWED_HISTORIES_MAX = 16;

/** The part of such a record after its key: bytes[from, to). */
export interface LentRecord {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
}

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

/** Gets the part of a record after its key, as in `LentRecord`. @returns whether the walk goes on */
export type LentVisitor = (
  bytes: Uint8Array,
  from: number,
  to: number,
  revision: number,
) => boolean;

/** What `versionsOf` needs of the history. */
interface Source {
  readonly bytesMax: number;
  readonly loans: Loans;
  readonly lender: Lender;
  /** Visits the records of some loans, from the newest back to the revision of the first change. */
  walkLoans(ids: Pick<ReadonlySet<number>, 'has'>, visit: LentVisitor): void;
  /** The same for the records that borrow from the reader's keys. */
  walkOwed(visit: LentVisitor): void;
}

/** @returns the values of the changes that a reader gets before a gap, by `LentChange.index` */
export function versionsOf(
  changes: readonly LentChange[],
  source: Source,
): { readonly values: ReadonlyMap<number, string>; readonly gap: Gap | null } {
  const { bytesMax, loans, lender, walkLoans } = source;
  const values = new Map<number, string>();
  const tooOld = lastTooOld(source);
  if (tooOld > 0) return { values, gap: { from: changes[0]!.revision, next: tooOld + 1 } };
  const lastValueOf = (id: number) => {
    const loan = loans.get(id);
    return loan === undefined ? null : lentValue(loan, lender);
  };
  const lostUpTo = ({ loan, revision }: LentChange) =>
    lastValueOf(loan) === null ? (loans.get(loan)?.last ?? revision) : 0;
  const { wanted, gap } = chooseVersions(changes, bytesMax, lostUpTo);
  const rewinds = new Map<number, Rewind>();
  for (const [id, ofLoan] of Map.groupBy(wanted, ({ loan }) => loan))
    rewinds.set(id, new Rewind(lastValueOf(id)!, ofLoan, values));
  walkLoans(rewinds, (bytes, from, to) => {
    rewinds.get(loanIdAt(bytes, from))!.takeBack(bytes, from, to);
    return values.size < wanted.length;
  });
  return { values, gap };
}

/** The last revision from which the reader would be owed too much; 0 if it isn't that far behind. */
function lastTooOld({ bytesMax, walkOwed }: Source): number {
  let owed = 0;
  let current = 0;
  let roomInRevision = 0;
  const owedMax = OWED_HISTORIES_MAX * bytesMax;
  walkOwed((bytes, from, _to, revision) => {
    // No revision gives a reader more than `bytesMax` (`chooseVersions`).
    if (revision !== current) roomInRevision = bytesMax;
    current = revision;
    const length = Math.min(roomInRevision, lentLengthAt(bytes, from));
    roomInRevision -= length;
    owed += length;
    return owed <= owedMax;
  });
  return owed > owedMax ? current : 0;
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

/** Computes versions of one borrowed value, in one pass from the newest to the oldest. */
class Rewind {
  private version: Uint8Array;
  private isCopy = false;
  private readonly wanted: LentChange[];
  private readonly values: Map<number, string>;

  /**
   * @param value the value after the last record of the loan
   * @param wanted the changes that get a value, oldest first; the list is used up
   * @param values gets the versions as byte strings, by `LentChange.index`
   */
  constructor(value: Uint8Array, wanted: LentChange[], values: Map<number, string>) {
    // A value never shrinks during a loan, so no wanted version is longer than the last.
    this.version = value.subarray(0, wanted.at(-1)!.length);
    this.wanted = wanted;
    this.values = values;
  }

  /** Must get each record of the loan, newest first. */
  takeBack(bytes: Uint8Array, from: number, to: number): void {
    const { wanted } = this;
    const change = wanted.at(-1);
    if (change?.bytes === bytes && change.from === from) {
      this.values.set(change.index, byteString(this.version, 0, change.length));
      wanted.pop();
    }
    if (wanted.length === 0) return;
    for (let at = from + HEAD_BYTES; at < to; at += PATCH_HEAD_BYTES + readU32(bytes, at + 4)) {
      const offset = readU32(bytes, at);
      const length = Math.min(readU32(bytes, at + 4), this.version.length - offset);
      if (length <= 0) continue;
      // Appending overwrites nothing, so a log needs no copy. Nor does a reader that keeps up.
      if (!this.isCopy) this.version = this.version.slice();
      this.isCopy = true;
      copyBytes(bytes, at + PATCH_HEAD_BYTES, at + PATCH_HEAD_BYTES + length, this.version, offset);
    }
  }
}
