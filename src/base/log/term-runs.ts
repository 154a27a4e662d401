import { assert } from '../assert.ts';
import { type Index, indexPlus, type Term } from './ids.ts';
import { LOG_START, type LogPoint } from './snapshot.ts';

/** Consecutive entries of the same term, from `from` to the next run or the end of the log. */
export interface TermRun {
  readonly term: Term;
  readonly from: Index;
}

/**
 * The terms of all entries in a log. They never decrease (S18), so even a long log has only as many
 * runs as it has had leaders. So the consistency check of §5.3 needs neither the entries in memory nor
 * the disk. Entries up to the base are in a snapshot, and only the term of the base itself is known
 * (§7).
 */
export class TermRuns {
  /** The base: the last entry before the log. */
  private from: LogPoint;
  /** Invariant: both `term` and `from` strictly ascend, from those of the base on. */
  private readonly runs: TermRun[] = [];

  constructor(runs: readonly TermRun[] = [], base: LogPoint = LOG_START) {
    this.from = base;
    for (const run of runs) {
      assert(
        run.term > this.lastTerm && run.from > (this.runs.at(-1)?.from ?? base.index),
        () => `S18: term runs must ascend, term ${run.term} from ${run.from} does not`,
      );
      this.runs.push(run);
    }
    const isWhole = base.index > 0 || this.runs.length === 0 || this.runs[0]!.from === 1;
    assert(isWhole, () => 'S18: the log starts at 1');
  }

  /** The last entry before the log. */
  get base(): LogPoint {
    return this.from;
  }

  /** The term of the last entry, or of the base if there is none. */
  get lastTerm(): Term {
    return this.runs.length === 0 ? this.from.term : this.runs[this.runs.length - 1]!.term;
  }

  /** The term of the entry at `index`, which must be between the base and the last entry. */
  termAt(index: Index): Term {
    assert(
      index >= this.from.index,
      () => `the term at ${index} is unknown before ${this.from.index}`,
    );
    const at = this.runAt(index);
    return at < 0 ? this.from.term : this.runs[at]!.term;
  }

  /** Appends an entry. */
  append(index: Index, term: Term): void {
    if (term === this.lastTerm) return;
    assert(term > this.lastTerm, () => `S18: term ${term} at ${index} after ${this.lastTerm}`);
    this.runs.push({ term, from: index });
  }

  /** Removes the entries from `from` on. */
  truncate(from: Index): void {
    while (this.runs.length > 0 && this.runs[this.runs.length - 1]!.from >= from) this.runs.pop();
  }

  /** Removes the entries up to `index`, which becomes the base. */
  compact(index: Index): void {
    this.from = { index, term: this.termAt(index) };
    let gone = 0;
    while (gone < this.runs.length && this.runs[gone]!.from <= index) gone++;
    this.runs.splice(0, gone);
  }

  /** Removes all entries. The log then begins after `base`. */
  reset(base: LogPoint): void {
    this.from = base;
    this.runs.length = 0;
  }

  /**
   * The last index, up to `index`, at which this log may agree with one that has `term` at `index`
   * (§5.3, fast backup): its term must not be higher. Leader and follower call it in turn, and skip a
   * whole term with each rejection. It never goes back before the base: a snapshot has only committed
   * entries, on which all logs agree.
   */
  findConflictByTerm(index: Index, term: Term): Index {
    const { base } = this;
    if (index <= base.index) return index;
    let end = index;
    for (let at = this.runAt(index); at >= 0; at--) {
      const run = this.runs[at]!;
      if (run.term <= term) return end;
      end = indexPlus(run.from, -1);
    }
    return end > base.index && base.term <= term ? end : base.index;
  }

  /** A copy of the runs. */
  copy(): readonly TermRun[] {
    return this.runs.slice();
  }

  /** Finds the run that contains a log index; -1 if that entry has the term of the base. It searches from
   *  the end, because most calls are about recent entries. */
  private runAt(index: Index): number {
    let at = this.runs.length - 1;
    while (at >= 0 && this.runs[at]!.from > index) at--;
    return at;
  }
}
