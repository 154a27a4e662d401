/** The number of hash slots of a Redis Cluster. */
export const SLOTS = 16_384;

const OPEN = 0x7b;
const CLOSE = 0x7d;
const crcTable = makeCrcTable();

function makeCrcTable(): Uint16Array {
  const table = new Uint16Array(256);
  for (let n = 0; n < 256; n++) {
    let c = n << 8;
    for (let bit = 0; bit < 8; bit++) c = c & 0x8000 ? (c << 1) ^ 0x1021 : c << 1;
    table[n] = c;
  }
  return table;
}

/** CRC-16/XMODEM of bytes[from, to). */
export function crc16(bytes: Uint8Array, from = 0, to = bytes.length): number {
  let c = 0;
  for (let i = from; i < to; i++) c = ((c << 8) & 0xffff) ^ crcTable[(c >> 8) ^ bytes[i]!]!;
  return c;
}

/** Like the method of typed arrays, whose call takes longer than this loop over a usual key. */
function indexOf(bytes: Uint8Array, byte: number, from: number): number {
  for (let at = from; at < bytes.length; at++) if (bytes[at] === byte) return at;
  return -1;
}

/** The hash slot of a key. If the key has a non-empty part in braces, only the first one counts, so
 *  that clients can put keys into the same slot. */
export function keySlot(key: Uint8Array): number {
  const open = indexOf(key, OPEN, 0);
  const close = open < 0 ? -1 : indexOf(key, CLOSE, open + 1);
  return close > open + 1 ? crc16(key, open + 1, close) % SLOTS : crc16(key) % SLOTS;
}
