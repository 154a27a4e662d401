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

  at(index: number): number {
    return this.ranks[index]!;
  }

  /** The ranks, which must have been added in ascending or descending order, the highest first. */
  *descending(): Generator<number, void> {
    const last = this.length - 1;
    const isAscending = last > 0 && this.at(0) < this.at(last);
    for (let i = 0; i <= last; i++) yield this.at(isAscending ? last - i : i);
  }
}
