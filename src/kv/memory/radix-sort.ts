import type { Cells } from './cells.ts';

/** A word has three bytes of a key, and then how many bytes the key has from there on, at most MORE. So a
 *  key sorts before a longer one that continues with zeros. */
const WORD_KEY_BYTES = 3;
const MORE = WORD_KEY_BYTES + 1;
/** How many consecutive words of a key are read at once. */
const COLUMNS = 3;
const BUCKETS = 256;
const INSERTION_SORT_MAX = 32;
/** The most cells that a pass visits between two yields. */
const SLICE = 1024;
const COMPARED_SLICE = 32;
/** Reading a key costs this many times as much as visiting its word. */
const KEY_UNITS = 4;
const unitsToRead = (bytes: number): number => KEY_UNITS + (bytes >> 3);
const LONGER_THAN_KEYS = 2 ** 29;

/** Cells whose keys are equal before `depth`. Their words in `column` begin there. */
interface Range {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
  readonly column: number;
}

/** Work in slices. Each yields its cost, in words visited. */
export type Slices<Result = void> = Generator<number, Result>;

/**
 * Sorts cells by their keys, in place and in slices: a radix sort from the most significant digit.
 *
 * Keys lie all over the memory, so reading them is what takes time. The sort copies a few bytes of each
 * key into words, and divides the cells by those. It reads further bytes only for cells with equal words,
 * and skips what all of them have in common.
 */
export class RadixSort {
  private readonly cells: Cells;
  private readonly addresses: Int32Array;
  private readonly words: Uint32Array;
  private readonly unsorted: Range[] = [];
  /** The column of the current range. */
  private column = 0;
  // For each bucket of the current range: its first cell that may belong elsewhere, and its end.
  private readonly heads = new Int32Array(BUCKETS);
  private readonly ends = new Int32Array(BUCKETS);

  /** @param addresses their cells must not be freed until the sort has ended */
  constructor(cells: Cells, addresses: Int32Array) {
    this.cells = cells;
    this.addresses = addresses;
    this.words = new Uint32Array(COLUMNS * addresses.length);
  }

  *run(): Slices {
    if (this.addresses.length > 1) yield* this.readKeys(0, this.addresses.length, 0);
    let units = 0;
    for (let range = this.unsorted.pop(); range !== undefined; range = this.unsorted.pop()) {
      this.column = range.column;
      if (range.to - range.from <= INSERTION_SORT_MAX) units += this.sortFew(range);
      else yield* this.sortMany(range);
      if (units < SLICE) continue;
      yield units;
      units = 0;
    }
  }

  private *sortMany(range: Range): Slices {
    const { from, to, depth } = range;
    let differing = 0;
    for (let at = from; at < to; at += SLICE) {
      differing |= this.bitsUnlike(this.wordAt(from), at, Math.min(to, at + SLICE));
      yield Math.min(to - at, SLICE);
    }
    if (differing !== 0) yield* this.divide(range, Math.max(0, 24 - Math.clz32(differing)));
    else if (this.settleEqual(from, to, depth))
      yield* this.readKeys(from, to, depth + WORD_KEY_BYTES);
  }

  private wordAt(at: number): number {
    return this.words[COLUMNS * at + this.column]!;
  }

  /** Passes cells with equal words on to the next column. @returns true if their keys must be read */
  private settleEqual(from: number, to: number, depth: number): boolean {
    // Only corrupt memory has equal keys.
    if ((this.wordAt(from) & 0xff) !== MORE) return false;
    const column = this.column + 1;
    if (column < COLUMNS) this.unsorted.push({ from, to, depth: depth + WORD_KEY_BYTES, column });
    return column === COLUMNS;
  }

  /** Fills the words from the first byte on in which the keys differ. @param equal no earlier one does */
  private *readKeys(from: number, to: number, equal: number): Slices {
    let depth = LONGER_THAN_KEYS;
    for (let at = from + 1; at < to && depth > equal; at += COMPARED_SLICE) {
      depth = this.sharedBytes(at, Math.min(to, at + COMPARED_SLICE), equal, depth);
      yield COMPARED_SLICE * unitsToRead(depth - equal);
    }
    for (let at = from; at < to; at += SLICE) {
      this.fillWords(at, Math.min(to, at + SLICE), depth);
      yield KEY_UNITS * Math.min(to - at, SLICE);
    }
    this.unsorted.push({ from, to, depth, column: 0 });
  }

