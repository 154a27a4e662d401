import { EMPTY_BYTES, readU64, writeU64 } from '../../base/bytes/bytes.ts';
import type { Reread, RereadFindings } from '../memory/reread.ts';
import { bytesOfClass, sizeClassOf } from '../memory/size-classes.ts';
import type { SpareBuffers } from '../memory/spare-buffers.ts';
import { murmur3 } from '../murmur3.ts';
import { BLOCK_BYTES } from './history-block.ts';

/*
 * A reader of the change feed gets the whole value after each edit of a string. But the history doesn't
 * copy a long value: it *borrows* the value from its key, and records only the bytes that each edit has
 * overwritten. A reader's version is the present value with the later edits taken back (lent-changes.ts).
 *
 * A *loan* lasts until the history drops its last record. If the key is deleted or overwritten earlier,
 * the loan is *recalled*: it gets a copy of the value, which counts towards the size of the history. If
 * one entry recalls more than the history can hold, the remaining values are *lost*. Only the readers of
 * those keys notice that.
 *
 * Loans are part of the state. In a snapshot, each is one chunk:
 *
 *     id u64 · revision of the last record u64 · serial of the key u64 · database u8 · copy of the value
 */
const LAST_AT = 8;
const SERIAL_AT = 16;
const DATABASE_AT = 24;
const HEAD_BYTES = 25;

/** The heap that a loan takes besides its copy. */
export const LOAN_BYTES = 384;
/** The serial in a recalled loan. No key has it. */
const RECALLED = 0;

/** Finds the string of the key with a serial. The bytes are valid until the next change. */
export type Lender = (database: number, serial: number) => Uint8Array | null;

/** The key from which a record borrows its value. */
export interface LendingKey {
  readonly key: Uint8Array;
  readonly database: number;
  readonly serial: number;
}

export interface Loan {
  readonly id: number;
  /** The revision of its last record. */
  readonly last: number;
  readonly serial: number;
  readonly database: number;
  /** The chunk of a recalled loan, which never changes; empty while the key has the value, or if the
   *  value is lost. */
  readonly chunk: Uint8Array;
}

/** The loans of one history. A change replaces a `Loan`. */
export class Loans {
  /** Their share in the size of the history. */
  bytes = 0;
  /** The size of the copies that the current entry has made. */
  copiedBytes = 0;
  private readonly byId = new Map<number, Loan>();
  /** The loans that aren't recalled. */
  private readonly bySerial = new Map<number, Loan>();
  /** One more than the highest id, so a snapshot doesn't have to store it. */
  private nextId = 0;
  /** The changes by the current entry, oldest first. */
  private readonly changes: (readonly [before: Loan | null, after: Loan])[] = [];
  /** The hashes of the chunks at the last `reread`. */
  private readonly hashes = new WeakMap<Uint8Array, number>();

  /** The long chunks that no snapshot has seen, so that their memory can be used again. */
  private readonly reusable = new WeakSet<Uint8Array>();

  get isEmpty(): boolean {
    return this.byId.size === 0;
  }

  /** Whether the value of any key is on loan. */
  get hasOpen(): boolean {
    return this.bySerial.size > 0;
  }

  get(id: number): Loan | undefined {
    return this.byId.get(id);
  }

  /** The loan of a key's present value. */
  ofKey(serial: number): Loan | null {
    return this.bySerial.get(serial) ?? null;
  }

  /**
   * Notes a record that borrows a key's value.
   * @param loan the loan that it continues, which may be from the key's former name; null for a new one
   * @returns the id of the loan
   */
  borrow(loan: Loan | null, last: number, database: number, serial: number): number {
    if (loan?.last === last && loan.serial === serial) return loan.id;
    const id = loan?.id ?? this.nextId++;
    this.change(loan, { id, last, serial, database, chunk: EMPTY_BYTES });
    return id;
  }

  /** @param value the key's value, which is about to change; null if it is lost */
  recall(loan: Loan, value: Uint8Array | null, spares: SpareBuffers): void {
    const recalled = { ...loan, serial: RECALLED };
    const chunk =
      value === null
        ? EMPTY_BYTES
        : chunkOf(recalled, value, this.allocate(HEAD_BYTES + value.length, spares));
    this.change(loan, { ...recalled, chunk });
  }

  private allocate(length: number, spares: SpareBuffers): Uint8Array {
    if (length < BLOCK_BYTES) return new Uint8Array(length);
    const chunk = new Uint8Array(spares.take(bytesOfClass(sizeClassOf(length))), 0, length);
    this.reusable.add(chunk);
    return chunk;
  }

  /** The loans that aren't recalled, with the latest record first. @param database null for all */
  openIn(database: number | null): Loan[] {
    return [...this.bySerial.values()]
      .filter((loan) => database === null || loan.database === database)
      .sort((a, b) => b.last - a.last || b.id - a.id);
  }

