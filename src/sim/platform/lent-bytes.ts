import { assert } from '../../base/assert.ts';
import { concatBytes, equalBytes } from '../../base/bytes/bytes.ts';

/**
 * The buffers of a write in flight. A real disk or socket may read them at any time until the write ends,
 * so a caller that reuses one earlier corrupts its data.
 */
export class LentBytes {
  /** The content of all buffers when the write began. */
  readonly copy: Uint8Array;
  private readonly chunks: readonly Uint8Array[];

  constructor(chunks: readonly Uint8Array[]) {
    this.chunks = chunks;
    this.copy = concatBytes(chunks);
  }

  /** Called when the write ends. */
  assertUnchanged(target: string): void {
    const message = () => `a buffer changed while it was being written to ${target}`;
    let at = 0;
    for (const chunk of this.chunks) {
      assert(equalBytes(chunk, 0, this.copy, at, chunk.length) === chunk.length, message);
      at += chunk.length;
    }
    assert(at === this.copy.length, message);
  }
}
