import { assert } from '../base/assert.ts';
import { type Entry, EntryType } from '../base/log/entry.ts';
import { type FeatureLevel, LevelHistory, type LevelRise } from '../base/log/feature-level.ts';
import { type Index, indexPlus, type Term } from '../base/log/ids.ts';
import type { LogPoint } from '../base/log/snapshot.ts';
import { type TermRun, TermRuns } from '../base/log/term-runs.ts';
import { Queue } from '../base/queue.ts';
import { ConfigurationHistory } from './membership.ts';

/** The log as the core sees it (§5.3). It knows the term of every entry, and keeps the latest
 *  entries in memory. Older ones are on disk, and those up to the base only in a snapshot (§7). */
export class RaftLog {
  private readonly runs: TermRuns;
  private readonly levels: LevelHistory;
  /** The configurations in this log, which name the members. */
  readonly configurations: ConfigurationHistory;
  private readonly window = new Queue<Entry>();
  private windowFrom: Index;
  private windowBytes = 0;

  /** All recovered entries are on disk, and none are in memory. */
  constructor(
    base: LogPoint,
    lastIndex: Index,
    termRuns: readonly TermRun[],
    levelRises: readonly LevelRise[] = [],
    configurations = new ConfigurationHistory({ voters: [], outgoing: [], learners: [] }),
  ) {
    this.runs = new TermRuns(termRuns, base);
    this.levels = new LevelHistory(levelRises);
    this.configurations = configurations;
    const isCovered = base.index > 0 || lastIndex === 0 || termRuns.length > 0;
    assert(
      isCovered && (termRuns.at(-1)?.from ?? base.index) <= lastIndex,
      () => `S18: term runs do not fit a log from ${base.index} to ${lastIndex}`,
    );
    this.windowFrom = indexPlus(lastIndex, 1);
  }

  /** The log starts after this entry, the last one that only a snapshot contains (§7). */
  get base(): LogPoint {
    return this.runs.base;
  }

  /** The first index that is in memory; lastIndex + 1 if none is. */
  get firstIndexInMemory(): Index {
    return this.windowFrom;
  }

  get lastIndex(): Index {
    return indexPlus(this.windowFrom, this.window.length - 1);
  }

  get lastTerm(): Term {
    return this.runs.lastTerm;
  }

  /** The cluster's feature level at the end of this log. Like a configuration, it applies as soon
   *  as its entry is appended (§6). */
  get clusterLevel(): FeatureLevel {
    return this.levels.current;
  }

  /** Size of the entries in memory. */
  get bytesInMemory(): number {
    return this.windowBytes;
  }

  /** The term of the entry at `index`, which must not be before the log's base. */
  termAt(index: Index): Term {
    assert(index <= this.lastIndex, () => `no entry ${index} in a log up to ${this.lastIndex}`);
    return this.runs.termAt(index);
  }

  /** §5.3: whether the log has an entry with this index and term. Entries before the base are
   *  committed, so they are the same in every log. Index 0 always matches. */
  matches(index: Index, term: Term): boolean {
    if (index < this.base.index) return true;
    return index <= this.lastIndex && this.runs.termAt(index) === term;
  }

  /** §5.4.1: whether a log with this last entry is at least as up-to-date as this one. */
  isUpToDate(lastLogIndex: Index, lastLogTerm: Term): boolean {
    // The later term wins. The length decides only between equal terms.
    if (lastLogTerm !== this.lastTerm) return lastLogTerm > this.lastTerm;
    return lastLogIndex >= this.lastIndex;
  }

  /** The largest index up to `index` whose entry has a term of at most `term`
   *  (`TermRuns.findConflictByTerm`). */
  findConflictByTerm(index: Index, term: Term): Index {
    const end = Math.min(index, this.lastIndex) as Index;
    return this.runs.findConflictByTerm(end, term);
  }

  append(entry: Entry): void {
    assert(
      entry.index === this.lastIndex + 1,
      () => `S18: entry ${entry.index} does not follow ${this.lastIndex}`,
    );
    this.runs.append(entry.index, entry.term);
    this.window.push(entry);
    this.windowBytes += entry.record.length;
    if (entry.type === EntryType.FeatureLevel) this.levels.append(entry.index, entry.payload);
    else if (entry.type === EntryType.Configuration) {
      this.configurations.append(entry.index, entry.payload);
    }
  }

  /** Removes the entries from `from` on. Only a follower whose log conflicts with its leader's does
   *  this (§5.3). */
  truncate(from: Index): void {
    while (this.window.length > 0 && this.lastIndex >= from) {
      this.windowBytes -= this.window.pop()!.record.length;
    }
    if (this.windowFrom > from) this.windowFrom = from;
    this.runs.truncate(from);
    this.levels.truncate(from);
    this.configurations.truncate(from);
  }

  /** §7: a snapshot covers the entries up to `index`, and the log now starts after them. */
  compact(index: Index): void {
    assert(
      index >= this.base.index && index <= this.lastIndex,
      () => `S18: a log from ${this.base.index} to ${this.lastIndex} can't start after ${index}`,
    );
    this.runs.compact(index);
    this.evict(index, -1);
  }

  /**
   * §7: "discard the entire log". It is empty now, and starts after `base`.
   * @param configuration the encoded configuration from the snapshot
   */
  reset(base: LogPoint, configuration: Uint8Array, commitIndex: Index): void {
    this.runs.reset(base);
    // The snapshot's feature level is only known later, when the state machine has restored it. It is
    // at least that of the committed entries.
    this.levels.truncate(indexPlus(commitIndex, 1));
    this.window.clear();
    this.windowBytes = 0;
    this.windowFrom = indexPlus(base.index, 1);
    this.configurations.restore(base.index, configuration);
  }

  /** The state machine has restored the snapshot that ends at `index`, and found this level in
   *  it. */
  restoreClusterLevel(index: Index, level: FeatureLevel): void {
    this.levels.restore(index, level);
  }

  /** Removes the oldest entries up to `upTo` from memory while there are more than `bytesMax`
   *  bytes. */
  evict(upTo: Index, bytesMax: number): void {
    while (this.windowBytes > bytesMax && this.windowFrom <= upTo) {
      this.windowBytes -= this.window.shift()!.record.length;
      this.windowFrom = indexPlus(this.windowFrom, 1);
    }
  }

  /** An entry that is in memory. */
  entryAt(index: Index): Entry {
    return this.window.at(index - this.windowFrom);
  }

  /** Entries from `from` to `to`, all in memory: at least one, and no more than `bytesMax` bytes
   *  unless the first is larger. */
  slice(from: Index, to: Index, bytesMax: number): readonly Entry[] {
    if (from === to) return [this.entryAt(from)];
    const entries: Entry[] = [];
    let bytes = 0;
    for (let index = from; index <= to; index = indexPlus(index, 1)) {
      const entry = this.entryAt(index);
      bytes += entry.record.length;
      if (bytes > bytesMax && entries.length > 0) break;
      entries.push(entry);
    }
    return entries;
  }

  /** Entries from `from` to `to` that are in memory: at least one, and no more than `bytesMax`
   *  bytes unless the first is larger. Null if `from` is no longer in memory. */
  entriesInMemory(from: Index, bytesMax: number, to: Index): readonly Entry[] | null {
    if (from < this.firstIndexInMemory) return null;
    return this.slice(from, Math.min(to, this.lastIndex) as Index, bytesMax);
  }

  /** The terms of all entries, run-length encoded, for the invariant checks. */
  termRuns(): readonly TermRun[] {
    return this.runs.copy();
  }
}
