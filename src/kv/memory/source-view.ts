import { murmur3, murmur3View } from '../murmur3.ts';

/** Arrays from this length on are read in words. A shorter one may be on V8's own heap, where a view
 *  would force V8 to allocate a buffer. */
export const WORDS_BYTES_MIN = 65;
/** A range of more bytes gets a view of its own, because the cached one keeps its buffer in memory. */
const CACHED_BYTES_MAX = 64 * 1024;

/** Provides a DataView to read a byte array in words. Most arrays are log entries, and many of these
 *  share one buffer, so the view of the last buffer is cached. */
export class SourceView {
  private buffer: ArrayBufferLike | null = null;
  private view: DataView = new DataView(new ArrayBuffer(0));

  /** The whole buffer behind `bytes`, which begin at `bytes.byteOffset`. */
  of(bytes: Uint8Array): DataView {
    const { buffer } = bytes;
    if (buffer !== this.buffer) {
      this.buffer = buffer;
      this.view = new DataView(buffer);
    }
    return this.view;
  }

  /** `murmur3` of bytes[from, to). Longer ranges are read in 32-bit words, which takes less time. */
  hash(bytes: Uint8Array, from: number, to: number, seed: number): number {
    if (to - from < WORDS_BYTES_MIN) return murmur3(bytes, from, to, seed);
    const { byteOffset } = bytes;
    const view = to - from > CACHED_BYTES_MAX ? new DataView(bytes.buffer) : this.of(bytes);
    return murmur3View(view, byteOffset + from, byteOffset + to, seed);
  }
}
