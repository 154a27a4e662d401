import { assert } from '../../base/assert.ts';
import { EMPTY_BYTES, readU32, readU64, writeU32, writeU64 } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { ENTRY_HEADER_BYTES, EntryType, isEntryType } from '../../base/log/entry.ts';
import { type Index, index, type Term } from '../../base/log/ids.ts';
import { countZeroSectors, SECTOR_BYTES, sectorsDown, sectorsUp } from './sectors.ts';
import type { LogPosition } from './segment.ts';

/**
 * A batch is written and synced at once. It starts at a sector and is padded with zeros to the next
 * one. So batches don't share sectors, and a half-written one can't corrupt an earlier one.
 *
 *     0   u32  "DKVB"
 *     4   u32  format version: 2 if a record raises the cluster's feature level, else 1
 *     8   u64  segment id } where this batch begins. Everything before it had been synced when it was
 *     16  u64  offset     } written, because the log writes one batch at a time
 *     24  u64  sequence: 1 for the first batch of the log, then one more each
 *     32  u64  an index up to which entries were committed
 *     40  u32  length of the body, without the padding
 *     44  u32  number of records in the body
 *     48  u32  number of sectors that have only zeros (after the first one)
 *     52  u32  header CRC of the previous batch
 *     56  u32  CRC-32 of the body and the padding
 *     60  u32  header CRC: CRC-32 of the fields before it, seeded with the directory's salt
 *     64  …    body: records
 */
export interface BatchHeader {
  readonly segmentId: number;
  readonly offset: number;
  readonly sequence: number;
  readonly commitIndex: Index;
  readonly bodyBytes: number;
  readonly records: number;
  readonly zeroSectors: number;
  readonly previousCrc: number;
  readonly bodyCrc: number;
  readonly headerCrc: number;
}

export const BATCH_HEADER_BYTES = 64;
const MAGIC = 0x42564b44; // "DKVB", little-endian
const VERSION = 1;
/**
 * The format version of a batch with a FeatureLevel entry. The first release doesn't know such entries:
 * it would report one as corruption, but reports an unknown version as written by a newer build.
 */
const VERSION_WITH_LEVEL = 2;

/** The length of a batch with this body in the segment. */
export function batchExtent(bodyBytes: number): number {
  return sectorsUp(BATCH_HEADER_BYTES + bodyBytes);
}

/** The seed of the header CRCs in a directory's log. It differs between directories, so batches of
 *  another log are rejected. */
export function directorySalt(directoryId: Uint8Array): number {
  return native.crc32(directoryId, 0, directoryId.length, 0);
}

/** Why a batch header was rejected. */
export type BatchDefect = 'magic' | 'checksum' | 'version' | 'number';

/**
 * Decodes the header in bytes[at, at + BATCH_HEADER_BYTES), which must exist. The caller checks that
 * the batch is in the place that it names.
 */
export function decodeBatchHeader(
  bytes: Uint8Array,
  at: number,
  salt: number,
): BatchHeader | BatchDefect {
  if (readU32(bytes, at) !== MAGIC) return 'magic';
  const headerCrc = readU32(bytes, at + 60);
  if (native.crc32(bytes, at, at + 60, salt) !== headerCrc) return 'checksum';
  const version = readU32(bytes, at + 4);
  if (version !== VERSION && version !== VERSION_WITH_LEVEL) return 'version';
  const segmentId = readU64(bytes, at + 8);
  const offset = readU64(bytes, at + 16);
  const sequence = readU64(bytes, at + 24);
  const commitIndex = readU64(bytes, at + 32);
  const areSafe =
    Number.isSafeInteger(segmentId) &&
    Number.isSafeInteger(offset) &&
    Number.isSafeInteger(sequence) &&
    Number.isSafeInteger(commitIndex);
  if (!areSafe) return 'number';
  return {
    segmentId,
    offset,
    sequence,
    commitIndex: index(commitIndex),
    bodyBytes: readU32(bytes, at + 40),
    records: readU32(bytes, at + 44),
    zeroSectors: readU32(bytes, at + 48),
    previousCrc: readU32(bytes, at + 52),
    bodyCrc: readU32(bytes, at + 56),
    headerCrc,
  };
}

/** Whether body and padding match their checksum. The header is at `at`. */
export function bodyIsWhole(bytes: Uint8Array, at: number, header: BatchHeader): boolean {
  const end = at + batchExtent(header.bodyBytes);
  return native.crc32(bytes, at + BATCH_HEADER_BYTES, end, 0) === header.bodyCrc;
}

