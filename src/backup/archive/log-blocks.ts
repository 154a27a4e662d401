import { ByteReader, ByteWriter, byteString, bytesOf, readU32 } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { decodeEntry, type Entry } from '../../base/log/entry.ts';
import type { Index } from '../../base/log/ids.ts';
import type { Compression } from '../../platform/compression.ts';
import { packRecords, unpackRecords } from './packed-records.ts';

/**
 * A log file of an archive is a sequence of blocks, so files are merged by concatenating them. All
 * numbers are little-endian.
 *
 *     0   8 bytes   "DKVSARCH"
 *     8   u32       format version (1 or 2)
 *     12  u32       length of the body
 *     16  32 bytes  the cluster's id, in hexadecimal
 *     48  u64       index of the entry before the block
 *     56  u64       index of its last entry
 *     64  u64       the log's time until which no further entry followed
 *     72  u32       CRC-32 of the body
 *     76  u32       CRC-32 of the header before it
 *     80  …         the body
 *
 * In version 1, the body is the records, as in a node's log (base/log/entry.ts). In version 2, it is:
 *
 *     0   u64       `aheadMs`
 *     8   u32       length of the records
 *     12  u32       CRC-32 of the records
 *     16  …         the compressed records (packed-records.ts)
 */
export interface LogBlock {
  readonly clusterId: string;
  readonly after: Index;
  readonly last: Index;
  readonly untilMs: number;
  /** How far the log's time was ahead of the archiver's clock; absent or 0 if it wasn't. */
  readonly aheadMs?: number;
  readonly records: Uint8Array;
  /** The body of version 2 that the block was read from, so that a merge needn't compress again. */
  readonly packedBody?: Uint8Array;
}

const MAGIC = 'DKVSARCH';
const VERSION_PLAIN = 1;
const VERSION_PACKED = 2;
const PACKED_RECORDS_AT = 16;
const HEADER_BYTES = 80;
const HEADER_CRC_AT = 76;

/** Bytes of the log are corrupt, incomplete, or not the expected ones. */
export class CorruptLog extends Error {}

/** Reads a range of a file. It returns fewer bytes only at the end. */
export type ReadRange = (offset: number, length: number) => Promise<Uint8Array>;

const crcOf = (bytes: Uint8Array, length = bytes.length) => native.crc32(bytes, 0, length, 0);

/** @param compression null writes version 1 */
export function encodeBlock(block: LogBlock, compression: Compression | null = null): Uint8Array[] {
  const { clusterId, after, last, untilMs, records } = block;
  const packed = compression && (block.packedBody ?? packBody(block, compression));
  const body = packed ?? records;
  const header = new ByteWriter(HEADER_BYTES).raw(bytesOf(MAGIC));
  header.u32(packed === null ? VERSION_PLAIN : VERSION_PACKED).u32(body.length);
  header.raw(bytesOf(clusterId)).u64(after).u64(last).u64(untilMs).u32(crcOf(body));
  return [header.u32(crcOf(header.view())).view(), body];
}

function packBody({ aheadMs = 0, records }: LogBlock, compression: Compression): Uint8Array {
  const body = new ByteWriter().u64(aheadMs).u32(records.length).u32(crcOf(records));
  return body.raw(packRecords(records, compression)).view();
}

/** @returns null if the body is invalid */
function unpackBody(packedBody: Uint8Array, after: Index, compression: Compression) {
  if (packedBody.length < PACKED_RECORDS_AT) return null;
  const fields = new ByteReader(packedBody);
  const [aheadMs, length, crc] = [fields.u64(), fields.u32(), fields.u32()];
  const records = unpackRecords(packedBody.subarray(PACKED_RECORDS_AT), length, after, compression);
  return records !== null && crcOf(records) === crc ? { aheadMs, records, packedBody } : null;
}

/** Yields the verified blocks of a file that begins after this entry. @throws CorruptLog */
export async function* decodeBlocks(
  read: ReadRange,
  after: Index,
  compression: Compression | null = null,
): AsyncGenerator<LogBlock> {
  for (let offset = 0, position = after; ;) {
    const corrupt = (what: string) => new CorruptLog(`the block at byte ${offset} ${what}`);
    const header = await read(offset, HEADER_BYTES);
    if (header.length === 0) return;
    if (header.length < HEADER_BYTES) throw corrupt('is truncated');
    const fields = new ByteReader(header);
    const isIntact = crcOf(header, HEADER_CRC_AT) === readU32(header, HEADER_CRC_AT);
    if (!isIntact || byteString(fields.slice(8)) !== MAGIC) throw corrupt('has a corrupt header');
    const version = fields.u32();
    if (version > VERSION_PACKED) throw corrupt('was written by a newer version of DKVS');
    const length = fields.u32();
    const block: LogBlock = {
      clusterId: byteString(fields.slice(32)),
      after: fields.u64() as Index,
      last: fields.u64() as Index,
      untilMs: fields.u64(),
      records: await read(offset + HEADER_BYTES, length),
    };
    if (block.after !== position) throw corrupt(`doesn't follow entry ${position}`);
    if (block.records.length < length) throw corrupt('is truncated');
    if (crcOf(block.records) !== fields.u32()) throw corrupt('has a wrong checksum');
    if (version === VERSION_PLAIN) yield block;
    else {
      const body = compression && unpackBody(block.records, position, compression);
      if (body === null) throw corrupt("can't be decompressed");
      yield { ...block, ...body };
    }
    position = block.last;
    offset += HEADER_BYTES + length;
  }
}

/** Decodes and verifies consecutive records. The entries are not copies. @throws CorruptLog */
export function decodeEntries({ after, records }: Pick<LogBlock, 'after' | 'records'>): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0; at < records.length;) {
    const index = after + entries.length + 1;
    const entry = decodeEntry(records, at, records.length, records.length);
    if (typeof entry === 'string') throw new CorruptLog(`entry ${index} is invalid (${entry})`);
    if (entry.index !== index) throw new CorruptLog(`entry ${index} is missing`);
    entries.push(entry);
    at += entry.record.length;
  }
  return entries;
}

/** Yields the entries `after + 1` to `last` that these blocks contain. @throws CorruptLog */
export async function* entriesBetween(
  blocks: AsyncIterable<LogBlock>,
  after: Index,
  last: Index,
): AsyncGenerator<Entry[]> {
  for await (const block of blocks) {
    const [from, to] = [Math.max(after, block.after), Math.min(last, block.last)];
    if (from < to) yield decodeEntries(block).slice(from - block.after, to - block.after);
    if (block.last >= last) return;
  }
}
