// The floor's only format. The leader builds a batch once; the same bytes then go to the followers
// and into every log. All numbers have four bytes, little-endian:
//
//   batch   length, CRC32 of the rest, batch number, commit number, records
//   record  key length, value length, key, value

import { crc32 } from 'node:zlib';

const CRC_AT = 4;
const NUMBER_AT = 8;
const COMMIT_AT = 12;
export const BATCH_HEADER_BYTES = 16;
export const RECORD_HEADER_BYTES = 8;
const BLOCK_BYTES = 1024 * 1024;

/** Batches are numbered from 1. */
export const numberOf = (batch: Buffer): number => batch.readUInt32LE(NUMBER_AT);

/** The newest batch that was committed when the leader sent this one. */
export const commitOf = (batch: Buffer): number => batch.readUInt32LE(COMMIT_AT);

const checksumOf = (batch: Buffer): number => crc32(batch.subarray(NUMBER_AT));

/** Collects bytes in large blocks, so that a batch needs no memory of its own. */
class Blocks {
  protected block: Buffer = Buffer.allocUnsafeSlow(BLOCK_BYTES);
  /** The bytes before `start` were taken, and never change again. */
  protected start = 0;
  protected end = 0;

  /** Makes room for `length` bytes after `end`. */
  protected reserve(length: number): void {
    if (this.end + length <= this.block.length) return;
    const needed = this.end - this.start + length;
    const next = Buffer.allocUnsafeSlow(Math.max(BLOCK_BYTES, 2 * needed));
    this.end = this.block.copy(next, 0, this.start, this.end);
    this.start = 0;
    this.block = next;
  }

  protected take(length: number): Buffer {
    this.start += length;
    return this.block.subarray(this.start - length, this.start);
  }
}

/** Builds the leader's batches. */
export class BatchWriter extends Blocks {
  /** Copies a key and a value from `source` into the open batch. */
  add(source: Uint8Array, keyAt: number, keyBytes: number, valueAt: number, valueBytes: number) {
    const headerBytes = this.end === this.start ? BATCH_HEADER_BYTES : 0;
    this.reserve(headerBytes + RECORD_HEADER_BYTES + keyBytes + valueBytes);
    const { block } = this;
    let at = block.writeUInt32LE(keyBytes, this.end + headerBytes);
    at = block.writeUInt32LE(valueBytes, at);
    // For a short key, a loop is faster than making a view.
    for (let i = 0; i < keyBytes; i++) block[at++] = source[keyAt + i]!;
    block.set(new Uint8Array(source.buffer, source.byteOffset + valueAt, valueBytes), at);
    this.end = at + valueBytes;
  }

  /** Closes the open batch, which must have a record. */
  seal(number: number, commit: number): Buffer {
    const batch = this.take(this.end - this.start);
    batch.writeUInt32LE(batch.length, 0);
    batch.writeUInt32LE(number, NUMBER_AT);
    batch.writeUInt32LE(commit, COMMIT_AT);
    batch.writeUInt32LE(checksumOf(batch), CRC_AT);
    return batch;
  }
}

/** Cuts a stream of bytes into batches. */
export class BatchReader extends Blocks {
  /** Copies the chunk. */
  feed(chunk: Uint8Array): void {
    this.reserve(chunk.length);
    this.block.set(chunk, this.end);
    this.end += chunk.length;
  }

  /** Null until the next batch is complete. @throws if it is corrupt. */
  next(): Buffer | null {
    const available = this.end - this.start;
    if (available < BATCH_HEADER_BYTES) return null;
    const length = this.block.readUInt32LE(this.start);
    if (available < length) return null;
    const batch = this.take(length);
    if (length < BATCH_HEADER_BYTES || checksumOf(batch) !== batch.readUInt32LE(CRC_AT)) {
      throw new Error('the floor received a corrupt batch');
    }
    return batch;
  }
}
