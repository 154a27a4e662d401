import {
  byteString,
  copyBytes,
  EMPTY_BYTES,
  readU32,
  readU64,
  viewOf,
  writeU64,
} from '../../base/bytes/bytes.ts';
import { defaultLimits } from '../../base/limits.ts';
import { type Revision, revision } from '../../base/log/ids.ts';
import type { Reread, RereadFindings } from '../memory/reread.ts';
import { bytesOfClass, sizeClassOf } from '../memory/size-classes.ts';
import { SpareBuffers } from '../memory/spare-buffers.ts';
import { murmur3 } from '../murmur3.ts';
import type { Savepoint } from '../savepoint.ts';

/**
 * What happened to a key. `expire`: only its expiry time has changed. `expired`: it was removed because
 * its expiry time has passed. `flushall`: all keys were deleted. `update`: elements of its collection
 * have changed, or it is a new one.
 */
export type ChangeKind = (typeof KINDS)[number];
/** The kinds of changes, in the order of their codes. */
export const KINDS = ['set', 'expire', 'del', 'expired', 'flushall', 'update', 'flushall'] as const;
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
export type Changes =
  | { readonly changes: readonly Change[]; readonly next: Revision; readonly isCut?: true }
  | { readonly begin: Revision };

/*
 * A record: revision u64 · code and database u8 · key length u32 · value length u32 · key · value
 */
const KIND_AT = 8;
const DATABASE_SHIFT = 4;
const KEY_LENGTH_AT = 9;
const VALUE_LENGTH_AT = 13;
const HEAD_BYTES = 17;
const WORD = 2 ** 32;

const BLOCK_BYTES = 64 * 1024;
/** The initial size of the first block. It starts small and grows, because many histories are short. */
const FIRST_BLOCK_BYTES = 1024;
/** A full history drops this share of its records at once, which costs less than dropping them one by
 *  one. */
const DROPPED_SHARE = 1 / 8;

/** The blocks that are dropped at once become the next ones. */
const SPARE_BLOCKS = 20;

/** A buffer of consecutive records. No record spans two blocks. */
class Block {
  bytes: Uint8Array;
  view: DataView;
  end: number;
  /** The revision of the last record. */
  last = 0;
  /** Whether a snapshot may be using its memory, which therefore can't be reused. */
  isShared = false;
  /** The last check for memory corruption (`reread`) hashed the bytes before this position. */
  private readTo = 0;
  private hash = 0;

  constructor(bytes: Uint8Array, end = 0) {
    this.bytes = bytes;
    this.view = viewOf(bytes);
    this.end = end;
  }

  /** Checks that the bytes hashed by the previous call are unchanged, then hashes all bytes for the next
   *  call. */
  reread(findings: RereadFindings): void {
    const { bytes, end, readTo } = this;
    if (readTo > 0) findings.compare(murmur3(bytes, 0, readTo, 0), this.hash);
    this.hash = murmur3(bytes, 0, end, 0);
    this.readTo = end;
  }

  /** Gives up its memory, and is empty from now on. */
  release(spares: SpareBuffers): void {
    if (!this.isShared && this.bytes.length >= BLOCK_BYTES) spares.release(this.bytes.buffer);
    this.end = 0;
    this.readTo = 0;
  }

  grow(length: number): void {
    const grown = new Uint8Array(length);
    grown.set(this.bytes.subarray(0, this.end));
    this.bytes = grown;
    this.view = viewOf(grown);
  }
}

/**
 * The change feed: the latest changes of keys, in order. It is part of the state. When it is full, the
 * oldest revisions are dropped, always completely. Blocks are only appended to, so a snapshot can use
 * them without copying.
 */
export class History {
  bytesMax: number;
  private blocks: Block[] = [];
  private readonly spares = new SpareBuffers(SPARE_BLOCKS);
  /** The oldest record is at this place in the first block. */
  private startAt = 0;
  bytes = 0;
  /** The size of the history when the current entry began. */
  private settledBytes = 0;
  /** Whether the current entry alone has more changes than the history can keep. */
  private isTooMuch = false;
  /** The revision from which the history is complete; Infinity if recording hasn't begun. */
  private beginning: number = Number.POSITIVE_INFINITY;