/** A record of this length isn't copied, so that the builder's buffer doesn't grow with the longest. */
const LONG_RECORD_BYTES = 64 * 1024;

/** Whole sectors of a long record, which belong at this position of the builder's buffer. */
interface Insert {
  readonly at: number;
  readonly sectors: Uint8Array;
}

/** Builds one batch at a time, in a buffer that it reuses. */
export class BatchBuilder {
  /** The number of records in the batch so far. */
  records = 0;
  private version = VERSION;
  private bytes = new Uint8Array(4096);
  /** The last sealed batch, and its part after the header. Small batches mostly have the same number of
   *  sectors, and so need no new views. */
  private sealed: Uint8Array = EMPTY_BYTES;
  private sealedBody: Uint8Array = EMPTY_BYTES;
  /** How much of the buffer is used. */
  private length = BATCH_HEADER_BYTES;
  private inserts: Insert[] = [];
  private insertedBytes = 0;
  private isSealed = false;
  private bodyBytesMax = 0;

  /** Starts a batch with a body of at most this length. The previous one must have been written. */
  begin(bodyBytesMax: number): void {
    this.records = 0;
    this.version = VERSION;
    this.length = BATCH_HEADER_BYTES;
    this.bodyBytesMax = bodyBytesMax;
    this.isSealed = false;
    this.forgetInserts();
  }

  /** Whether a record of this length still fits. */
  fits(bytes: number): boolean {
    return this.bodyBytes + bytes <= this.bodyBytesMax;
  }

  private get bodyBytes(): number {
    return this.length + this.insertedBytes - BATCH_HEADER_BYTES;
  }

  /** @param record must not change until the batch is written */
  addEntry(record: Uint8Array): void {
    if (record[8] === EntryType.FeatureLevel) this.version = VERSION_WITH_LEVEL;
    if (record.length < LONG_RECORD_BYTES) this.copy(record);
    else this.insert(record);
    this.records++;
  }

  private copy(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.length);
    this.length += bytes.length;
  }

  /** Copies only the ends of the record, so that every chunk of the batch has whole sectors. */
  private insert(record: Uint8Array): void {
    const from = sectorsUp(this.length) - this.length;
    const to = from + sectorsDown(record.length - from);
    this.copy(record.subarray(0, from));
    this.inserts.push({ at: this.length, sectors: record.subarray(from, to) });
    this.insertedBytes += to - from;
    this.copy(record.subarray(to));
  }

  private forgetInserts(): void {
    if (this.insertedBytes > 0) this.inserts = [];
    this.insertedBytes = 0;
  }

  /** The parts of the batch in order. The first one begins with the header. */
  private chunksOf(buffered: Uint8Array): Uint8Array[] {
    const chunks: Uint8Array[] = [];
    let from = 0;
    for (const { at, sectors } of this.inserts) {
      if (at > from) chunks.push(buffered.subarray(from, at));
      chunks.push(sectors);
      from = at;
    }
    if (from < buffered.length) chunks.push(buffered.subarray(from));
    return chunks;
  }

  addTruncation(from: Index): void {
    this.reserve(TRUNCATION_BYTES);
    writeTruncation(this.bytes, this.length, from);
    this.length += TRUNCATION_BYTES;
    this.records++;
  }

  /** Finishes the batch by adding padding and header. The result is valid until the next `begin`. */
  seal(place: LogPosition, chain: Chain, salt: number, commitIndex: Index): SealedBatch {
    assert(!this.isSealed, () => 'a batch is sealed twice');
    this.isSealed = true;
    const { bodyBytes, insertedBytes } = this;
    const extent = sectorsUp(this.length);
    this.reserve(extent - this.length);
    if (this.sealed.length !== extent) {
      this.sealed = this.bytes.subarray(0, extent);
      this.sealedBody = this.sealed.subarray(BATCH_HEADER_BYTES);
    }
    const { sealed: bytes, sealedBody } = this;
    bytes.fill(0, this.length);
    const chunks = insertedBytes === 0 ? [bytes] : this.chunksOf(bytes);
    const first = insertedBytes === 0 ? sealedBody : chunks[0]!.subarray(BATCH_HEADER_BYTES);
    let zeroSectors = countZeroSectors(chunks[0]!, SECTOR_BYTES, chunks[0]!.length);
    let bodyCrc = native.crc32(first, 0, first.length, 0);
    for (let at = 1; at < chunks.length; at++) {
      const chunk = chunks[at]!;
      zeroSectors += countZeroSectors(chunk, 0, chunk.length);
      bodyCrc = native.crc32(chunk, 0, chunk.length, bodyCrc);
    }
    // The builder must not keep long records in memory until the next batch.
    this.forgetInserts();
    writeU32(bytes, 0, MAGIC);
    writeU32(bytes, 4, this.version);
    writeU64(bytes, 8, place.segmentId);
    writeU64(bytes, 16, place.offset);
    writeU64(bytes, 24, chain.sequence + 1);
    writeU64(bytes, 32, commitIndex);
    writeU32(bytes, 40, bodyBytes);
    writeU32(bytes, 44, this.records);
    writeU32(bytes, 48, zeroSectors);
    writeU32(bytes, 52, chain.headerCrc);
    writeU32(bytes, 56, bodyCrc);
    const headerCrc = native.crc32(bytes, 0, 60, salt);
    writeU32(bytes, 60, headerCrc);
    return { chunks, length: extent + insertedBytes, headerCrc };
  }

  private reserve(more: number): void {
    const needed = this.length + more;
    if (needed <= this.bytes.length) return;
    const grown = new Uint8Array(sectorsUp(Math.max(needed, this.bytes.length * 2)));
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
    this.sealed = EMPTY_BYTES;
  }
}

