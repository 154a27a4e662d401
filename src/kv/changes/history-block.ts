import { viewOf } from '../../base/bytes/bytes.ts';
import type { RereadFindings } from '../memory/reread.ts';
import type { SpareBuffers } from '../memory/spare-buffers.ts';
import { murmur3 } from '../murmur3.ts';
import { LentIndex } from './lent-index.ts';

export const BLOCK_BYTES = 64 * 1024;

/** A buffer of consecutive records of the history. No record spans two blocks. */
export class Block {
  bytes: Uint8Array;
  view: DataView;
  end: number;
  /** The revision of the last record. */
  last = 0;
  /** Whether a snapshot may be using its memory, which therefore can't be reused. */
  isShared = false;
  /** The last check for memory corruption (`reread`) hashed the bytes before this position. */
  private readTo = 0;
  private hash = 0;
  readonly lent: LentIndex = new LentIndex();

  constructor(bytes: Uint8Array, end = 0) {
    this.bytes = bytes;
    this.view = viewOf(bytes);
    this.end = end;
  }

  /** Checks that the bytes hashed by the previous call are unchanged, then hashes all bytes for the next
   *  call. */
  reread(findings: RereadFindings): void {
    const { bytes, end, readTo } = this;
    if (readTo > 0) findings.compare(murmur3(bytes, 0, readTo, 0), this.hash);
    this.hash = murmur3(bytes, 0, end, 0);
    this.readTo = end;
  }

  /** Gives up its memory, and is empty from now on. */
  release(spares: SpareBuffers): void {
    if (!this.isShared && this.bytes.length >= BLOCK_BYTES) spares.release(this.bytes.buffer);
    this.end = 0;
    this.readTo = 0;
  }

  grow(length: number): void {
    const grown = new Uint8Array(length);
    grown.set(this.bytes.subarray(0, this.end));
    this.bytes = grown;
    this.view = viewOf(grown);
  }
}
