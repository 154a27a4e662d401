/** Arrays from this length on are read in words. A shorter one may be on V8's own heap, where a view
 *  would force V8 to allocate a buffer. */
export const WORDS_BYTES_MIN = 65;
/** A longer buffer gets a new view each time, because the cached view keeps its buffer in memory. */
const CACHED_BYTES_MAX = 2 * 1024 * 1024;

/** Provides a DataView to read a byte array in words. Most arrays are log entries, and many of these
 *  share one buffer, so the view of the last buffer is cached. */
export class ViewCache {
  private buffer: ArrayBufferLike | null = null;
  private view: DataView = new DataView(new ArrayBuffer(0));

  /** The whole buffer behind `bytes`, which begin at `bytes.byteOffset`. */
  of({ buffer }: Uint8Array): DataView {
    if (buffer === this.buffer) return this.view;
    const view = new DataView(buffer);
    if (buffer.byteLength > CACHED_BYTES_MAX) return view;
    this.buffer = buffer;
    this.view = view;
    return view;
  }
}
