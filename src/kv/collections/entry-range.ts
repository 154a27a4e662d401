import type { Work } from '../work.ts';
import type { Node } from './block.ts';
import { Entry, entryEnd } from './entry.ts';

/** What it costs to visit an entry (kv/work.ts). */
export const VISIT_UNITS = 1 / 32;

/**
 * Goes once through consecutive entries of a tree, forwards or backwards. The tree must not change
 * meanwhile, and each entry is valid until the next one. It isn't a generator, because resuming one takes
 * longer than reading an entry.
 */
export class EntryRange implements IterableIterator<Entry> {
  /** The current entry, after `advance`. */
  readonly entry: Entry;
  /** How many entries are still to come. */
  remaining: number;
  private readonly root: Node;
  private readonly work: Work;
  /** The rank of the next entry. */
  private rank: number;
  /** The offset at which the entries of the current block end. It is used when iterating forwards. */
  private blockEnd = 0;
  /** When iterating backwards, the offsets of the current block's entries that are still to come;
   *  otherwise null. */
  private readonly starts: number[] | null;

  /** @param sortBytes the length of the sort prefix of each key, such as a hash or a score */
  constructor(
    root: Node,
    sortBytes: number,
    work: Work,
    from: number,
    to: number,
    isReversed: boolean,
  ) {
    this.entry = new Entry(sortBytes, work);
    this.remaining = Math.max(0, to - from);
    this.root = root;
    this.work = work;
    this.rank = isReversed ? to - 1 : from;
    this.starts = isReversed ? [] : null;
  }

  /** Goes to the next entry. @returns false if there is none */
  advance(): boolean {
    if (this.remaining === 0) return false;
    const { entry, starts } = this;
    if (starts === null ? entry.to === this.blockEnd : starts.length === 0) this.enterBlock();
    else entry.read(entry.bytes, starts === null ? entry.to : starts.pop()!);
    this.rank += starts === null ? 1 : -1;
    this.remaining--;
    this.work.measure(VISIT_UNITS);
    return true;
  }

  next(): IteratorResult<Entry> {
    return { done: !this.advance(), value: this.entry } as IteratorResult<Entry>;
  }

  [Symbol.iterator](): this {
    return this;
  }

  /** Finds the block that has the next entry, by searching for its rank from the root. */
  private enterBlock(): void {
    let node = this.root;
    let rest = this.rank;
    while (!node.isBlock) {
      const { counts } = node;
      let slot = 0;
      while (rest >= counts[slot]!) rest -= counts[slot++]!;
      node = node.children[slot]!;
    }
    let at = 0;
    for (; rest > 0; rest--, at = entryEnd(node.bytes, at))
      if (rest < this.remaining) this.starts?.push(at);
    this.blockEnd = node.length;
    this.entry.read(node.bytes, at);
  }
}
