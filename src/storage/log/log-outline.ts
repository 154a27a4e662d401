import { type Index, indexPlus, type Term } from '../../base/log/ids.ts';
import { LOG_START, type LogPoint } from '../../base/log/snapshot.ts';
import { type TermRun, TermRuns } from '../../base/log/term-runs.ts';

/** The bounds of a log and the terms of its entries, without the entries themselves. It checks which
 *  entry may be appended next. */
export class LogOutline {
  lastIndex: Index = LOG_START.index;
  private readonly terms = new TermRuns();

  /** The last entry before the log. */
  get base(): LogPoint {
    return this.terms.base;
  }

  get lastTerm(): Term {
    return this.terms.lastTerm;
  }

  /** A copy of the terms of all entries, run-length encoded. */
  get termRuns(): readonly TermRun[] {
    return this.terms.copy();
  }

  /** Whether the log has this entry, or begins right after it. */
  has({ index, term }: LogPoint): boolean {
    return index >= this.base.index && index <= this.lastIndex && this.terms.termAt(index) === term;
  }

  /** Whether this can be the next entry. The log has no gaps, terms never decrease (§5.3), and both
   *  start at 1. */
  follows(entryIndex: Index, entryTerm: Term): boolean {
    return entryIndex === this.lastIndex + 1 && entryTerm >= this.lastTerm && entryTerm > 0;
  }

  /** The error message for an entry that can't be the next one. */
  gap(entryIndex: Index, entryTerm: Term): string {
    const last = `entry ${this.lastIndex} of term ${this.lastTerm}`;
    return `entry ${entryIndex} of term ${entryTerm} can't follow ${last}`;
  }

  /** Adds one entry. */
  append(entryTerm: Term): void {
    this.lastIndex = indexPlus(this.lastIndex, 1);
    this.terms.append(this.lastIndex, entryTerm);
  }

  /** Removes every entry from `from` on. */
  truncate(from: Index): void {
    this.lastIndex = indexPlus(from, -1);
    this.terms.truncate(from);
  }

  /** Removes the entries up to `index`, which must be in the log. */
  compact(index: Index): void {
    this.terms.compact(index);
  }

  /** Removes all entries. The log then begins after `base`. */
  reset(base: LogPoint): void {
    this.terms.reset(base);
    this.lastIndex = base.index;
  }
}
