/** Arrays from this length on are read in words. A shorter one may be on V8's own heap, where a view
 *  would force V8 to allocate a buffer. */
export const WORDS_BYTES_MIN = 65;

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
}
