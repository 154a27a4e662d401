import {
  ByteWriter,
  byteString,
  copyBytes,
  EMPTY_BYTES,
  readU32,
  readU64,
  writeU64,
} from '../../base/bytes/bytes.ts';
import { defaultLimits } from '../../base/limits.ts';
import { type Revision, revision } from '../../base/log/ids.ts';
import type { Reread, RereadFindings } from '../memory/reread.ts';
import { bytesOfClass, sizeClassOf } from '../memory/size-classes.ts';
import { SpareBuffers } from '../memory/spare-buffers.ts';
import type { ValueEdit } from '../memory/value-edit.ts';
import type { Savepoint } from '../savepoint.ts';
import { BLOCK_BYTES, Block } from './history-block.ts';
import {
  codeAt,
  DATABASE_SHIFT,
  HEAD_BYTES,
  KEY_LENGTH_AT,
  KIND_AT,
  LENT,
  loanIdAt,
  recordBytes,
  VALUE_LENGTH_AT,
  valueAt,
} from './history-records.ts';
import {
  isLentRecord,
  type LentChange,
  type LentRecord,
  type LentVisitor,
  lentChange,
  versionsOf,
  writeLent,
} from './lent-changes.ts';
import type { RecordTest } from './lent-index.ts';
import { type Lender, type LendingKey, type Loan, Loans } from './loans.ts';

/**
 * What happened to a key. `expire`: only its expiry time has changed. `expired`: it was removed because
 * its expiry time has passed. `flushall`: all keys were deleted. `update`: elements of its collection
 * have changed, or it is a new one.
 */
export type ChangeKind = (typeof KINDS)[number];
/** The kinds of changes, in the order of their codes. */
export const KINDS = [
  'set',
  'expire',
  'del',
  'expired',
  'flushall',
  'update',
  'flushall',
  'set',
] as const;
export const SET = 0;
export const EXPIRE = 1;
export const DEL = 2;
export const EXPIRED = 3;
export const FLUSHALL = 4;
/** A change of a collection. It needs feature level 7. */
export const UPDATE = 5;
/** To the readers of its database, FLUSHDB looks like FLUSHALL. It needs feature level 9. */
export const FLUSHDB = 6;
type KeyCode = typeof SET | typeof EXPIRE | typeof DEL | typeof EXPIRED | typeof UPDATE;
export type ChangeCode = KeyCode | typeof FLUSHALL | typeof FLUSHDB;

export interface Change {
  readonly revision: Revision;
  readonly kind: ChangeKind;
  /** The key as a byte string; empty for `flushall`. */
  readonly key: string;
  /** The new value for `set`; otherwise null. */
  readonly value: string | null;
  /** For `update`, the type of the value, such as "hash". */
  readonly type?: string;
}

/** A callback that receives a key as a range of `bytes`. */
export type KeyVisitor = (
  bytes: Uint8Array,
  keyFrom: number,
  keyTo: number,
  revision: number,
) => void;

/** Whether a reader may see the key in bytes[keyFrom, keyTo). */
export type KeyFilter = (bytes: Uint8Array, keyFrom: number, keyTo: number) => boolean;

/** Where a visit of keys ended and how many bytes it passed, or the oldest revision that is left. */
export type Visit = { readonly next: number; readonly bytes: number } | { readonly begin: number };

/** Reads more of the change whose key a `KeyVisitor` has got. */
export const visited = {
  /** Whether only `History.read` can provide the value of the change. */
  isLent: (bytes: Uint8Array, keyFrom: number): boolean =>
    codeAt(bytes, keyFrom - HEAD_BYTES) === LENT,
  change: (bytes: Uint8Array, keyFrom: number): Change => changeAt(bytes, keyFrom - HEAD_BYTES),
  database: (bytes: Uint8Array, keyFrom: number): number =>
    bytes[keyFrom - HEAD_BYTES + KIND_AT]! >> DATABASE_SHIFT,
  isFlush: (bytes: Uint8Array, keyFrom: number): boolean => isFlush(bytes, keyFrom - HEAD_BYTES),
  affects: (bytes: Uint8Array, keyFrom: number, database: number): boolean =>
    matches(bytes, keyFrom - HEAD_BYTES, EMPTY_BYTES, database, null),
};

