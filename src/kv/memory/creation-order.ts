import type { Address } from './slab.ts';

/** Reads the serial number of a cell, by which the orders sort. */
export interface SerialNumbers {
  /** The number of the cell's key in the order of creation. It is positive and unique. */
  serial(address: Address): number;
}

const CHUNK_MAX = 512;
/** Initial capacity of a chunk, which doubles when it is full, because most orders are short. */
const CHUNK_MIN = 16;
/** Two neighbouring chunks with at most this many cells together are merged. */
const MERGE_MAX = CHUNK_MAX / 2;

class Chunk {
  cells = new Int32Array(CHUNK_MIN);
  count = 0;

  push(address: Address): void {
    if (this.count === this.cells.length) this.grow(2 * this.count);
    this.cells[this.count++] = address;
  }

  append(other: Chunk): void {
    for (let at = 0; at < other.count; at++) this.push(other.cells[at]!);
  }

  insert(at: number, address: Address): void {
    this.push(address);
    this.cells.copyWithin(at + 1, at, this.count - 1);
    this.cells[at] = address;
  }

  /** Moves the second half into a new chunk. */
  split(): Chunk {
    const half = new Chunk();
    const middle = this.count >> 1;
    for (let at = middle; at < this.count; at++) half.push(this.cells[at]!);
    this.count = middle;
    return half;
  }

  remove(at: number): void {
    this.cells.copyWithin(at, at + 1, this.count);
    this.count--;
  }

  private grow(room: number): void {
    const { cells } = this;
    this.cells = new Int32Array(room);
    this.cells.set(cells);
  }
}

/**
 * Cells in the order of their serials, which is the order in which keys were created. SCAN reads it
 * from the newest to the oldest. Its cursor is a serial, which stays valid when keys are added or
 * removed, so the node needn't remember any cursors.
 *
 * The order is a list of short arrays. Appending costs a push, and removing two binary searches and
 * a short move.
 */
export class CreationOrder {
  private readonly numbers: SerialNumbers;
  /** The chunks in ascending order. None is empty, except the only chunk of an empty order. */
  private chunks: Chunk[] = [new Chunk()];

  constructor(numbers: SerialNumbers) {
    this.numbers = numbers;
  }

  get size(): number {
    return this.chunks.reduce((sum, { count }) => sum + count, 0);
  }

  /** Appends a cell, whose serial must be higher than all others. */
  append(address: Address): void {
    const last = this.chunks[this.chunks.length - 1]!;
    if (last.count < CHUNK_MAX) {
      last.push(address);
      return;
    }
    const next = new Chunk();
    next.push(address);
    this.chunks.push(next);
  }

  /** Adds a cell with any serial that no other has. */
  insert(address: Address): void {
    const serial = this.numbers.serial(address);
    const c = this.chunkOf(serial);
    const chunk = this.chunks[c]!;
    chunk.insert(this.lowerBound(chunk, serial), address);
    if (chunk.count > CHUNK_MAX) this.chunks.splice(c + 1, 0, chunk.split());
  }

  /** Replaces the address of the cell with this serial, which must exist. */
  move(serial: number, to: Address): void {
    const chunk = this.chunks[this.chunkOf(serial)]!;
    chunk.cells[this.lowerBound(chunk, serial)] = to;
  }

  /** Removes the cell with this serial, which must exist and must not have been freed yet. */
  remove(serial: number): void {
    const { chunks } = this;
    const c = this.chunkOf(serial);
    const chunk = chunks[c]!;
    chunk.remove(this.lowerBound(chunk, serial));
    if (chunks.length === 1) return;
    if (chunk.count === 0) {
      chunks.splice(c, 1);
      return;
    }
    const left = c + 1 < chunks.length ? c : c - 1;
    if (chunks[left]!.count + chunks[left + 1]!.count > MERGE_MAX) return;
    chunks[left]!.append(chunks[left + 1]!);
    chunks.splice(left + 1, 1);
  }

  /**
   * The cells with a lower serial, newest first. The order must not change during the iteration.
   */
  *newestBelow(serial: number): Generator<Address, void> {
    let c = this.chunkOf(serial);
    let at = this.lowerBound(this.chunks[c]!, serial) - 1;
    for (;;) {
      const chunk = this.chunks[c]!;
      for (; at >= 0; at--) yield chunk.cells[at]!;
      if (c === 0) return;
      c--;
      at = this.chunks[c]!.count - 1;
    }
  }

  /**
   * The cells with this serial or a higher one, oldest first. The order must not change during the
   * iteration.
   */
  *oldestFrom(serial: number): Generator<Address, void> {
    let c = this.chunkOf(serial);
    let at = this.lowerBound(this.chunks[c]!, serial);
    for (; c < this.chunks.length; c++, at = 0) {
      const chunk = this.chunks[c]!;
      for (; at < chunk.count; at++) yield chunk.cells[at]!;
    }
  }

  /**
   * The cell at this rank, where the oldest has rank 0. The result doesn't depend on how the cells
   * are divided into chunks.
   */
  at(rank: number): Address | undefined {
    let rest = rank;
    for (const chunk of this.chunks) {
      if (rest < chunk.count) return chunk.cells[rest];
      rest -= chunk.count;
    }
    return undefined;
  }

  /** The last chunk that starts at or before `serial`, or the first chunk if none does. */
  private chunkOf(serial: number): number {
    const { chunks } = this;
    let low = 0;
    let high = chunks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.numbers.serial(chunks[middle]!.cells[0]!) <= serial) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** The number of cells in the chunk with a lower serial. */
  private lowerBound(chunk: Chunk, serial: number): number {
    let low = 0;
    let high = chunk.count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.numbers.serial(chunk.cells[middle]!) < serial) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
