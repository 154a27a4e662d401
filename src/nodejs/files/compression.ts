import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { Compression } from '../../platform/compression.ts';

/** An archive must keep up with the cluster's writes, so speed counts for more than size. */
const QUALITY = 1;

export const nodeCompression: Compression = {
  compress: (bytes) =>
    brotliCompressSync(bytes, { params: { [constants.BROTLI_PARAM_QUALITY]: QUALITY } }),
  expand(compressed, length) {
    try {
      const bytes = brotliDecompressSync(compressed, { maxOutputLength: Math.max(1, length) });
      // Not a Buffer, whose `slice` doesn't copy.
      return bytes.length === length
        ? new Uint8Array(bytes.buffer, bytes.byteOffset, length)
        : null;
    } catch {
      return null;
    }
  },
};
