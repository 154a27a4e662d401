import { readU32, writeU32, writeU64 } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { ENTRY_HEADER_BYTES } from '../../base/log/entry.ts';
import type { Index } from '../../base/log/ids.ts';
import type { Compression } from '../../platform/compression.ts';

// The checksum and the index of a record (base/log/entry.ts) don't compress, but can be computed again. So
// they are stored as zeros. The block has a checksum of the original records.

const LENGTH_AT = 4;
const INDEX_AT = 20;

/** Compresses verified, consecutive records. */
export function packRecords(records: Uint8Array, compression: Compression): Uint8Array {
  const bare = new Uint8Array(records);
  for (let at = 0; at < bare.length; at += readU32(bare, at + LENGTH_AT)) {
    writeU32(bare, at, 0);
    writeU64(bare, at + INDEX_AT, 0);
  }
  return compression.compress(bare);
}

/** Reverses `packRecords` for the records after this entry. @returns null if the bytes are invalid */
export function unpackRecords(
  packed: Uint8Array,
  length: number,
  after: Index,
  compression: Compression,
): Uint8Array | null {
  const records = compression.expand(packed, length);
  if (records === null) return null;
  for (let at = 0, index = after + 1; at < length; index++) {
    const end = at + readU32(records, at + LENGTH_AT);
    if (!(end >= at + ENTRY_HEADER_BYTES && end <= length)) return null;
    writeU64(records, at + INDEX_AT, index);
    writeU32(records, at, native.crc32(records, at + LENGTH_AT, end, 0));
    at = end;
  }
  return records;
}
