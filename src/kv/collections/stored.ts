import { shortLived } from '../../base/bytes/arena.ts';
import { readU64, writeU32, writeU64 } from '../../base/bytes/bytes.ts';
import { NO_ELEMENTS, type Node } from './block.ts';

/** Up to this length, the packed elements of a collection are the value of their key, like a string. */
export const PACKED_BYTES_MAX = 1024;
/** A large collection becomes small again when its elements aren't longer than this. So an element that
 *  comes and goes doesn't convert the collection each time. */
export const SHRUNK_BYTES_MAX = PACKED_BYTES_MAX / 2;

/**
 * A collection that is too long to be packed into the cell of its key. It is never changed, only replaced
 * by another one; both share most of their blocks. So a snapshot and `Undo` just keep it. If two keys
 * have it, `TreeContext.protect` must be called before either of them changes.
 */
export interface LargeCollection {
  /** The tree of the elements. */
  readonly root: Node;
  /** A second tree that finds elements in another order, if the type needs one. It can be rebuilt from
   *  `root`. */
  readonly index: Node | null;
  /** The length of the packed elements. */
  readonly bytes: number;
  /** The weight of the blocks in `root` (`Packing.weigh`). No result of a command may depend on it. */
  readonly blocks: number;
  /** A signed 32-bit hash of the content, which doesn't depend on how it is divided into blocks. */
  readonly digest: number;
  /** About how much memory both trees take (footprint.ts). No result of a command may depend on it. */
  readonly memoryBytes: number;
}

export const EMPTY_LARGE: LargeCollection = {
  root: NO_ELEMENTS,
  index: null,
  bytes: 0,
  blocks: 0,
  digest: 0,
  memoryBytes: 0,
};

/** A collection as the keyspace stores it: packed elements that fit into the key's cell, or a large
 *  collection. */
export type Stored = Uint8Array | LargeCollection;

export const SUMMARY_BYTES = 20;

/** Takes the place of packed elements in the cell of a large collection, so that the state's hash and
 *  the limit on data cover them: count u64 · bytes u64 · digest u32. It is short-lived. */
export function summaryOf({ root, bytes, digest }: LargeCollection): Uint8Array {
  const summary = shortLived(SUMMARY_BYTES);
  writeU64(summary, 0, root.count);
  writeU64(summary, 8, bytes);
  writeU32(summary, 16, digest);
  return summary;
}

/** The length of the elements in a summary that starts at `at`. */
export const bytesIn = (bytes: Uint8Array, at: number): number => readU64(bytes, at + 8);
