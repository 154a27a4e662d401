import { copyBytes } from '../../base/bytes/bytes.ts';
import { MalformedInput } from './byte-input.ts';

/** A control byte of LZF below this value starts up to 32 literal bytes. Any other starts a copy of
 *  earlier output. */
const LITERAL_BELOW = 32;
const LONG_COPY = 7;
/** The highest compression ratio of LZF: three bytes of input give at most 264 bytes of output. */
const RATIO_MAX = 88;

/** Whether compressed bytes of this length can expand to this length. */
export const isPossibleLzf = (compressedBytes: number, length: number): boolean =>
  length <= RATIO_MAX * compressedBytes;

/** Decompresses LZF. @param length the size after decompression @throws MalformedInput */
export function decompressLzf(bytes: Uint8Array, length: number): Uint8Array {
  const output = new Uint8Array(length);
  let from = 0;
  let to = 0;
  while (from < bytes.length) {
    const control = bytes[from++]!;
    if (control < LITERAL_BELOW) {
      const end = from + control + 1;
      if (end > bytes.length || to + control + 1 > length) throw malformed();
      to = copyBytes(bytes, from, end, output, to);
      from = end;
      continue;
    }
    let copied = control >> 5;
    if (copied === LONG_COPY) copied += bytes[from++] ?? 0;
    copied += 2;
    const distance = ((control & 0x1f) << 8) + (bytes[from++] ?? 0) + 1;
    if (from > bytes.length || distance > to || to + copied > length) throw malformed();
    // The copy goes byte by byte, because its source may overlap the bytes that it writes.
    for (const end = to + copied; to < end; to++) output[to] = output[to - distance]!;
  }
  if (to !== length) throw malformed();
  return output;
}

const malformed = () => new MalformedInput('a compressed value is corrupt');
