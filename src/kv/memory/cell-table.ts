import type { Cells } from './cells.ts';
import { type HashKey, halfSipHash } from './half-sip-hash.ts';
import { type Address, NOWHERE } from './slab.ts';

/** The highest bits of a hash select the shard. */
const SHARD_BITS = 8;
const SHARD_SHIFT = 32 - SHARD_BITS;
/**
 * Minimum number of pairs in a shard, which is always a power of two. V8 keeps arrays of up to 64
 * bytes on its own heap, so a small table needs no other allocation.
 */
const PAIRS_MIN = 8;

/** The key in bytes[from, to), with its hash. */
export interface HashedKey {
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
  readonly hash: number;
}

/**
 * Finds a cell by its key: a hash table with open addressing and linear probing. Each pair has the
 * hash of a key and the address of its cell, so a search rarely reads a cell that doesn't match.
 *
 * A growing table blocks the node while its pairs move, and all replicas grow theirs at the same
 * entry. With 256 shards, each of these pauses is negligible.
 */
export class CellTable {
  private readonly cells: Cells;
  private readonly hashKey: HashKey;
  /** Pairs of hash and address. The address of an empty pair is NOWHERE. */
  private readonly shards: Int32Array[] = [];
  private readonly counts = new Int32Array(1 << SHARD_BITS);
  private count = 0;
  /** The cell that was found last, or NOWHERE, and its hash. A command looks its key up several times,
   *  and comparing the key is quicker than hashing it again. */
  private recent: Address = NOWHERE;
  private recentHash = 0;
  /** The key of the running command, which is recognised without reading its bytes (`pin`). */
  private pinned: Uint8Array | null = null;
  private pinnedHash = 0;
  /** The cell of that key, or NOWHERE; null if the table has changed since it was looked up. */
  private pinnedCell: Address | null = null;
  private expected: HashedKey | null = null;

  constructor(cells: Cells, hashKey: HashKey) {
    this.cells = cells;
    this.hashKey = hashKey;
    const empty = new Int32Array(0);
    for (let shard = 0; shard < 1 << SHARD_BITS; shard++) this.shards.push(empty);
  }

  get size(): number {
    return this.count;
  }

  /** Makes repeated look-ups of this array faster. Its bytes must not change until `unpin`. */
  pin(key: Uint8Array): void {
    this.pinnedHash = this.hash(key, 0, key.length);
    this.pinned = key;
    this.pinnedCell = null;
  }

  unpin(): void {
    this.pinned = null;
  }

  /** Saves hashing this key again if it is the next to be hashed. Its bytes must not change, and the hash
   *  must be of a table with the same secret. */
  expect(key: HashedKey | null): void {
    this.expected = key;
  }

  hash(key: Uint8Array, from: number, to: number): number {
    const { expected } = this;
    this.expected = null;
    if (expected?.bytes === key && expected.from === from && expected.to === to)
      return expected.hash;
    if (key === this.pinned && to - from === key.length) return this.pinnedHash;
    const { cells, recent } = this;
    if (recent !== NOWHERE && cells.hasKey(recent, key, from, to)) return this.recentHash;
    return halfSipHash(key, from, to, this.hashKey);
  }

  /** The cell of a key, or NOWHERE. */
  lookUp(key: Uint8Array): Address {
    if (key === this.pinned) {
      this.pinnedCell ??= this.find(this.pinnedHash, key, 0, key.length);
      return this.pinnedCell;
    }
    const { cells, recent } = this;
    if (recent !== NOWHERE && cells.hasKey(recent, key, 0, key.length)) return recent;
    return this.find(halfSipHash(key, 0, key.length, this.hashKey), key, 0, key.length);
  }

  /** The cell of key[from, to), or NOWHERE. */
  find(hash: number, key: Uint8Array, from: number, to: number): Address {
    const pairs = this.shards[hash >>> SHARD_SHIFT]!;
    const mask = pairs.length - 1;
    if (mask < 0) return NOWHERE;
    for (let at = (hash << 1) & mask; ; at = (at + 2) & mask) {
      const address = pairs[at + 1]!;
      if (address === NOWHERE) return NOWHERE;
      if (pairs[at] !== hash || !this.cells.hasKey(address, key, from, to)) continue;
      this.recent = address;
      this.recentHash = hash;
      return address;
    }
  }

