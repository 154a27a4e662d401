import { byteString, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { type Int64, parseInt64 } from '../../base/numbers/int64.ts';
import type { BlockTree } from './block-tree.ts';
import type { Element } from './element.ts';
import type { ElementRange } from './element-range.ts';
import { Fields } from './fields.ts';
import { HASH_BYTES } from './sort-keys.ts';
import { EMPTY_LARGE, PACKED_BYTES_MAX, type Stored } from './stored.ts';
import type { TreeContext } from './tree-context.ts';
import { ValueType } from './value-type.ts';

/**
 * The members of a set. As in Redis, a small set is sorted by number until it gets a member that isn't
 * an integer, and then in order of insertion. Changes are made in place where possible, as in `Fields`.
 */
export class Members {
  private readonly fields: Fields;
  /** Whether the set is sorted by number. Only a small one can be. */
  private areSorted: boolean;

  constructor(context: TreeContext, stored: Stored = EMPTY_BYTES, areSorted = true) {
    this.fields = new Fields(context, stored);
    this.areSorted = areSorted;
  }

  /** Creates a large set from a tree of members that is sorted by hash. Returns null if they might fit
   *  into a small set, whose order depends on the order in which they are added. */
  static ifLarge(context: TreeContext, members: BlockTree): Members | null {
    const { root, blocks, bytes, count } = members;
    // A small set stores no hashes, and the length of each key may then also take one byte less.
    if (bytes - count * (HASH_BYTES + 1) <= PACKED_BYTES_MAX) return null;
    let digest = 0;
    for (const { hash } of members.elements()) digest = (digest + hash) | 0;
    return new Members(context, { ...EMPTY_LARGE, root, blocks, bytes, digest }, false);
  }

  get isSmall(): boolean {
    return this.fields.isSmall;
  }

  /** A read-only tree of the members, sorted by their hashes. */
  inHashOrder(): BlockTree {
    return this.fields.inHashOrder();
  }

  get type(): ValueType {
    return this.areSorted ? ValueType.IntegerSet : ValueType.Set;
  }

  get count(): number {
    return this.fields.count;
  }

  /** The form in which the keyspace stores the set. Packed members are valid until the next change. */
  get stored(): Stored {
    return this.fields.stored;
  }

  has(member: Uint8Array): boolean {
    return this.fields.get(member) !== undefined;
  }

  /** Adds a member. @returns whether it is new */
  add(member: Uint8Array): boolean {
    const { fields } = this;
    const number = this.areSorted ? parseInt64(byteString(member)) : null;
    if (number === null) {
      this.areSorted = false;
      return fields.set(member);
    }
    if (fields.get(member) !== undefined) return false;
    fields.insert(this.rankOf(number), member);
    this.areSorted = fields.isSmall;
    return true;
  }

  /** Removes a member. @returns whether it existed */
  delete(member: Uint8Array): boolean {
    return this.fields.delete(member);
  }

  /** Removes the members that `isRemoved` selects, in one pass. */
  deleteWhere(isRemoved: (element: Element) => boolean): void {
    this.fields.deleteWhere(isRemoved);
  }

  /** The member at this rank, which must exist. Valid until the next call of any method. */
  at(rank: number): Element {
    return this.fields.at(rank);
  }

  /** The members with these ranks, or all. Nothing may change during the iteration. */
  elements(from?: number, to?: number): ElementRange {
    return this.fields.elements(from, to);
  }

  /** Visits the next members of a scan. @returns the next cursor; 0 at the end */
  scan(cursor: number, countMin: number, visit: (element: Element) => void): number {
    return this.fields.scan(cursor, countMin, visit);
  }

  /** How many members of a set of integers are lower than this number. */
  private rankOf(number: Int64): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (parseInt64(this.at(middle).name)! < number) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
