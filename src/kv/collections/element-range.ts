import type { Work } from '../work.ts';
import type { Node } from './block.ts';
import { Element, elementEnd } from './element.ts';

/** What it costs to visit an element (kv/work.ts). */
export const VISIT_UNITS = 1 / 32;

/**
 * Goes once through consecutive elements of a tree, forwards or backwards. The tree must not change
 * meanwhile, and each element is valid until the next one. It isn't a generator, because resuming one
 * takes longer than reading an element.
 */
export class ElementRange implements IterableIterator<Element> {
  /** The current element, after `advance`. */
  readonly element: Element;
  /** How many elements are still to come. */
  remaining: number;
  private readonly root: Node;
  private readonly work: Work;
  /** The rank of the next element. */
  private rank: number;
  /** The offset at which the elements of the current block end. It is used when iterating forwards. */
  private blockEnd = 0;
  /** When iterating backwards, the offsets of the current block's elements that are still to come;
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
    this.element = new Element(sortBytes, work);
    this.remaining = Math.max(0, to - from);
    this.root = root;
    this.work = work;
    this.rank = isReversed ? to - 1 : from;
    this.starts = isReversed ? [] : null;
  }

  /** Goes to the next element. @returns false if there is none */
  advance(): boolean {
    if (this.remaining === 0) return false;
    const { element, starts } = this;
    if (starts === null ? element.to === this.blockEnd : starts.length === 0) this.enterBlock();
    else element.read(element.bytes, starts === null ? element.to : starts.pop()!);
    this.rank += starts === null ? 1 : -1;
    this.remaining--;
    this.work.measure(VISIT_UNITS);
    return true;
  }

  next(): IteratorResult<Element> {
    return { done: !this.advance(), value: this.element } as IteratorResult<Element>;
  }

  [Symbol.iterator](): this {
    return this;
  }

  /** Finds the block that has the next element, by searching for its rank from the root. */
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
    for (; rest > 0; rest--, at = elementEnd(node.bytes, at))
      if (rest < this.remaining) this.starts?.push(at);
    this.blockEnd = node.length;
    this.element.read(node.bytes, at);
  }
}
