import { byteString } from '../../base/bytes/bytes.ts';
import { ImportError } from '../error.ts';
import type { CollectionType } from '../json-lines.ts';
import { type FoundKey, placeOfKey, type Refusal } from './found.ts';

interface OpenCollection {
  readonly key: Uint8Array;
  readonly type: CollectionType;
  /** The number of the collection's elements that were found so far. */
  readonly count: number;
  /** How many parts of the source had been unreadable when the collection's last chunk was found. */
  readonly unreadable: number;
}

/** Tracks the collections that a source has in several chunks, so that each is imported whole or not at
 *  all. The chunks of different collections can be interleaved. */
export class OpenCollections {
  private readonly open = new Map<string, OpenCollection>();
  /** The keys of refused collections whose last chunk is still to come. */
  private readonly refused = new Set<string>();
  /** How many parts of the source couldn't be read. */
  private unreadable = 0;

  /** Whether this is a chunk of a collection that was refused. It must not be imported. */
  skips({ key: { key, content } }: FoundKey): boolean {
    if (this.refused.size === 0) return false;
    const name = byteString(key);
    if (!this.refused.has(name)) return false;
    if (content.type === 'string' || !content.hasMore) this.refused.delete(name);
    return content.type !== 'string';
  }

  /**
   * Records the next key or chunk of a collection.
   * @returns why it doesn't continue the earlier chunks of its key; null if it does
   */
  add({ key: { key, content } }: FoundKey): string | null {
    if (content.type === 'string' && this.open.size === 0) return null;
    const name = byteString(key);
    const open = this.open.get(name);
    if (open !== undefined && open.type !== content.type) {
      return `it has another type than the unfinished ${open.type} of the same key`;
    }
    if (content.type === 'string') return null;
    const { type, elements, hasMore, offset } = content;
    const before = open?.count ?? 0;
    if (offset !== undefined && offset !== before) {
      return `${offset} elements of ${placeOfKey(key)} should come before it, but ${before} do`;
    }
    const { unreadable } = this;
    if (offset === undefined && open !== undefined && open.unreadable !== unreadable) {
      return `an unreadable line before it may have elements of ${placeOfKey(key)}`;
    }
    if (hasMore) this.open.set(name, { key, type, count: before + elements.length, unreadable });
    else this.open.delete(name);
    return null;
  }

  refuse({ refusedKey, hasMore, isUnreadable }: Refusal): void {
    if (isUnreadable === true) this.unreadable++;
    if (refusedKey === null) return;
    const name = byteString(refusedKey);
    this.open.delete(name);
    if (hasMore === true) this.refused.add(name);
    else this.refused.delete(name);
  }

  /** Checks, at the end of the source, that no collection is incomplete. @throws ImportError */
  end(): void {
    const [unfinished] = this.open.values();
    if (unfinished === undefined) return;
    const place = placeOfKey(unfinished.key);
    throw new ImportError(`${place} is incomplete: its last elements are missing`);
  }
}
