import { assert } from '../../base/assert.ts';
import { compareBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { doubleBytes, readDouble } from '../../base/numbers/double.ts';
import { borrowedBlock } from './block.ts';
import { BlockTree } from './block-tree.ts';
import { type Element, elementHash } from './element.ts';
import { Elements } from './elements.ts';
import { indexMemoryBytes, sortedMemoryBytes } from './footprint.ts';
import { scan } from './scan.ts';
import { byHash, byScore, HASH_BYTES, nextScore, readScore, SCORE_BYTES } from './sort-keys.ts';
import { Sorter } from './sorter.ts';
import { PACKED_BYTES_MAX, SHRUNK_BYTES_MAX, type Stored } from './stored.ts';
import type { TreeContext } from './tree-context.ts';

/** The score of an element of a sorted set. */
export const scoreIn = ({ bytes, keyFrom }: Element): number => readScore(bytes, keyFrom);

/** Reads the score from an element of the index that is sorted by the members' hashes. */
export const indexedScoreIn = ({ bytes, valueFrom }: Element): number =>
  readDouble(bytes, valueFrom);

/**
 * Members with scores, sorted by score and then by the members' bytes. A large one also has an index
 * from members to scores. Changes are made in place where possible, as in `Fields`.
 */
export class SortedSet extends Elements {
  /** The index from members to scores, sorted by the members' hashes; null while the set is small. */
  private members: BlockTree | null = null;
  /** The hash of the content (`LargeCollection.digest`); 0 while the set is small. */
  private digest = 0;

  constructor(context: TreeContext, stored: Stored = EMPTY_BYTES) {
    super(context, SCORE_BYTES, stored);
    if (!(stored instanceof Uint8Array)) {
      this.members = new BlockTree(context, HASH_BYTES, stored.index ?? undefined);
      this.digest = stored.digest;
    }
  }

  /** Creates a sorted set from a tree. @param tree has keys made by `byScore`, and no member twice */
  static of(context: TreeContext, tree: BlockTree): SortedSet {
    const set = new SortedSet(context);
    set.tree = tree;
    set.convert();
    return set;
  }

  /** A read-only tree of the members, sorted by their hashes, with their scores as values. */
  inHashOrder(): BlockTree {
    if (this.members !== null) return this.members;
    const sorter = new Sorter(this.context);
    for (const element of this.tree.elements()) sorter.addByHash(element, scoreIn(element));
    return sorter.finish(HASH_BYTES);
  }

  /** The form in which the keyspace stores the set. Packed elements are valid until the next change. */
  get stored(): Stored {
    const { tree, members, digest } = this;
    if (members === null) return tree.packed;
    const { blocks, bytes, count, root } = tree;
    const memoryBytes =
      sortedMemoryBytes(bytes, blocks) + indexMemoryBytes(bytes + count * HASH_BYTES, count);
    return { root, index: members.root, bytes, blocks, digest, memoryBytes };
  }

  /** The score of a member; undefined if it isn't in the set. */
  scoreOf(member: Uint8Array): number | undefined {
    const { tree, members } = this;
    if (members === null) return tree.findName(member) ? scoreIn(tree.element) : undefined;
    return members.find(byHash(member)) ? indexedScoreIn(members.element) : undefined;
  }

  /** The rank of a member; undefined if it isn't in the set. */
  rankOf(member: Uint8Array): number | undefined {
    const score = this.scoreOf(member);
    return score === undefined ? undefined : this.countBelow(score, member);
  }

  /** How many members have a lower score, or this score and sort before `member`. */
  countBelow(score: number, member: Uint8Array = EMPTY_BYTES): number {
    this.tree.find(byScore(score, member));
    return this.tree.rank;
  }

  /** How many members have at most this score. */
  countUpTo(score: number): number {
    this.tree.find(nextScore(score));
    return this.tree.rank;
  }

  /** Adds a member, or gives it another score.
   *  @param score not NaN; -0 becomes 0
   *  @returns the score before; undefined if the member is new. */
  set(member: Uint8Array, score: number): number | undefined {
    const before = this.scoreOf(member);
    if (before !== score) this.move(member, before, score);
    return before;
  }

  /** Gives a member a different score. The caller passes the old score, which saves looking it up
   *  again. */
  move(member: Uint8Array, before: number | undefined, score: number): void {
    const { tree } = this;
    if (before !== undefined) {
      tree.find(byScore(before, member));
      this.leaving(tree.element);
      tree.removeHere();
    }
    const key = byScore(score, member);
    tree.put(key, EMPTY_BYTES);
    if (this.members !== null) {
      this.digest = (this.digest + elementHash(key, EMPTY_BYTES)) | 0;
      this.members.put(byHash(member), doubleBytes(score + 0));
    }
    this.convert();
  }

  /** Removes a member. @returns whether it existed */
  delete(member: Uint8Array): boolean {
    const rank = this.rankOf(member);
    if (rank === undefined) return false;
    this.remove(rank);
    return true;
  }

  /** Removes the members with these ranks. */
  remove(from: number, to = from + 1): void {
    if (this.members !== null && this.context.work.isBulk(to - from, this.count)) {
      for (const element of this.tree.elements(from, to)) this.leaving(element);
      this.unindexInOnePass(this.members, from, to);
    } else if (this.members !== null) {
      for (const element of this.tree.elements(from, to)) {
        this.leaving(element);
        this.members.find(byHash(element.nameBytes));
        this.members.removeHere();
      }
    }
    this.tree.remove(from, to);
    this.convert();
  }

  /**
   * Visits the next members of a scan, in the order of their hashes.
   * @returns the next cursor; 0 at the end
   */
  scan(cursor: number, countMin: number, visit: (member: string, score: number) => void): number {
    const { members } = this;
    if (members !== null) {
      return scan(members, cursor, countMin, (element) =>
        visit(element.name, indexedScoreIn(element)),
      );
    }
    for (const element of this.tree.elements()) visit(element.name, scoreIn(element));
    return 0;
  }

  /** Adds the next chunk from a snapshot. @returns false if it is malformed */
  append(packed: Uint8Array): boolean {
    const { tree } = this;
    const from = tree.count;
    if (!tree.append(packed)) return false;
    for (const element of tree.elements(from)) {
      if (element.valueFrom - element.keyFrom < SCORE_BYTES) return false;
      this.comes(element);
    }
    return true;
  }

  /** Throws an AssertionError if the collection is malformed. For tests. */
  check(): void {
    const { tree, members } = this;
    this.checkTree(true);
    if (members === null) return;
    members.check(true);
    assert(members.count === tree.count, () => `an index of ${members.count} members`);
  }

  /** Removes the members with these ranks from the index. */
  private unindexInOnePass(members: BlockTree, from: number, to: number): void {
    const [sinceFirst, sinceLast] = [comparerTo(this.at(from)), comparerTo(this.at(to - 1))];
    members.removeWhere(0, members.count, (element) => {
      const score = indexedScoreIn(element);
      return sinceFirst(score, element) >= 0 && sinceLast(score, element) <= 0;
    });
  }

  private comes(element: Element): void {
    this.digest = (this.digest + element.hash) | 0;
    this.members!.put(byHash(element.nameBytes), doubleBytes(scoreIn(element)));
  }

  private leaving(element: Element): void {
    if (this.members !== null) this.digest = (this.digest - element.hash) | 0;
  }

  /** Adds or drops the index if the set has become large or small. */
  private convert(): void {
    const { context, tree, members } = this;
    if (members === null ? tree.bytes <= PACKED_BYTES_MAX : tree.bytes > SHRUNK_BYTES_MAX) return;
    this.digest = 0;
    this.members = members === null ? this.inHashOrder() : null;
    if (members === null)
      for (const { hash } of tree.elements()) this.digest = (this.digest + hash) | 0;
    else this.tree = new BlockTree(context, SCORE_BYTES, borrowedBlock(tree.packed)!, tree.bytes);
  }
}

/** Returns a function that compares a member with this element: negative if the member sorts first. */
function comparerTo(element: Element): (score: number, member: Element) => number {
  const [bound, name] = [scoreIn(element), element.nameBytes];
  return (score, { bytes, nameFrom, valueFrom }) => {
    if (score !== bound) return score < bound ? -1 : 1;
    return compareBytes(bytes, nameFrom, valueFrom, name, 0, name.length);
  };
}
