import { assert } from '../../base/assert.ts';
import type { Index } from '../../base/log/ids.ts';

/** The AppendEntries that a follower has not answered, oldest first, in a ring of fixed size. It
 *  limits the number and size of unanswered messages. */
export class Inflights {
  /** The last index and the size of each message. */
  private readonly lastIndexes: Float64Array;
  private readonly sizes: Float64Array;
  private head = 0;
  count = 0;
  /** Size of all messages together. */
  bytes = 0;

  constructor(messagesMax: number) {
    this.lastIndexes = new Float64Array(messagesMax);
    this.sizes = new Float64Array(messagesMax);
  }

  get isFull(): boolean {
    return this.count === this.lastIndexes.length;
  }

  add(lastIndex: Index, bytes: number): void {
    assert(!this.isFull, () => `more than ${this.count} messages in flight`);
    const at = (this.head + this.count) % this.lastIndexes.length;
    this.lastIndexes[at] = lastIndex;
    this.sizes[at] = bytes;
    this.count++;
    this.bytes += bytes;
  }

  /** An acknowledgement also covers earlier messages, even if their own answers were lost. */
  freeTo(index: Index): void {
    while (this.count > 0 && this.lastIndexes[this.head]! <= index) {
      this.bytes -= this.sizes[this.head]!;
      this.head = (this.head + 1) % this.lastIndexes.length;
      this.count--;
    }
  }

  clear(): void {
    this.head = 0;
    this.count = 0;
    this.bytes = 0;
  }
}
