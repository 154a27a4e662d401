/** The numbers that a memo stores are below this. */
export const MEMO_VALUES = 2 ** 14;
const GAP_MAX = 2 ** 18 - 1;
const CHUNK_ENTRIES = 1024;
/** The memos of a survey together hold four million keys at most, in 16 MiB. */
export const MEMO_CHUNKS_MAX = 4096;

interface Chunk {
  /** The serial of the first entry. */
  readonly serial: number;
  /** The distance from the previous serial, and a number. */
  readonly entries: Uint32Array;
  length: number;
}

/**
 * Remembers a small number for each key of a database, in four bytes. A serial always stands for the same
 * name, so only the first count of a survey has to examine the names. Keys are added and looked up from
 * the newest to the oldest.
 */
export class KeyMemo {
  private readonly budget: { chunks: number };
  private readonly chunks: Chunk[] = [];
  private addedSerial = 0;
  /** The next entry to read, and the serial of the previous one in its chunk. */
  private chunkAt = 0;
  private at = 0;
  private serial = 0;

  /** @param budget how many chunks are left for all memos; without any, keys aren't remembered */
  constructor(budget: { chunks: number }) {
    this.budget = budget;
  }

  add(serial: number, value: number): void {
    let chunk = this.chunks.at(-1);
    if (!chunk || chunk.length === CHUNK_ENTRIES || this.addedSerial - serial > GAP_MAX) {
      if (this.budget.chunks === 0) return;
      this.budget.chunks--;
      chunk = { serial, entries: new Uint32Array(CHUNK_ENTRIES), length: 0 };
      this.chunks.push(chunk);
      this.addedSerial = serial;
    }
    chunk.entries[chunk.length++] = (this.addedSerial - serial) * MEMO_VALUES + value;
    this.addedSerial = serial;
  }

  rewind(): void {
    this.chunkAt = this.at = 0;
  }

  /** @returns -1 if the key isn't remembered */
  find(serial: number): number {
    const { chunks } = this;
    for (; this.chunkAt < chunks.length; this.chunkAt++, this.at = 0) {
      if ((chunks[this.chunkAt + 1]?.serial ?? 0) >= serial) continue;
      const { entries, length, serial: first } = chunks[this.chunkAt]!;
      if (this.at === 0) this.serial = first;
      while (this.at < length) {
        const entry = entries[this.at]!;
        const next = this.serial - Math.floor(entry / MEMO_VALUES);
        if (next < serial) return -1;
        this.serial = next;
        this.at++;
        if (next === serial) return entry % MEMO_VALUES;
      }
    }
    return -1;
  }
}