  /** How many bytes these keys share with the one before them, between `equal` and `max`. */
  private sharedBytes(from: number, to: number, equal: number, max: number): number {
    const { addresses, cells } = this;
    let shared = max;
    for (let at = from; at < to && shared > equal; at++)
      shared = cells.sharedBytes(addresses[from - 1]!, addresses[at]!, equal, shared);
    return shared;
  }

  private fillWords(from: number, to: number, depth: number): void {
    const { addresses, cells, words } = this;
    for (let at = from; at < to; at++) {
      const length = cells.keyLength(addresses[at]!);
      for (let column = 0; column < COLUMNS; column++) {
        const start = depth + column * WORD_KEY_BYTES;
        const left = Math.max(0, Math.min(MORE, length - start));
        words[COLUMNS * at + column] = (cells.keyWord(addresses[at]!, start) & ~0xff) | left;
      }
    }
  }

  private bitsUnlike(word: number, from: number, to: number): number {
    let bits = 0;
    for (let at = from; at < to; at++) bits |= this.wordAt(at) ^ word;
    return bits;
  }

  /** Moves the cells into buckets, by the eight bits of their words above `shift`. */
  private *divide({ from, to, depth, column }: Range, shift: number): Slices {
    const { ends, heads } = this;
    ends.fill(0);
    for (let at = from; at < to; at += SLICE) {
      this.count(at, Math.min(to, at + SLICE), shift);
      yield Math.min(to - at, SLICE);
    }
    for (let bucket = 0, at = from; bucket < BUCKETS; bucket++) {
      const end = at + ends[bucket]!;
      if (end - at > 1) this.unsorted.push({ from: at, to: end, depth, column });
      heads[bucket] = at;
      ends[bucket] = end;
      at = end;
    }
    for (let left = to - from; left > 0; left -= SLICE) {
      this.place(Math.min(left, SLICE), shift);
      yield Math.min(left, SLICE);
    }
  }

  private count(from: number, to: number, shift: number): void {
    const { ends } = this;
    for (let at = from; at < to; at++) ends[(this.wordAt(at) >>> shift) & 0xff]!++;
  }

  /** Puts this many cells into their buckets. */
  private place(count: number, shift: number): void {
    const { ends, heads } = this;
    for (let bucket = 0, placed = 0; placed < count; placed++) {
      while (heads[bucket] === ends[bucket]) bucket++;
      const at = heads[bucket]!;
      this.swap(at, heads[(this.wordAt(at) >>> shift) & 0xff]!++);
    }
  }

  /** Sorts by insertion, and reads further bytes where words are equal. @returns the cost */
  private sortFew({ from, to, depth }: Range): number {
    let units = 2 * (to - from);
    for (let next = from + 1; next < to; next++)
      for (let at = next; at > from && this.wordAt(at - 1) > this.wordAt(at); at--)
        this.swap(at - 1, at);
    for (let start = from, end = from; start < to; start = end) {
      while (end < to && this.wordAt(end) === this.wordAt(start)) end++;
      if (end - start === 1 || !this.settleEqual(start, end, depth)) continue;
      const next = this.sharedBytes(start + 1, end, depth + WORD_KEY_BYTES, LONGER_THAN_KEYS);
      this.fillWords(start, end, next);
      this.unsorted.push({ from: start, to: end, depth: next, column: 0 });
      units += (end - start) * unitsToRead(next - depth);
    }
    return units;
  }

  private swap(a: number, b: number): void {
    const { addresses, words } = this;
    const address = addresses[a]!;
    addresses[a] = addresses[b]!;
    addresses[b] = address;
    for (let column = this.column; column < COLUMNS; column++) {
      const word = words[COLUMNS * a + column]!;
      words[COLUMNS * a + column] = words[COLUMNS * b + column]!;
      words[COLUMNS * b + column] = word;
    }
  }
}