  /** Brings the memory that `find` will most likely read for these hashes into the CPU's cache. It
   *  overwrites the hashes, because V8 would drop a load whose result isn't stored. */
  prefetch(hashes: Int32Array, count: number): void {
    const { cells, shards } = this;
    for (let i = 0; i < count; i++) {
      const hash = hashes[i]!;
      const pairs = shards[hash >>> SHARD_SHIFT]!;
      hashes[i] = pairs.length === 0 ? NOWHERE : pairs[((hash << 1) & (pairs.length - 1)) + 1]!;
    }
    for (let i = 0; i < count; i++) {
      if (hashes[i] !== NOWHERE) hashes[i] = cells.keyLength(hashes[i]!);
    }
  }

  /** Adds a cell, whose key must not be in the table yet. */
  add(hash: number, address: Address): void {
    const shard = hash >>> SHARD_SHIFT;
    this.count++;
    this.pinnedCell = null;
    const count = ++this.counts[shard]!;
    let pairs = this.shards[shard]!;
    if (3 * count > pairs.length) pairs = this.resize(shard, Math.max(PAIRS_MIN, pairs.length));
    put(pairs, hash, address);
  }

  /** Replaces the address of a cell. */
  move(hash: number, from: Address, to: Address): void {
    const pairs = this.shards[hash >>> SHARD_SHIFT]!;
    pairs[placeOf(pairs, hash, from) + 1] = to;
    this.pinnedCell = null;
    this.recent = NOWHERE;
  }

  remove(hash: number, address: Address): void {
    const shard = hash >>> SHARD_SHIFT;
    const pairs = this.shards[shard]!;
    close(pairs, placeOf(pairs, hash, address));
    this.count--;
    this.pinnedCell = null;
    this.recent = NOWHERE;
    const count = --this.counts[shard]!;
    if (pairs.length > 2 * PAIRS_MIN && 16 * count < pairs.length) {
      this.resize(shard, pairs.length >> 2);
    }
  }

  /** Rehashes a shard into a new array. @param pairsMax its capacity, a power of two */
  private resize(shard: number, pairsMax: number): Int32Array {
    const before = this.shards[shard]!;
    const after = new Int32Array(2 * pairsMax);
    for (let at = 0; at < before.length; at += 2) {
      if (before[at + 1] !== NOWHERE) put(after, before[at]!, before[at + 1]!);
    }
    this.shards[shard] = after;
    return after;
  }
}

function put(pairs: Int32Array, hash: number, address: Address): void {
  const mask = pairs.length - 1;
  let at = (hash << 1) & mask;
  while (pairs[at + 1] !== NOWHERE) at = (at + 2) & mask;
  pairs[at] = hash;
  pairs[at + 1] = address;
}

/** The position of an address that is in the table. */
function placeOf(pairs: Int32Array, hash: number, address: Address): number {
  const mask = pairs.length - 1;
  let at = (hash << 1) & mask;
  while (pairs[at + 1] !== address) at = (at + 2) & mask;
  return at;
}

/**
 * Empties a position, and moves up pairs that had been stored further on only because it was taken
 * (Knuth, vol. 3, 6.4, algorithm R). So the table needs no markers for deleted pairs.
 */
function close(pairs: Int32Array, place: number): void {
  const mask = pairs.length - 1;
  let hole = place;
  for (let at = (hole + 2) & mask; pairs[at + 1] !== NOWHERE; at = (at + 2) & mask) {
    const home = (pairs[at]! << 1) & mask;
    if (((at - home) & mask) < ((at - hole) & mask)) continue;
    pairs[hole] = pairs[at]!;
    pairs[hole + 1] = pairs[at + 1]!;
    hole = at;
  }
  pairs[hole + 1] = NOWHERE;
}
