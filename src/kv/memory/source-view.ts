/** Arrays from this length on are read in words. A shorter one may be on V8's own heap, where a view
 *  would force V8 to allocate a buffer. */
export const WORDS_BYTES_MIN = 65;

/**
 * Shows arrays of bytes as words. Most are entries of the log, and many of these share one buffer, so the
 * view of the last one is kept.
 */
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
