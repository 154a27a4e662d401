/**
 * The collections that the current entry has changed, by key as a byte string. The history has one record
 * for all changes of a collection by one entry. An undo rolls this set back to an earlier `mark`.
 */
export class UpdatedKeys {
  private names = new Set<string>();
  /** How to undo each change since `reset`, oldest first: the name to toggle, or the set before
   *  `clear`. */
  private readonly inverses: (string | Set<string>)[] = [];

  get isEmpty(): boolean {
    return this.names.size === 0;
  }

  /** Starts an entry. */
  reset(): void {
    if (this.inverses.length === 0) return;
    this.names.clear();
    this.inverses.length = 0;
  }

  /** @returns whether the name is new */
  add(name: string): boolean {
    if (this.names.has(name)) return false;
    this.names.add(name);
    this.inverses.push(name);
    return true;
  }

  delete(name: string): void {
    if (this.names.delete(name)) this.inverses.push(name);
  }

  clear(): void {
    if (this.isEmpty) return;
    this.inverses.push(this.names);
    this.names = new Set();
  }

  mark(): number {
    return this.inverses.length;
  }

  returnTo(mark: number): void {
    while (this.inverses.length > mark) {
      const inverse = this.inverses.pop()!;
      if (typeof inverse !== 'string') this.names = inverse;
      else if (!this.names.delete(inverse)) this.names.add(inverse);
    }
  }
}