/** The result of a read: the next changes, or the oldest revision that is left if the requested one was
 *  dropped. `isCut`: the limit on the search has ended it, not a further change or the end of the
 *  history. */
export type Changes = Page | { readonly begin: Revision };

interface Page {
  readonly changes: readonly Change[];
  readonly next: Revision;
  readonly isCut?: true;
}

const WORD = 2 ** 32;

/** The initial size of the first block. It starts small and grows, because many histories are short. */
const FIRST_BLOCK_BYTES = 1024;
/** A full history drops this share of its records at once, which costs less than dropping them one by
 *  one. */
const DROPPED_SHARE = 1 / 8;

/** The blocks that are dropped at once become the next ones. */
const SPARE_BLOCKS = 20;

/**
 * The change feed: the latest changes of keys, in order. It is part of the state. When it is full, the
 * oldest revisions are dropped, always completely. Blocks are only appended to, so a snapshot can use
 * them without copying.
 */
export class History {
  bytesMax: number;
  private blocks: Block[] = [];
  readonly spares: SpareBuffers = new SpareBuffers(SPARE_BLOCKS);
  /** The oldest record is at this place in the first block. */
  private startAt = 0;
  /** The size of the records. */
  private recordedBytes = 0;
  private currentLoans = new Loans();
  private readonly lent = new ByteWriter();
  /** The size of the history when the current entry began. */
  private settledBytes = 0;
  /** Whether the current entry alone has more changes than the history can keep. */
  private isTooMuch = false;
  /** The revision from which the history is complete; Infinity if recording hasn't begun. */
  private beginning: number = Number.POSITIVE_INFINITY;

  constructor(bytesMax = defaultLimits.historyBytesMax) {
    this.bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.recordedBytes + this.currentLoans.bytes;
  }

  get loans(): Pick<Loans, 'hasOpen' | 'ofKey' | 'openIn' | 'encode'> {
    return this.currentLoans;
  }

  get isRecording(): boolean {
    return this.beginning !== Number.POSITIVE_INFINITY;
  }

  /** The first revision from which the history is complete. @param last the revision of the state */
  firstRevision(last: Revision): Revision {
    return revision(this.isRecording ? this.beginning : last + 1);
  }

  /** Records changes from this revision on. */
  begin(at: Revision): void {
    this.beginning = at;
  }

  /** Adds a record. It copies the key and the value, which can be parts of larger arrays. */
  append(
    code: ChangeCode | typeof LENT,
    at: Revision,
    key: Uint8Array,
    keyFrom: number,
    keyTo: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
    database = 0,
  ): void {
    if (this.isTooMuch || !this.isRecording) return;
    const keyBytes = keyTo - keyFrom;
    const valueBytes = valueTo - valueFrom;
    const length = HEAD_BYTES + keyBytes + valueBytes;
    const block = this.room(length);
    const { view, end } = block;
    view.setUint32(end, at >>> 0, true);
    view.setUint32(end + 4, at / WORD, true);
    view.setUint8(end + KIND_AT, code | (database << DATABASE_SHIFT));
    view.setUint32(end + KEY_LENGTH_AT, keyBytes, true);
    view.setUint32(end + VALUE_LENGTH_AT, valueBytes, true);
    if (key === value && keyTo === valueFrom) {
      copyBytes(key, keyFrom, valueTo, block.bytes, end + HEAD_BYTES);
    } else {
      copyBytes(key, keyFrom, keyTo, block.bytes, end + HEAD_BYTES);
      copyBytes(value, valueFrom, valueTo, block.bytes, end + HEAD_BYTES + keyBytes);
    }
    block.last = at;
    block.end += length;
    this.recordedBytes += length;
    // The copy of a recalled value belongs to the revision of its last record, and is dropped with that.
    this.isTooMuch = this.bytes - this.currentLoans.copiedBytes - this.settledBytes > this.bytesMax;
  }

