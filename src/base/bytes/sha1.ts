import { copyBytes, hex } from './bytes.ts';

const BLOCK_BYTES = 64;
const LENGTH_BYTES = 8;
const FIRST_STATE = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0);

// All calls share these, because each would take longer to allocate than a block takes to hash.
const schedule = new Int32Array(80);
const tail = new Uint8Array(2 * BLOCK_BYTES);
const tailView = new DataView(tail.buffer);

/**
 * SHA-1 (FIPS 180-4) in hexadecimal. It names scripts; don't use it for secrets.
 * @param onProgress is called after each block, with its length. It must not hash anything.
 */
export function sha1Hex(bytes: Uint8Array, onProgress?: (bytes: number) => void): string {
  const state = FIRST_STATE.slice();
  const rest = bytes.length % BLOCK_BYTES;
  const whole = bytes.length - rest;
  // The message is padded with a one bit, zeros, and its length in bits.
  const tailBytes = rest < BLOCK_BYTES - LENGTH_BYTES ? BLOCK_BYTES : 2 * BLOCK_BYTES;
  tail.fill(0)[rest] = 0x80;
  copyBytes(bytes, whole, bytes.length, tail, 0);
  tailView.setUint32(tailBytes - LENGTH_BYTES, bytes.length / 2 ** 29);
  tailView.setUint32(tailBytes - LENGTH_BYTES / 2, 8 * bytes.length);
  for (let at = 0; at < whole + tailBytes; at += BLOCK_BYTES) {
    if (at < whole) compress(state, bytes, at);
    else compress(state, tail, at - whole);
    onProgress?.(BLOCK_BYTES);
  }
  for (let i = 0; i < state.length; i++) tailView.setInt32(4 * i, state[i]!);
  return hex(tail.subarray(0, state.byteLength));
}

const rotate = (word: number, by: number): number => (word << by) | (word >>> (32 - by));

/** FIPS 180-4, 6.1.2, with the same variable names. */
function compress(state: Int32Array, block: Uint8Array, from: number): void {
  const w = schedule;
  for (let t = 0, at = from; t < 16; t++, at += 4)
    w[t] = (block[at]! << 24) | (block[at + 1]! << 16) | (block[at + 2]! << 8) | block[at + 3]!;
  for (let t = 16; t < 80; t++) {
    w[t] = rotate(w[t - 3]! ^ w[t - 8]! ^ w[t - 14]! ^ w[t - 16]!, 1);
  }
  let a = state[0]!;
  let b = state[1]!;
  let c = state[2]!;
  let d = state[3]!;
  let e = state[4]!;
  for (let t = 0; t < 80; t++) {
    const next = (rotate(a, 5) + mix(t, b, c, d) + e + w[t]!) | 0;
    e = d;
    d = c;
    c = rotate(b, 30);
    b = a;
    a = next;
  }
  state[0]! += a;
  state[1]! += b;
  state[2]! += c;
  state[3]! += d;
  state[4]! += e;
}

/** The function of round t, plus its constant. */
function mix(t: number, b: number, c: number, d: number): number {
  if (t < 20) return (((b & c) ^ (~b & d)) + 0x5a827999) | 0;
  if (t < 40) return ((b ^ c ^ d) + 0x6ed9eba1) | 0;
  if (t < 60) return (((b & c) ^ (b & d) ^ (c & d)) + (0x8f1bbcdc | 0)) | 0;
  return ((b ^ c ^ d) + (0xca62c1d6 | 0)) | 0;
}
