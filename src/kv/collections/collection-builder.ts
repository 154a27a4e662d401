import { Fields } from './fields.ts';
import { List } from './list.ts';
import { SortedSet } from './sorted-set.ts';
import { EMPTY_LARGE, type Stored } from './stored.ts';
import { Records } from './streams/records.ts';
import type { TreeContext } from './tree-context.ts';
import { ValueType } from './value-type.ts';

/** A large collection that is read from a snapshot, chunk by chunk. */
export interface CollectionBuilder {
  /** Adds the next chunk of packed elements. @returns false if the chunk is malformed */
  append(packed: Uint8Array): boolean;
  readonly stored: Stored;
}

/** Creates a builder for a large collection. @returns null if no large collection has this type */
export function collectionBuilder(type: ValueType, context: TreeContext): CollectionBuilder | null {
  switch (type) {
    case ValueType.Hash:
    case ValueType.Set:
      return new Fields(context, EMPTY_LARGE);
    case ValueType.SortedSet:
      return new SortedSet(context, EMPTY_LARGE);
    case ValueType.List:
      return new List(context, EMPTY_LARGE);
    case ValueType.Stream:
      return new Records(context, EMPTY_LARGE);
    default:
      return null;
  }
}
