/** Spare buffers have at most this many bytes together: enough for a value of the default limit. */
const SPARE_BYTES_MAX = 5 * 1024 * 1024;

/**
 * The buffers that were released last, for reuse. A new long buffer costs several times as much as
 * filling it, because the system has to provide each page anew.
 */
export class SpareBuffers {
  /** Oldest first. */
  private readonly buffers: ArrayBufferLike[] = [];
  private readonly countMax: number;
  private bytes = 0;

  constructor(countMax: number) {
    this.countMax = countMax;
  }

  /** Returns a buffer of this length. Its content is undefined. */
  take(length: number): ArrayBufferLike {
    const at = this.buffers.findLastIndex(({ byteLength }) => byteLength === length);
    if (at < 0) return new ArrayBuffer(length);
    this.bytes -= length;
    return this.buffers.splice(at, 1)[0]!;
  }

  /** Takes over a buffer. Nothing may read it after the next `take`. */
  release(buffer: ArrayBufferLike): void {
    const { buffers } = this;
    if (buffer.byteLength > SPARE_BYTES_MAX) return;
    buffers.push(buffer);
    this.bytes += buffer.byteLength;
    while (this.bytes > SPARE_BYTES_MAX || buffers.length > this.countMax)
      this.bytes -= buffers.shift()!.byteLength;
  }

  clear(): void {
    this.buffers.length = 0;
    this.bytes = 0;
  }
}

let shared = new Uint8Array(0);

/** Returns bytes with any content that are valid until the next call, without allocating for each. */
export function passingBytes(length: number): Uint8Array {
  if (length > SPARE_BYTES_MAX) return new Uint8Array(length);
  if (length > shared.length) shared = new Uint8Array(Math.min(2 * length, SPARE_BYTES_MAX));
  return shared.subarray(0, length);
}

export function dropPassingBytes(): void {
  shared = new Uint8Array(0);
}