  /**
   * Adds the record of a SET that borrows its value from the key (loans.ts).
   * @param loan the loan that the change continues; null for a new one
   * @param before the value of that loan before the edit
   */
  borrow(
    at: Revision,
    { key, database, serial }: LendingKey,
    { length, patches }: ValueEdit,
    loan: Loan | null = null,
    before: Uint8Array = EMPTY_BYTES,
  ): void {
    if (this.isTooMuch || !this.isRecording) return;
    const { lent } = this;
    lent.clear();
    writeLent(lent, this.currentLoans.borrow(loan, at, database, serial), length, before, patches);
    this.append(LENT, at, key, 0, key.length, lent.bytes, 0, lent.length, database);
    if (lent.length > BLOCK_BYTES) lent.bytes = EMPTY_BYTES;
  }

  /** Ends the loan of a value that is about to be replaced or deleted. @returns the bytes copied */
  recall(loan: Loan, value: Uint8Array | null): number {
    const { currentLoans: loans, isTooMuch } = this;
    const fits = value !== null && !isTooMuch && loans.copiedBytes + value.length <= this.bytesMax;
    loans.recall(loan, fits ? value : null, this.spares);
    return fits ? value.length : 0;
  }

  /** Returns the last block with room for this many bytes more. */
  private room(length: number): Block {
    const { blocks } = this;
    const last = blocks.at(-1);
    if (last !== undefined && last.end + length <= last.bytes.length) return last;
    if (last !== undefined && blocks.length === 1 && last.end + length <= BLOCK_BYTES) {
      last.grow(Math.min(BLOCK_BYTES, 2 * (last.end + length)));
      return last;
    }
    const least = blocks.length === 0 ? FIRST_BLOCK_BYTES : BLOCK_BYTES;
    // Lengths are rounded up, so that a value that grows fits into the blocks of its earlier versions.
    const bytes = length <= least ? least : bytesOfClass(sizeClassOf(length));
    const block = new Block(new Uint8Array(this.spares.take(bytes)));
    blocks.push(block);
    return block;
  }

  /**
   * Must be called after each entry. Drops the oldest revisions if the history is full.
   * @param last the revision of the state
   */
  settle(last: Revision): void {
    this.currentLoans.settle();
    if (this.isTooMuch || this.bytes > this.bytesMax) this.dropOld(last);
    this.settledBytes = this.bytes;
  }

  private dropOld(last: Revision): void {
    if (this.isTooMuch) {
      this.isTooMuch = false;
      this.blocks = [];
      this.startAt = 0;
      this.recordedBytes = 0;
      this.currentLoans = new Loans();
      this.beginning = last + 1;
      return;
    }
    const target = this.bytesMax * (1 - DROPPED_SHARE);
    while (this.recordedBytes > 0 && this.bytes > target) {
      const [first] = this.blocks as [Block];
      const firstBytes = first.end - this.startAt;
      // If the history is still too long without this block, all revisions in the block are dropped.
      if (this.currentLoans.isEmpty && this.bytes - firstBytes > target) {
        this.recordedBytes -= firstBytes;
        this.dropBlock();
        this.dropRevision(first.last);
      } else this.dropRevision(this.oldest);
    }
    this.currentLoans.renumber();
  }

  /** Drops the oldest records up to this revision. */
  private dropRevision(last: number): void {
    while (this.recordedBytes > 0 && this.oldest <= last) this.dropFirst();
    this.beginning = last + 1;
  }

  private get oldest(): number {
    return readU64(this.blocks[0]!.bytes, this.startAt);
  }

