import { BATCH_HEADER_BYTES, RECORD_HEADER_BYTES } from './batches.ts';

const FIRST_BYTES = 64 * 1024 * 1024;
const LENGTH_BYTES = 4;

/**
 * The floor's keys and values. A value is overwritten in place, outside V8's heap: with a map of
 * strings, the benchmark would measure the garbage collector. Space is never freed.
 */
export class Store {
  /** For each key, the offset in `values` of its value's length, which the value follows. */
  private readonly offsets = new Map<string, number>();
  private values: Buffer = Buffer.allocUnsafeSlow(FIRST_BYTES);
  private usedBytes = 0;

  /** Sets every key of the batch. */
  apply(batch: Buffer): void {
    const { buffer, byteOffset } = batch;
    for (let at = BATCH_HEADER_BYTES; at < batch.length;) {
      const keyAt = at + RECORD_HEADER_BYTES;
      const valueAt = keyAt + batch.readUInt32LE(at);
      const valueBytes = batch.readUInt32LE(at + LENGTH_BYTES);
      const offset = this.offsetFor(batch.toString('latin1', keyAt, valueAt), valueBytes);
      const value = new Uint8Array(buffer, byteOffset + valueAt, valueBytes);
      this.values.set(value, this.values.writeUInt32LE(valueBytes, offset));
      at = valueAt + valueBytes;
    }
  }

  /** The value as Latin-1; null if the key is missing. */
  get(key: string): string | null {
    const offset = this.offsets.get(key);
    if (offset === undefined) return null;
    const valueAt = offset + LENGTH_BYTES;
    return this.values.toString('latin1', valueAt, valueAt + this.values.readUInt32LE(offset));
  }

  /** The place of the key's old value if the new one fits there, else a new place. */
  private offsetFor(key: string, valueBytes: number): number {
    const old = this.offsets.get(key);
    if (old !== undefined && this.values.readUInt32LE(old) >= valueBytes) return old;
    const offset = this.usedBytes;
    this.usedBytes += LENGTH_BYTES + valueBytes;
    if (this.usedBytes > this.values.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.usedBytes);
      this.values.copy(larger, 0, 0, offset);
      this.values = larger;
    }
    this.offsets.set(key, offset);
    return offset;
  }
}