/** Identifies the last batch of the log. The header of the next batch refers to it, which chains the
 *  batches together. */
export interface Chain {
  sequence: number;
  headerCrc: number;
}

export interface SealedBatch {
  /** There is only one, unless a record is long. */
  readonly chunks: readonly Uint8Array[];
  readonly length: number;
  readonly headerCrc: number;
}

/**
 * The record type of a log truncation. Truncations are written as records, so that the log is
 * append-only. Such a record is just an entry header (base/log/entry.ts) with term 0 and the index of the
 * first removed entry.
 */
const TRUNCATION_TYPE = 0x80;
export const TRUNCATION_BYTES = ENTRY_HEADER_BYTES;
const RECORD_VERSION = 1;

function writeTruncation(bytes: Uint8Array, at: number, from: Index): void {
  writeU32(bytes, at + 4, TRUNCATION_BYTES);
  bytes[at + 8] = TRUNCATION_TYPE;
  bytes[at + 9] = RECORD_VERSION;
  bytes[at + 10] = 0;
  bytes[at + 11] = 0;
  writeU64(bytes, at + 12, 0);
  writeU64(bytes, at + 20, from);
  writeU32(bytes, at, native.crc32(bytes, at + 4, at + TRUNCATION_BYTES, 0));
}

/** Gets the records of a batch in order. Its methods return null, or what is wrong with the record. */
export interface RecordVisitor {
  /** Gets a log entry, whose record is bytes[at, at + length). */
  entry(at: number, length: number, entryIndex: Index, entryTerm: Term): string | null;
  truncation(at: number, from: Index): string | null;
}

/**
 * Passes the records of a batch to `visitor`. `bodyIsWhole` must have verified the body, so the
 * records' own checksums aren't checked again.
 * @returns null, or what is wrong with a record
 */
export function walkRecords(
  bytes: Uint8Array,
  from: number,
  header: BatchHeader,
  visitor: RecordVisitor,
): string | null {
  const end = from + header.bodyBytes;
  let at = from;
  for (let i = 0; i < header.records; i++) {
    if (end - at < ENTRY_HEADER_BYTES) return `record ${i} of the batch is incomplete`;
    const length = readU32(bytes, at + 4);
    if (length < ENTRY_HEADER_BYTES || length > end - at) return `record ${i} has a bad length`;
    if (bytes[at + 9] !== RECORD_VERSION) return `record ${i} has an unknown version`;
    const recordTerm = readU64(bytes, at + 12);
    const recordIndex = readU64(bytes, at + 20);
    if (!Number.isSafeInteger(recordTerm) || !Number.isSafeInteger(recordIndex)) {
      return `record ${i} has a number out of range`;
    }
    const type = bytes[at + 8]!;
    const defect =
      type === TRUNCATION_TYPE
        ? visitor.truncation(at, recordIndex as Index)
        : isEntryType(type)
          ? visitor.entry(at, length, recordIndex as Index, recordTerm as Term)
          : `record ${i} has the unknown type ${type}`;
    if (defect !== null) return defect;
    at += length;
  }
  assert(at <= end, () => `records end at ${at}, the body at ${end}`);
  return at === end ? null : 'the body is longer than its records';
}
