import { assert } from '../assert.ts';
import { readU32, readU64, writeU32, writeU64 } from '../bytes/bytes.ts';
import { native } from '../bytes/native.ts';
import type { Index, Term } from './ids.ts';

/**
 * One entry of the replicated log. The leader encodes it once. The same bytes are written to its log
 * file, sent to the followers, and written to their log files.
 *
 *     0   u32  CRC-32 of everything after it
 *     4   u32  length of the whole record, this header included
 *     8   u8   type; 0 is illegal, so that a page of zeros never decodes as an entry
 *     9   u8   format version of the header (1)
 *     10  u16  zero
 *     12  u64  term
 *     20  u64  index
 *     28  …    payload
 *
 * All numbers are little-endian.
 */
export const ENTRY_HEADER_BYTES = 28;
const ENTRY_VERSION = 1;

export const EntryType = {
  /** A new leader's first entry (§8). Committing it commits all earlier entries. */
  Noop: 1,
  /** Payload: an encoded configuration. Entry 1 of every log is one. */
  Configuration: 2,
  /** Payload: an encoded command of the state machine. */
  Command: 3,
  /**
   * Payload: the cluster's feature level from this entry on (base/log/feature-level.ts). It is appended
   * only if every member supports it, so builds that don't know this type never receive one.
   */
  FeatureLevel: 4,
} as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

export class Entry {
  readonly index: Index;
  readonly term: Term;
  readonly type: EntryType;
  /** The whole record, including the header. It never changes. */
  readonly record: Uint8Array;

  constructor(index: Index, term: Term, type: EntryType, record: Uint8Array) {
    this.index = index;
    this.term = term;
    this.type = type;
    this.record = record;
  }

  /** A slice of the record. */
  get payload(): Uint8Array {
    return this.record.subarray(ENTRY_HEADER_BYTES);
  }
}

/** A record with a copy of `payload` and room for the header, ready for `sealEntry`. */
export function unsealedRecord(payload: Uint8Array): Uint8Array {
  const record = new Uint8Array(ENTRY_HEADER_BYTES + payload.length);
  record.set(payload, ENTRY_HEADER_BYTES);
  return record;
}

/** Fills in the header of a record that already contains the payload. The record belongs to the
 *  entry from now on. */
export function sealEntry(record: Uint8Array, type: EntryType, term: Term, index: Index): Entry {
  assert(record.length >= ENTRY_HEADER_BYTES, () => `record of ${record.length} bytes`);
  writeU32(record, 4, record.length);
  record[8] = type;
  record[9] = ENTRY_VERSION;
  record[10] = 0;
  record[11] = 0;
  writeU64(record, 12, term);
  writeU64(record, 20, index);
  writeU32(record, 0, checksumOf(record));
  return new Entry(index, term, type, record);
}

/** The CRC-32 of four zeros with this seed is 0, the seed of a new checksum. */
const SEED_OF_NOTHING = 0x6dd90a9d;

/** The CRC-32 of a record from its fifth byte on. The seed cancels the first four bytes, because native
 *  code could skip them only by a slice, which takes a fifth as long as the checksum. */
function checksumOf(record: Uint8Array): number {
  return native.crc32(record, 0, record.length, (SEED_OF_NOTHING ^ readU32(record, 0)) >>> 0);
}

/** Why bytes are not a valid entry. `short` means that more bytes are needed. */
export type EntryDefect = 'short' | 'length' | 'checksum' | 'type' | 'version' | 'number';

/**
 * Decodes and verifies the record at `at`. The entry is a slice of `bytes`, not a copy.
 * @param recordBytesMax a longer record is rejected before its bytes are read.
 */
export function decodeEntry(
  bytes: Uint8Array,
  at: number,
  end: number,
  recordBytesMax: number,
): Entry | EntryDefect {
  if (end - at < ENTRY_HEADER_BYTES) return 'short';
  const length = readU32(bytes, at + 4);
  if (length < ENTRY_HEADER_BYTES || length > recordBytesMax) return 'length';
  if (length > end - at) return 'short';
  const record = bytes.subarray(at, at + length);
  if (checksumOf(record) !== readU32(record, 0)) return 'checksum';
  const type = bytes[at + 8]!;
  if (!isEntryType(type)) return 'type';
  if (bytes[at + 9] !== ENTRY_VERSION) return 'version';
  const term = readU64(bytes, at + 12);
  const index = readU64(bytes, at + 20);
  if (!Number.isSafeInteger(term) || !Number.isSafeInteger(index) || index === 0) return 'number';
  return new Entry(index as Index, term as Term, type, record);
}

/** The entry at bytes[at, at + length), without verifying it again. The caller has just checked the
 *  whole batch, which contains only entries that were verified when it was written. */
export function entryOfVerified(
  bytes: Uint8Array,
  at: number,
  length: number,
  index: Index,
  term: Term,
): Entry {
  return new Entry(index, term, bytes[at + 8] as EntryType, bytes.subarray(at, at + length));
}

export function isEntryType(type: number): type is EntryType {
  return type >= EntryType.Noop && type <= EntryType.FeatureLevel;
}
