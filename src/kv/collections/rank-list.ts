/** Ranks of elements, off the heap: a collection may have millions. */
export class RankList {
  length = 0;
  private ranks = new Uint32Array(16);

  push(rank: number): void {
    if (this.length === this.ranks.length) {
      const grown = new Uint32Array(2 * this.length);
      grown.set(this.ranks);
      this.ranks = grown;
    }
    this.ranks[this.length++] = rank;
  }

  /** The rank that has this many lower ones. They must have been added in ascending or descending
   *  order. */
  lowest(index: number): number {
    const { length, ranks } = this;
    return ranks[ranks[0]! < ranks[length - 1]! ? index : length - 1 - index]!;
  }
}