  private change(before: Loan | null, after: Loan): void {
    this.changes.push([before, after]);
    this.copiedBytes += after.chunk.length;
    if (before !== null) this.remove(before);
    this.add(after);
  }

  private add(loan: Loan): void {
    this.byId.set(loan.id, loan);
    if (loan.serial !== RECALLED) this.bySerial.set(loan.serial, loan);
    this.bytes += LOAN_BYTES + loan.chunk.length;
  }

  private remove(loan: Loan): void {
    this.byId.delete(loan.id);
    this.bySerial.delete(loan.serial);
    this.bytes -= LOAN_BYTES + loan.chunk.length;
  }

  /** What `rollBack` needs to return to the present state, within the current entry. */
  get mark(): number {
    return this.changes.length;
  }

  rollBack(mark: number): void {
    while (this.changes.length > mark) {
      const [before, after] = this.changes.pop()!;
      this.copiedBytes -= after.chunk.length;
      this.remove(after);
      if (before === null) this.nextId = after.id;
      else this.add(before);
    }
  }

  /** Must be called after each entry. */
  settle(): void {
    if (this.changes.length > 0) this.changes.length = 0;
    this.copiedBytes = 0;
  }

  /** Notes that the history drops the records of a loan up to a revision. `renumber` must follow. */
  drop(id: number, revision: number, spares: SpareBuffers): void {
    const loan = this.byId.get(id);
    if (loan === undefined || loan.last > revision) return;
    this.remove(loan);
    if (this.reusable.delete(loan.chunk)) spares.release(loan.chunk.buffer);
  }

  renumber(): void {
    if (this.byId.has(this.nextId - 1)) return;
    this.nextId = 0;
    for (const id of this.byId.keys()) this.nextId = Math.max(this.nextId, id + 1);
  }

  /** Hashes the copies again. It finds memory corruption in those that an earlier call has hashed. */
  *reread(findings: RereadFindings): Reread {
    for (const id of [...this.byId.keys()]) {
      // Entries are applied between two steps, and may have dropped the loan.
      const chunk = this.byId.get(id)?.chunk ?? EMPTY_BYTES;
      if (chunk.length === 0) continue;
      const hash = murmur3(chunk, 0, chunk.length, 0);
      findings.compare(hash, this.hashes.get(chunk) ?? hash);
      this.hashes.set(chunk, hash);
      yield chunk.length;
    }
  }

  /** The chunks for a snapshot, which never change. */
  encode(): readonly Uint8Array[] {
    for (const { chunk } of this.byId.values()) this.reusable.delete(chunk);
    return [...this.byId.values()]
      .sort((a, b) => a.id - b.id)
      .map((loan) =>
        loan.chunk.length > 0 ? loan.chunk : chunkOf(loan, EMPTY_BYTES, new Uint8Array(HEAD_BYTES)),
      );
  }

  /** Takes ownership of the chunks that `encode` returned. @returns null if they are malformed */
  static decode(chunks: readonly Uint8Array[]): Loans | null {
    const loans = new Loans();
    for (const chunk of chunks) {
      const loan = loanIn(chunk);
      if (loan === null) return null;
      loans.add(loan);
    }
    loans.renumber();
    return loans;
  }
}

/** The value after the last record of a loan; null if it is lost. */
export function lentValue({ chunk, database, serial }: Loan, lender: Lender): Uint8Array | null {
  if (serial !== RECALLED) return lender(database, serial);
  return chunk.length > 0 ? chunk.subarray(HEAD_BYTES) : null;
}

function chunkOf(
  { id, last, serial, database }: Loan,
  value: Uint8Array,
  chunk: Uint8Array,
): Uint8Array {
  writeU64(chunk, 0, id);
  writeU64(chunk, LAST_AT, last);
  writeU64(chunk, SERIAL_AT, serial);
  chunk[DATABASE_AT] = database;
  chunk.set(value, HEAD_BYTES);
  return chunk;
}

/** Decodes a chunk. @returns null if it is malformed */
export function loanIn(chunk: Uint8Array): Loan | null {
  if (chunk.length < HEAD_BYTES) return null;
  const id = readU64(chunk, 0);
  const last = readU64(chunk, LAST_AT);
  const serial = readU64(chunk, SERIAL_AT);
  const hasCopy = chunk.length > HEAD_BYTES;
  if (![id, last, serial].every(Number.isSafeInteger)) return null;
  if (hasCopy && serial !== RECALLED) return null;
  return { id, last, serial, database: chunk[DATABASE_AT]!, chunk: hasCopy ? chunk : EMPTY_BYTES };
}
