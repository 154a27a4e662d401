import type { BlockTree } from './block-tree.ts';
import type { Element } from './element.ts';

/** The base of the polynomial hash. It is odd, so it has a multiplicative inverse modulo 2^32. */
const BASE = 0x01000193;
const INVERSE = 0x359c449b;

/**
 * A hash of the elements of a list and their order: the sum of their hashes, each times BASE to the
 * power of its rank, modulo 2^32. A change at either end costs the same for any length. One in between
 * hashes the elements up to the nearer end, which its search has passed anyway.
 */
export class ListDigest {
  value: number;

  constructor(value = 0) {
    this.value = value;
  }

  /** Accounts for a new element. Call it before the tree changes. @param hash the hash of the element */
  insert(tree: BlockTree, rank: number, hash: number): void {
    const before = this.below(tree, rank);
    const after = Math.imul(this.value - before, BASE);
    this.value = (before + Math.imul(hash, power(BASE, rank)) + after) | 0;
  }

  /** Accounts for the removal of these ranks. Call it before the tree changes. */
  remove(tree: BlockTree, from: number, to: number): void {
    const before = this.below(tree, from);
    const after = this.value - this.below(tree, to);
    this.value = (before + Math.imul(after, power(INVERSE, to - from))) | 0;
  }

  /** Runs `shorten`, which removes some of the elements in a range of ranks, and updates the hash. */
  thinOut(tree: BlockTree, from: number, to: number, shorten: () => void): void {
    const { count } = tree;
    const before = this.below(tree, from);
    const after = this.value - this.below(tree, to);
    shorten();
    const removed = count - tree.count;
    const between = share(tree.elements(from, to - removed), from);
    this.value = (before + between + Math.imul(after, power(INVERSE, removed))) | 0;
  }

  replace(rank: number, hashBefore: number, hash: number): void {
    this.value = (this.value + Math.imul(hash - hashBefore, power(BASE, rank))) | 0;
  }

  /** Accounts for elements at the end of the list. @param rank the rank of the first of them */
  append(elements: Iterable<Element>, rank: number): void {
    this.value = (this.value + share(elements, rank)) | 0;
  }

  /** The part of the hash that comes from the elements with lower ranks. */
  private below(tree: BlockTree, rank: number): number {
    if (rank === 0) return 0;
    if (rank === tree.count) return this.value;
    if (2 * rank <= tree.count) return share(tree.elements(0, rank), 0);
    return (this.value - share(tree.elements(rank), rank)) | 0;
  }
}

/**
 * The part of a list's hash that comes from these consecutive elements.
 * @param rank the rank of the first one
 */
function share(elements: Iterable<Element>, rank: number): number {
  let factor = power(BASE, rank);
  let sum = 0;
  for (const { hash } of elements) {
    sum = (sum + Math.imul(hash, factor)) | 0;
    factor = Math.imul(factor, BASE);
  }
  return sum;
}

/** Computes a power modulo 2^32. */
function power(base: number, exponent: number): number {
  let result = 1;
  let factor = base;
  for (let rest = exponent; rest > 0; rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) result = Math.imul(result, factor);
    factor = Math.imul(factor, factor);
  }
  return result;
}
