import { hex } from './bytes.ts';

const BLOCK_BYTES = 64;
const LENGTH_BYTES = 8;
const ROUND_CONSTANTS = [0x5a827999, 0x6ed9eba1, 0x8f1bbcdc, 0xca62c1d6] as const;

/**
 * SHA-1 (FIPS 180-4) in hexadecimal. It names scripts; don't use it for secrets.
 * @param onProgress is called after each block, with its length
 */
export function sha1Hex(bytes: Uint8Array, onProgress?: (bytes: number) => void): string {
  const length = Math.ceil((bytes.length + 1 + LENGTH_BYTES) / BLOCK_BYTES) * BLOCK_BYTES;
  // The message is padded with a one bit, zeros, and its length in bits.
  const padded = new Uint8Array(length);
  padded.set(bytes);
  padded[bytes.length] = 0x80;
  const view = new DataView(padded.buffer);
  view.setBigUint64(length - LENGTH_BYTES, BigInt(bytes.length) * 8n);

  const state = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0);
  const schedule = new Int32Array(80);
  for (let at = 0; at < length; at += BLOCK_BYTES) {
    compress(state, schedule, view, at);
    onProgress?.(BLOCK_BYTES);
  }
  const digest = new DataView(new ArrayBuffer(20));
  state.forEach((word, i) => {
    digest.setInt32(4 * i, word);
  });
  return hex(new Uint8Array(digest.buffer));
}

const rotate = (word: number, by: number): number => (word << by) | (word >>> (32 - by));

/** FIPS 180-4, 6.1.2, with the same variable names. */
function compress(state: Int32Array, w: Int32Array, block: DataView, at: number): void {
  for (let t = 0; t < 16; t++) w[t] = block.getInt32(at + 4 * t);
  for (let t = 16; t < 80; t++) {
    w[t] = rotate(w[t - 3]! ^ w[t - 8]! ^ w[t - 14]! ^ w[t - 16]!, 1);
  }
  let [a, b, c, d, e] = state as unknown as [number, number, number, number, number];
  for (let t = 0; t < 80; t++) {
    const phase = Math.floor(t / 20);
    const next = rotate(a, 5) + mix(phase, b, c, d) + e + ROUND_CONSTANTS[phase]! + w[t]!;
    e = d;
    d = c;
    c = rotate(b, 30);
    b = a;
    a = next | 0;
  }
  [a, b, c, d, e].forEach((word, i) => {
    state[i]! += word;
  });
}

function mix(phase: number, b: number, c: number, d: number): number {
  if (phase === 0) return (b & c) ^ (~b & d);
  return phase === 2 ? (b & c) ^ (b & d) ^ (c & d) : b ^ c ^ d;
}