  private dropFirst(): void {
    const [first] = this.blocks as [Block];
    const length = recordBytes(first.bytes, this.startAt);
    if (codeAt(first.bytes, this.startAt) === LENT) {
      const id = loanIdAt(first.bytes, valueAt(first.bytes, this.startAt));
      this.currentLoans.drop(id, this.oldest, this.spares);
    }
    this.recordedBytes -= length;
    this.startAt += length;
    if (this.startAt < first.end) return;
    this.dropBlock();
  }

  private dropBlock(): void {
    this.blocks.shift()!.release(this.spares);
    this.startAt = 0;
  }

  savepoint(): Savepoint {
    const { recordedBytes, isTooMuch } = this;
    const { mark } = this.currentLoans;
    const { length } = this.blocks;
    const { end, last } = this.blocks.at(-1) ?? { end: 0, last: 0 };
    const rollBack = () => {
      while (this.blocks.length > length) this.blocks.pop()!.release(this.spares);
      if (length > 0) Object.assign(this.blocks[length - 1]!, { end, last });
      this.currentLoans.rollBack(mark);
      this.recordedBytes = recordedBytes;
      this.isTooMuch = isTooMuch;
    };
    return { rollBack };
  }

  /**
   * Reads the changes of keys that begin with `prefix`, from a revision on. A revision is never split, so
   * the result may exceed `countMax` or `bytesMax`.
   * @param last the revision of the state
   * @param scanBytesMax the search ends after this many bytes of the history, even if it has found
   *   nothing
   * @param filter leaves keys out, as if they had another prefix
   * @param lender provides the values that the records have borrowed
   * @returns the changes, and in `next` the revision to continue from
   */
  read(
    prefix: Uint8Array,
    from: number,
    last: Revision,
    countMax: number,
    bytesMax: number,
    scanBytesMax = Number.POSITIVE_INFINITY,
    database = 0,
    filter: KeyFilter | null = null,
    lender: Lender = () => null,
  ): Changes {
    if (from < this.beginning) return { begin: this.firstRevision(last) };
    if (from > last) return { changes: [], next: revision(from) };
    const changes: Change[] = [];
    const lent: LentChange[] = [];
    const isOwed: RecordTest = (bytes, at) => matches(bytes, at, prefix, database, filter);
    const complete = (page: Page) =>
      lent.length === 0 ? page : this.withValues(page, lent, lender, isOwed);
    let bytes = 0;
    let scannedBytes = 0;
    let scannedTo = from;
    for (let b = this.blockOf(from); b < this.blocks.length; b++) {
      const block = this.blocks[b]!;
      for (let at = b === 0 ? this.startAt : 0; at < block.end;) {
        const length = recordBytes(block.bytes, at);
        const revisionHere = readU64(block.bytes, at);
        if (revisionHere > scannedTo) {
          if (scannedBytes >= scanBytesMax)
            return complete({ changes, next: revision(revisionHere), isCut: true });
          scannedTo = revisionHere;
        }
        if (revisionHere >= from) scannedBytes += length;
        if (revisionHere >= from && matches(block.bytes, at, prefix, database, filter)) {
          const isNew = changes.length > 0 && revisionHere > changes.at(-1)!.revision;
          if (isNew && (changes.length >= countMax || bytes >= bytesMax)) {
            return complete({ changes, next: revision(revisionHere) });
          }
          if (codeAt(block.bytes, at) === LENT) {
            lent.push(lentChange(lentRecordAt(block.bytes, at), revisionHere, changes.length));
            bytes += lent.at(-1)!.length;
          }
          changes.push(changeAt(block.bytes, at));
          bytes += length;
        }
        at += length;
      }
    }
    return complete({ changes, next: revision(last + 1) });
  }

