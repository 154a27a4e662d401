/** The keys that begin with `prefix`; if `isExact`, only the key with that name. */
export interface KeyRange {
  readonly prefix: string;
  readonly isExact: boolean;
}

const covers = (range: KeyRange, prefix: string): boolean =>
  !range.isExact && prefix.startsWith(range.prefix);

function compare(a: KeyRange, b: KeyRange): number {
  if (a.prefix === b.prefix) return Number(a.isExact) - Number(b.isExact);
  return a.prefix < b.prefix ? -1 : 1;
}

/**
 * The parts of the ordered index in which a user may read every key. A command that stays within them
 * never meets a hidden key, so neither its pages nor its work can reveal a hidden name.
 */
export class ReadableRanges {
  /** In byte order, and without overlaps. */
  private readonly ranges: KeyRange[] = [];
  private readonly mixedPrefixes: readonly string[];

  /**
   * @param ranges from rules such as `~app:*` and `~config`
   * @param mixedPrefixes the fixed beginnings of all other rules, such as `app:` for `~app:*:public`.
   *   Readable and hidden keys may alternate there.
   */
  constructor(ranges: readonly KeyRange[], mixedPrefixes: readonly string[]) {
    for (const range of ranges.toSorted(compare)) {
      const last = this.ranges.at(-1);
      if (last === undefined || !covers(last, range.prefix)) this.ranges.push(range);
    }
    this.mixedPrefixes = mixedPrefixes.filter((prefix) => !this.includesAll(prefix));
  }

  /** The ranges that hold exactly the readable keys with this prefix, in byte order.
   *  @returns null if readable and hidden keys with this prefix may alternate */
  within(prefix: string): readonly KeyRange[] | null {
    if (this.includesAll(prefix)) return [{ prefix, isExact: false }];
    const overlaps = (mixed: string) => mixed.startsWith(prefix) || prefix.startsWith(mixed);
    if (this.mixedPrefixes.some(overlaps)) return null;
    return this.ranges.filter((range) => range.prefix.startsWith(prefix));
  }

  private includesAll(prefix: string): boolean {
    return this.ranges.some((range) => covers(range, prefix));
  }
}
