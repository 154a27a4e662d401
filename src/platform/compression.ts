/** Brotli (RFC 7932). `nodejs/files/compression.ts` implements it. */
export interface Compression {
  compress(bytes: Uint8Array): Uint8Array;
  /** @returns new bytes; null if the input is invalid, or doesn't expand to this length */
  expand(compressed: Uint8Array, length: number): Uint8Array | null;
}
