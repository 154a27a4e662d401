import { ViewCache, WORDS_BYTES_MIN } from '../../base/bytes/view-cache.ts';
import { murmur3, murmur3View } from '../murmur3.ts';

/** Hashes the values that are stored, most of which are parts of log entries. */
export class SourceView {
  private readonly views = new ViewCache();

  /** `murmur3` of bytes[from, to). Longer ranges are read in 32-bit words, which takes less time. */
  hash(bytes: Uint8Array, from: number, to: number, seed: number): number {
    if (to - from < WORDS_BYTES_MIN) return murmur3(bytes, from, to, seed);
    const { byteOffset } = bytes;
    return murmur3View(this.views.of(bytes), byteOffset + from, byteOffset + to, seed);
  }
}