  constructor(bytesMax = defaultLimits.historyBytesMax) {
    this.bytesMax = bytesMax;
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
    code: ChangeCode,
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
    this.bytes += length;
    this.isTooMuch = this.bytes - this.settledBytes > this.bytesMax;
  }

  /** Returns the last block with room for this many bytes more. */
  private room(length: number): Block {
    const { blocks } = this;
    const last = blocks[blocks.length - 1];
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
    if (this.bytes > this.bytesMax) this.dropOld(last);
    this.settledBytes = this.bytes;
  }

  private dropOld(last: Revision): void {
    if (this.isTooMuch) {
      this.isTooMuch = false;
      this.blocks = [];
      this.startAt = 0;
      this.bytes = 0;
      this.beginning = last + 1;
      return;
    }
    const target = this.bytesMax * (1 - DROPPED_SHARE);
    while (this.bytes > target) {
      const [first] = this.blocks as [Block];
      const firstBytes = first.end - this.startAt;
      // If the history is still too long without this block, all revisions in the block are dropped.
      if (this.bytes - firstBytes > target) {
        this.bytes -= firstBytes;
        this.dropBlock();
        this.dropRevision(first.last);
      } else this.dropRevision(this.oldest);
    }
  }

  /** Drops the oldest records up to this revision. */
  private dropRevision(last: number): void {
    while (this.bytes > 0 && this.oldest <= last) this.dropFirst();
    this.beginning = last + 1;
  }

  private get oldest(): number {
    return readU64(this.blocks[0]!.bytes, this.startAt);
  }

  private dropFirst(): void {
    const [first] = this.blocks as [Block];
    const length = recordBytes(first.bytes, this.startAt);
    this.bytes -= length;
    this.startAt += length;
    if (this.startAt < first.end) return;
    this.dropBlock();
  }

  private dropBlock(): void {
    this.blocks.shift()!.release(this.spares);
    this.startAt = 0;
  }

  savepoint(): Savepoint {
    const { bytes, isTooMuch } = this;
    const { length } = this.blocks;
    const { end, last } = this.blocks.at(-1) ?? { end: 0, last: 0 };
    const rollBack = () => {
      while (this.blocks.length > length) this.blocks.pop()!.release(this.spares);
      if (length > 0) Object.assign(this.blocks[length - 1]!, { end, last });
      this.bytes = bytes;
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
  ): Changes {
    if (from < this.beginning) return { begin: this.firstRevision(last) };
    const changes: Change[] = [];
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
            return { changes, next: revision(revisionHere), isCut: true };
          scannedTo = revisionHere;
        }
        if (revisionHere >= from) scannedBytes += length;
        if (revisionHere >= from && matches(block.bytes, at, prefix, database, filter)) {
          const isNew = changes.length > 0 && revisionHere > changes.at(-1)!.revision;
          if (isNew && (changes.length >= countMax || bytes >= bytesMax)) {
            return { changes, next: revision(revisionHere) };
          }
          changes.push(changeAt(block.bytes, at));
          bytes += length;
        }
        at += length;
      }
    }
    return { changes, next: revision(Math.max(from, last + 1)) };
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
   * @returns null if they are malformed
   */
  static decode(chunks: readonly Uint8Array[]): History | null {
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
      history.bytes += bytes.length;
    }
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
      const own = readU64(bytes, at);
      if (own < this.last || !Number.isSafeInteger(own)) return false;
      this.last = own;
      at = next;
    }
    return true;
  }
}

const recordBytes = (bytes: Uint8Array, at: number): number =>
  HEAD_BYTES + readU32(bytes, at + KEY_LENGTH_AT) + readU32(bytes, at + VALUE_LENGTH_AT);

const codeAt = (bytes: Uint8Array, at: number): number =>
  bytes[at + KIND_AT]! % (1 << DATABASE_SHIFT);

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
  const keyTo = at + HEAD_BYTES + readU32(bytes, at + KEY_LENGTH_AT);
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
