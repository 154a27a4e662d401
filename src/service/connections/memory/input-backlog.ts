import { EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { Queue } from '../../../base/queue.ts';

const BLOCK_BYTES = 16 * 1024;

/** Input that a node has read ahead of its parser (read-ahead.ts). It is kept in blocks, so it takes
 *  hardly more memory than its length, however it has arrived. */
export class InputBacklog {
  bytes = 0;
  /** All blocks but the last are full. */
  private readonly blocks = new Queue<Uint8Array>();
  /** The unused end of the last block. */
  private room: Uint8Array = EMPTY_BYTES;

  get heldBytes(): number {
    return this.blocks.length * BLOCK_BYTES;
  }

  /** Appends a copy of the chunk. */
  push(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      if (this.room.length === 0) {
        this.room = new Uint8Array(BLOCK_BYTES);
        this.blocks.push(this.room);
      }
      const part = chunk.subarray(at, at + this.room.length);
      this.room.set(part);
      this.room = this.room.subarray(part.length);
      at += part.length;
    }
    this.bytes += chunk.length;
  }

  /** All bytes, without removing them. */
  peek(): Uint8Array[] {
    const { blocks, bytes } = this;
    return Array.from({ length: blocks.length }, (_, i) =>
      blocks.at(i).subarray(0, bytes - i * BLOCK_BYTES),
    );
  }

  /** Removes the oldest block. */
  shift(): Uint8Array {
    const block = (this.blocks.shift() ?? EMPTY_BYTES).subarray(0, this.bytes);
    this.bytes -= block.length;
    if (this.bytes === 0) this.room = EMPTY_BYTES;
    return block;
  }
}
