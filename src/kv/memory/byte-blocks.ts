import { copyBytes } from '../../base/bytes/bytes.ts';
import { Queue } from '../../base/queue.ts';

export const BLOCK_BYTES = 64 * 1024;
/** Initial size of the first block, which grows, because many streams are short. */
const FIRST_BYTES = 4 * 1024;

/**
 * A queue of bytes in blocks of a fixed size, so growing it never moves data. It reuses a block
 * that has been read completely, which saves garbage; therefore the result of `take` is valid only
 * until the next call.
 */
export class ByteBlocks {
  /** All blocks except the last are full. `take` reads from the first. */
  private readonly blocks = new Queue<Uint8Array>();
  /** The write position in the last block, and the read position in the first. */
  private lastAt = BLOCK_BYTES;
  private firstAt = 0;
  private last: Uint8Array = new Uint8Array(0);
  private bytes = 0;
  /** The last block that was read completely, kept for reuse. */
  private spare: Uint8Array | null = null;

  /** The number of unread bytes. */
  get length(): number {
    return this.bytes;
  }

  /** Appends a copy of source[from, to). */
  append(source: Uint8Array, from: number, to: number): void {
    this.bytes += to - from;
    for (let at = from; at < to;) {
      if (this.lastAt === BLOCK_BYTES) {
        const bytes = this.blocks.length === 0 ? FIRST_BYTES : BLOCK_BYTES;
        this.last = this.spare ?? new Uint8Array(bytes);
        this.spare = null;
        this.lastAt = 0;
        this.blocks.push(this.last);
      }
      const length = Math.min(to - at, BLOCK_BYTES - this.lastAt);
      if (this.lastAt + length > this.last.length) this.growLast(this.lastAt + length);
      copyBytes(source, at, at + length, this.last, this.lastAt);
      this.lastAt += length;
      at += length;
    }
  }

  private growLast(bytesMin: number): void {
    const grown = new Uint8Array(Math.min(Math.max(2 * this.last.length, bytesMin), BLOCK_BYTES));
    grown.set(this.last);
    this.last = grown;
    this.blocks.pop();
    this.blocks.push(grown);
  }

  /**
   * Returns the next bytes, at most `bytesMax`, from a single block. The result is empty only if
   * the queue is, and is valid until the next call.
   */
  take(bytesMax: number): Uint8Array {
    const block = this.blocks.peek() ?? this.last;
    const length = Math.min(bytesMax, this.bytes, BLOCK_BYTES - this.firstAt);
    const taken = block.subarray(this.firstAt, this.firstAt + length);
    this.firstAt += length;
    this.bytes -= length;
    if (this.firstAt === BLOCK_BYTES) {
      this.spare = this.blocks.shift() ?? null;
      this.firstAt = 0;
    }
    return taken;
  }

  clear(): void {
    this.blocks.clear();
    this.spare = null;
    this.last = new Uint8Array(0);
    this.lastAt = BLOCK_BYTES;
    this.firstAt = 0;
    this.bytes = 0;
  }
}
