import { assert } from '../../base/assert.ts';
import { writeU32 } from '../../base/bytes/bytes.ts';
import type { FeatureLevel } from '../../base/log/feature-level.ts';
import type { Revision } from '../../base/log/ids.ts';
import { BLOCK_BYTES, ByteBlocks } from '../memory/byte-blocks.ts';
import type { Databases } from '../memory/databases.ts';
import { type CopyBudget, KeyspaceWalk } from './keyspace-walk.ts';
import { stateHash } from './state-hash.ts';
import {
  encodeStateHeader,
  STREAM_TRAILER_BYTES,
  type StatePart,
  trailerHash,
} from './state-stream.ts';

/**
 * The state at one moment as a stream of bytes (state-stream.ts), written in small steps while the
 * state changes: copy on write, cell by cell (keyspace-walk.ts).
 *
 * It needs memory for the bytes that `next` hasn't returned yet: at most the result of one call,
 * plus the items that were overwritten or deleted since that call. Flushed keys and the old blocks of
 * large collections aren't copied, but they stay in memory until the walk ends.
 */
export class StateSnapshot {
  /** The revision of the state in this snapshot. */
  readonly revision: Revision;
  /** The walks of the databases that may not be complete yet. Only the first one advances. */
  private readonly walks: KeyspaceWalk[];
  private readonly hash: number;
  /** The chunks of the header that `next` hasn't returned yet. */
  private header: Uint8Array[];
  /** The bytes after the header that `next` hasn't returned yet. */
  private readonly out = new ByteBlocks();
  private readonly copyBudget: CopyBudget = {
    bytesMax: Number.POSITIVE_INFINITY,
    isExceeded: false,
  };
  private readonly databases: Databases;
  /** The memory of the data in this snapshot, and `TreeContext.retiredBytes` at its start. */
  private readonly memoryBytes: number;
  private readonly retiredBytes: number;
  private isWhole = false;
  private isEnded = false;

  constructor(
    databases: Databases,
    revision: Revision,
    featureLevel: FeatureLevel,
    parts: readonly StatePart[] = [],
  ) {
    const { all, commons, digest, storedSize: count } = databases;
    const { keysCreated, clockMs } = commons;
    this.revision = revision;
    this.databases = databases;
    this.memoryBytes = databases.memoryBytes;
    this.retiredBytes = commons.treeContext.retiredBytes;
    const used = all.filter(({ storedSize }) => storedSize > 0);
    const hasOtherDatabases = used.some(({ database }) => database > 0);
    const header = {
      revision,
      keysCreated,
      count,
      featureLevel,
      clockMs,
      parts,
      hasOtherDatabases,
    };
    this.hash = trailerHash(stateHash(digest, revision, keysCreated), header);
    this.walks = used.map(
      (keyspace) => new KeyspaceWalk(keyspace, revision, this.out, this.copyBudget),
    );
    this.header = encodeStateHeader(header);
  }

  /** Size of the stream's bytes that `next` hasn't returned yet. */
  get bufferedBytes(): number {
    return this.header.reduce((sum, { length }) => sum + length, this.out.length);
  }

  /** Whether the snapshot has ended: all bytes have been returned, or `end` was called. */
  get ended(): boolean {
    return this.isEnded;
  }

  /** The size of the items that were copied, and that `next` hasn't returned yet. */
  get copiedBytes(): number {
    return this.out.length;
  }

  /** The most memory that the snapshot keeps from being freed, besides its copies. */
  get retainedBytes(): number {
    const { retiredBytes } = this.databases.commons.treeContext;
    return Math.min(this.memoryBytes, retiredBytes - this.retiredBytes);
  }

  /**
   * Limits `copiedBytes`, also in the middle of an entry: the snapshot then gives up rather than copy
   * more.
   * @returns false if it has given up. Then the caller must `end` it.
   */
  limitCopies(bytesMax: number): boolean {
    this.copyBudget.bytesMax = bytesMax;
    return !this.copyBudget.isExceeded;
  }

  /**
   * Returns the next bytes of the stream, or null after the last ones. They are valid until the next call
   * or the next change of the state. The work is limited by `bytesMax` plus one item. So the result can
   * be empty before the end, if the walk has met only cells that changed after the snapshot began.
   * @param bytesMax above 0. A call returns at most 64 KiB.
   */
  next(bytesMax: number): Uint8Array | null {
    if (this.isEnded) return null;
    assert(!this.copyBudget.isExceeded, () => 'a snapshot continues although it has missed a key');
    if (this.header.length > 0) return this.takeHeader(Math.min(bytesMax, BLOCK_BYTES));
    this.walk(Math.min(bytesMax, BLOCK_BYTES));
    if (this.isWhole && this.out.length === 0) {
      this.end();
      return null;
    }
    return this.out.take(bytesMax);
  }

  /** Ends or aborts the snapshot and frees its memory. */
  end(): void {
    for (const walk of this.walks.splice(0)) walk.end();
    this.header = [];
    this.out.clear();
    this.isEnded = true;
  }

  private takeHeader(bytesMax: number): Uint8Array {
    const chunk = this.header[0]!;
    if (chunk.length > bytesMax) this.header[0] = chunk.subarray(bytesMax);
    else this.header.shift();
    return chunk.subarray(0, bytesMax);
  }

  /** Writes further keys to the stream until this many bytes are buffered. */
  private walk(bytes: number): void {
    if (this.isWhole || this.out.length >= bytes) return;
    const { walks } = this;
    walks[0]?.walk(bytes);
    while (walks[0]?.isWhole === true) walks.shift();
    if (walks.length > 0) return;
    this.isWhole = true;
    const trailer = new Uint8Array(STREAM_TRAILER_BYTES);
    writeU32(trailer, 0, this.hash);
    this.out.append(trailer, 0, STREAM_TRAILER_BYTES);
  }
}