  /** Completes the changes of a page that have borrowed their values. The page ends before a gap. */
  private withValues(
    page: Page,
    lent: readonly LentChange[],
    lender: Lender,
    isOwed: RecordTest,
  ): Changes {
    const from = lent[0]!.revision;
    const { values, gap } = versionsOf(lent, {
      bytesMax: this.bytesMax,
      loans: this.currentLoans,
      lender,
      walkLoans: (ids, visit) =>
        this.walkLent(from, (bytes, at) => ids.has(loanIdAt(bytes, valueAt(bytes, at))), visit),
      walkOwed: (visit) => this.walkLent(from, isOwed, visit),
    });
    if (gap?.from === page.changes[0]!.revision) return { begin: revision(gap.next) };
    const changes = page.changes
      .map((change, at) => (values.has(at) ? { ...change, value: values.get(at)! } : change))
      .filter(({ kind, value }) => kind !== 'set' || value !== null);
    if (gap === null) return { ...page, changes };
    return { changes: changes.filter((one) => one.revision < gap.from), next: revision(gap.from) };
  }

  /** Visits the records that borrow and pass the test, from the newest back to a revision. */
  private walkLent(from: number, test: RecordTest, visit: LentVisitor): void {
    for (let b = this.blocks.length - 1, first = this.blockOf(from); b >= first; b--) {
      const { bytes, end, lent } = this.blocks[b]!;
      for (const at of lent.find(bytes, end, from, test)) {
        const to = at + recordBytes(bytes, at);
        if (!visit(bytes, valueAt(bytes, at), to, readU64(bytes, at))) return;
      }
    }
  }

  /**
   * Visits the key of every change since a revision. The key is a part of `bytes`; it is empty if the
   * change is about all keys.
   * @param last the revision of the state
   * @param bytesMax the visit ends with the revision in which it has passed this many bytes
   */
  visitKeys(from: number, last: Revision, visit: KeyVisitor, bytesMax: number): Visit {
    if (from < this.beginning) return { begin: this.firstRevision(last) };
    let passed = 0;
    let previous = from;
    for (let b = this.blockOf(from); b < this.blocks.length; b++) {
      const { bytes, end } = this.blocks[b]!;
      for (let at = b === 0 ? this.startAt : 0; at < end; at += recordBytes(bytes, at)) {
        const own = readU64(bytes, at);
        if (own < from) continue;
        if (own > previous && passed >= bytesMax) return { next: own, bytes: passed };
        previous = own;
        passed += recordBytes(bytes, at);
        const keyFrom = at + HEAD_BYTES;
        visit(bytes, keyFrom, keyFrom + readU32(bytes, at + KEY_LENGTH_AT), own);
      }
    }
    return { next: last + 1, bytes: passed };
  }

  /** Hashes all records again. It finds memory corruption in records that an earlier call has hashed. */
  *reread(findings: RereadFindings): Reread {
    for (const block of this.blocks.slice()) {
      block.reread(findings);
      yield 2 * block.end;
    }
    yield* this.currentLoans.reread(findings);
  }

  /** The index of the block at which a search for this revision can start. */
  private blockOf(from: number): number {
    let low = 0;
    let high = this.blocks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (readU64(this.blocks[middle]!.bytes, 0) < from) low = middle;
      else high = middle - 1;
    }
    return Math.max(0, low);
  }

  /** Encodes the history for a snapshot: its first revision as u64, then the records. The returned chunks
   *  never change. */
  encode(): readonly Uint8Array[] {
    if (!this.isRecording) return [];
    const head = new Uint8Array(8);
    writeU64(head, 0, this.beginning);
    for (const block of this.blocks) block.isShared = true;
    const records = this.blocks.map(({ bytes, end }, b) =>
      bytes.subarray(b === 0 ? this.startAt : 0, end),
    );
    return [head, ...records];
  }

  /**
   * Restores a history from the chunks that `encode` returned, and takes ownership of them.
   * @param loans those of the same snapshot
   * @returns null if they are malformed
   */
  static decode(chunks: readonly Uint8Array[], loans = new Loans()): History | null {
    const [head, ...records] = chunks;
    const history = new History();
    if (head === undefined) return history;
    const check = new HistoryCheck();
    if (!check.add(head)) return null;
    history.begin(revision(check.last));
    for (const bytes of records) {
      if (!check.add(bytes)) return null;
      if (bytes.length > 0) {
        const block = new Block(bytes, bytes.length);
        block.last = check.last;
        block.isShared = true;
        history.blocks.push(block);
      }
      history.recordedBytes += bytes.length;
    }
    history.currentLoans = loans;
    history.settledBytes = history.bytes;
    return history;
  }
}

