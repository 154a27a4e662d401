import { EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import type { Prng } from '../../base/prng.ts';

const SECTOR_BYTES = 512;

/** An unsynced write, with its own copy of the bytes. */
export interface PendingWrite {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** The contents of a file. */
export class Inode {
  /** The inode number, which is unique on its disk. */
  readonly number: number;
  /** The file's current name; '' after it was removed. */
  path: string;
  /** The synced contents, which certainly survive a crash. */
  durable: Uint8Array = EMPTY_BYTES;
  /** The page cache, which reads see. */
  cached: Uint8Array = EMPTY_BYTES;
  /**
   * Unsynced writes, in order. A failed sync removes its writes from here but not from the cache:
   * the kernel marks the pages as clean, and their data never reaches the disk (ATC '20).
   */
  pending: PendingWrite[] = [];
  /**
   * The ranges whose first sync has failed. As on ext4, they stay zeros on the disk although later writes
   * and syncs succeed. That ends when the file is emptied, or the page cache is lost.
   */
  unwritten: { readonly from: number; readonly to: number }[] = [];

  constructor(number: number, path: string) {
    this.number = number;
    this.path = path;
  }

  /** The file's length, as reads see it. */
  get size(): number {
    return this.cached.length;
  }

  /** Adds an unsynced write, and takes over its bytes. */
  addPending(write: PendingWrite): void {
    this.clearUnwritten(write);
    this.pending.push(write);
  }

  /** Records that the sync of these writes has failed. */
  failSync(writes: readonly PendingWrite[]): void {
    const allocated = Math.ceil(this.durable.length / SECTOR_BYTES) * SECTOR_BYTES;
    for (const { offset, bytes } of writes) {
      const [from, to] = [Math.max(offset, allocated), offset + bytes.length];
      if (from < to) this.unwritten.push({ from, to });
    }
    for (const write of this.pending) this.clearUnwritten(write);
  }

  private clearUnwritten({ offset, bytes }: PendingWrite): void {
    for (const { from, to } of this.unwritten) {
      if (to > offset) bytes.fill(0, Math.max(0, from - offset), to - offset);
    }
  }
}

/** Writes `bytes` into `old`, or into a longer copy of it. Nothing else may be using `old`. */
export function overwritten(old: Uint8Array, offset: number, bytes: Uint8Array): Uint8Array {
  const end = offset + bytes.length;
  const whole = end > old.length ? grown(old, end) : old;
  whole.set(bytes, offset);
  return whole;
}

/** From this size on, a growing file gets a buffer of twice its size. */
const AMPLE_BYTES_MIN = 1024 * 1024;
/** Buffers with spare capacity, which hold only zeros after the end of their file. */
const roomy = new WeakSet<ArrayBufferLike>();

/**
 * Extends the contents with zeros. A log segment grows in many steps, so large files get spare capacity
 * instead of being copied each time.
 */
function grown(old: Uint8Array, length: number): Uint8Array {
  if (length <= old.buffer.byteLength && roomy.has(old.buffer)) {
    return new Uint8Array(old.buffer, 0, length);
  }
  const hasAmpleSpace = length >= AMPLE_BYTES_MIN;
  const larger = new Uint8Array(hasAmpleSpace ? 2 * length : length);
  larger.set(old);
  if (!hasAmpleSpace) return larger;
  roomy.add(larger.buffer);
  return larger.subarray(0, length);
}

/**
 * Draws what a crash leaves. Each sector with unsynced writes has its durable content or that after
 * any of the writes. A file that has grown may have its old or its new length.
 * @param survived called for each piece that survives.
 */
export function crashInode(
  inode: Inode,
  prng: Prng,
  survived: (offset: number, bytes: Uint8Array) => void,
): void {
  const { pending } = inode;
  inode.unwritten = [];
  if (pending.length === 0) {
    // After a failed sync, the cache may differ although no write is pending.
    inode.cached = inode.durable.slice();
    return;
  }
  let size = inode.durable.length;
  for (const { offset, bytes } of pending) {
    if (offset + bytes.length > size && prng.chance(0.5)) size = offset + bytes.length;
  }
  let survivor: Uint8Array = inode.durable.slice();
  const pieces: PendingWrite[] = [];
  const keep = prng.float();
  for (const { offset, bytes } of pending) {
    for (let from = 0; from < bytes.length;) {
      const to = Math.min(bytes.length, from + SECTOR_BYTES - ((offset + from) % SECTOR_BYTES));
      if (prng.chance(keep)) {
        const piece = bytes.subarray(from, to);
        survivor = overwritten(survivor, offset + from, piece);
        pieces.push({ offset: offset + from, bytes: piece });
      }
      from = to;
    }
  }
  const left = new Uint8Array(size);
  left.set(survivor.subarray(0, size));
  inode.durable = left;
  inode.cached = left.slice();
  inode.pending = [];
  for (const { offset, bytes } of pieces) {
    if (offset < size) survived(offset, bytes.subarray(0, size - offset));
  }
  survived(size, EMPTY_BYTES);
}
