import { pbkdf2Sync } from 'node:crypto';
import { endianness } from 'node:os';
import { realTimers } from './time/real-timers.ts';

/*
 * scrypt (RFC 7914) with r = 8 and p = 1, in an eighth of the memory. It keeps only every eighth block of
 * the table, and computes the others again when they are needed. That takes several times as long as
 * `crypto.scrypt`, whose 32 MiB would get a small, full node killed.
 */

const KEPT_EVERY = 8;
const SALSA_WORDS = 16;
const BLOCK_WORDS = 16 * SALSA_WORDS;
/** The event loop gets a turn after this many steps, which take a few milliseconds. */
const STEPS_PER_TURN = 512;

const carried = new Int32Array(SALSA_WORDS);
const rounds = new Int32Array(SALSA_WORDS);
const mixed = new Int32Array(BLOCK_WORDS);

/** Hashes in a row share it, because their tables would pile up until a collection. */
let lastTable: WeakRef<Int32Array> | null = null;

function takeTable(words: number): Int32Array {
  const table = lastTable?.deref();
  lastTable = null;
  return table?.length === words ? table : new Int32Array(words);
}

const rotated = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));

function quarterRound(a: number, b: number, c: number, d: number): void {
  const first = rounds[a]!;
  const second = (rounds[b]! ^= rotated((first + rounds[d]!) | 0, 7));
  const third = (rounds[c]! ^= rotated((second + first) | 0, 9));
  const fourth = (rounds[d]! ^= rotated((third + second) | 0, 13));
  rounds[a]! ^= rotated((fourth + third) | 0, 18);
}

/** scryptBlockMix, in place. */
function mix(block: Int32Array): void {
  for (let i = 0; i < SALSA_WORDS; i++) carried[i] = block[BLOCK_WORDS - SALSA_WORDS + i]!;
  for (let part = 0; part < BLOCK_WORDS / SALSA_WORDS; part++) {
    for (let i = 0; i < SALSA_WORDS; i++) rounds[i] = carried[i]! ^= block[part * SALSA_WORDS + i]!;
    for (let round = 0; round < 8; round += 2) {
      quarterRound(0, 4, 8, 12);
      quarterRound(5, 9, 13, 1);
      quarterRound(10, 14, 2, 6);
      quarterRound(15, 3, 7, 11);
      quarterRound(0, 1, 2, 3);
      quarterRound(5, 6, 7, 4);
      quarterRound(10, 11, 8, 9);
      quarterRound(15, 12, 13, 14);
    }
    // The even parts form the first half of the result.
    const at = (part >> 1) * SALSA_WORDS + (part & 1) * (BLOCK_WORDS / 2);
    for (let i = 0; i < SALSA_WORDS; i++) mixed[at + i] = carried[i] = carried[i]! + rounds[i]!;
  }
  block.set(mixed);
}

const nextTurn = (): Promise<void> => new Promise((resolve) => realTimers().setImmediate(resolve));

/** Converts between the words of this machine and those of scrypt, in place. */
const littleEndian = (bytes: Buffer): Buffer => (endianness() === 'LE' ? bytes : bytes.swap32());

/** @param count scrypt's N, a power of two */
export async function leanScrypt(
  secret: Uint8Array,
  salt: Uint8Array,
  count: number,
  length: number,
): Promise<Buffer> {
  const block = new Int32Array(BLOCK_WORDS);
  const bytes = Buffer.from(block.buffer);
  bytes.set(littleEndian(pbkdf2Sync(secret, salt, 1, bytes.length, 'sha256')));
  const table = takeTable(Math.ceil(count / KEPT_EVERY) * BLOCK_WORDS);
  for (let step = 0; step < count; step++) {
    if (step % STEPS_PER_TURN === 0) await nextTurn();
    if (step % KEPT_EVERY === 0) table.set(block, (step / KEPT_EVERY) * BLOCK_WORDS);
    mix(block);
  }
  const chosen = new Int32Array(BLOCK_WORDS);
  for (let step = 0; step < count; step++) {
    if (step % STEPS_PER_TURN === 0) await nextTurn();
    const index = block[BLOCK_WORDS - SALSA_WORDS]! & (count - 1);
    const at = Math.floor(index / KEPT_EVERY) * BLOCK_WORDS;
    chosen.set(table.subarray(at, at + BLOCK_WORDS));
    for (let left = index % KEPT_EVERY; left > 0; left--) mix(chosen);
    for (let i = 0; i < BLOCK_WORDS; i++) block[i]! ^= chosen[i]!;
    mix(block);
  }
  lastTable = new WeakRef(table.fill(0));
  return pbkdf2Sync(secret, littleEndian(bytes), 1, length, 'sha256');
}