/** Checks the chunks of an encoded history one by one, and keeps none. */
export class HistoryCheck {
  isValid = true;
  /** The revision of the last record. Without records, the one at which the history begins. */
  last = 0;
  private hasHead = false;

  /** @returns `isValid` */
  add(chunk: Uint8Array): boolean {
    this.isValid &&= this.hasHead ? this.addRecords(chunk) : this.addHead(chunk);
    return this.isValid;
  }

  private addHead(head: Uint8Array): boolean {
    this.hasHead = true;
    this.last = head.length === 8 ? readU64(head, 0) : Number.NaN;
    return Number.isSafeInteger(this.last);
  }

  private addRecords(bytes: Uint8Array): boolean {
    for (let at = 0; at < bytes.length;) {
      const isWhole = bytes.length - at >= HEAD_BYTES;
      const next = isWhole ? at + recordBytes(bytes, at) : Number.POSITIVE_INFINITY;
      if (next > bytes.length || KINDS[codeAt(bytes, at)] === undefined) return false;
      if (codeAt(bytes, at) === LENT && !isLentRecord(lentRecordAt(bytes, at))) return false;
      const own = readU64(bytes, at);
      if (own < this.last || !Number.isSafeInteger(own)) return false;
      this.last = own;
      at = next;
    }
    return true;
  }
}

const lentRecordAt = (bytes: Uint8Array, at: number): LentRecord => ({
  bytes,
  from: valueAt(bytes, at),
  to: at + recordBytes(bytes, at),
});

function isFlush(bytes: Uint8Array, at: number): boolean {
  const code = codeAt(bytes, at);
  return code === FLUSHALL || code === FLUSHDB;
}

/** Whether the record at this place is about a key of the database with the prefix, or about all. The
 *  filter comes before the prefix, so a hidden key takes the same time for every prefix. */
function matches(
  bytes: Uint8Array,
  at: number,
  prefix: Uint8Array,
  database: number,
  filter: KeyFilter | null,
): boolean {
  if (bytes[at + KIND_AT]! >> DATABASE_SHIFT !== database) return codeAt(bytes, at) === FLUSHALL;
  if (isFlush(bytes, at)) return true;
  const keyBytes = readU32(bytes, at + KEY_LENGTH_AT);
  if (filter !== null && !filter(bytes, at + HEAD_BYTES, at + HEAD_BYTES + keyBytes)) return false;
  if (keyBytes < prefix.length) return false;
  for (let i = 0; i < prefix.length; i++) {
    if (bytes[at + HEAD_BYTES + i] !== prefix[i]) return false;
  }
  return true;
}

function changeAt(bytes: Uint8Array, at: number): Change {
  const code = codeAt(bytes, at);
  const keyTo = valueAt(bytes, at);
  const valueTo = keyTo + readU32(bytes, at + VALUE_LENGTH_AT);
  const type = code === UPDATE ? { type: byteString(bytes, keyTo, valueTo) } : {};
  return {
    revision: revision(readU64(bytes, at)),
    kind: KINDS[code]!,
    key: byteString(bytes, at + HEAD_BYTES, keyTo),
    value: code === SET ? byteString(bytes, keyTo, valueTo) : null,
    ...type,
  };
}
