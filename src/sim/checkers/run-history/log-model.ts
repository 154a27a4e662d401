import { readU32 } from '../../../base/bytes/bytes.ts';
import type { Entry } from '../../../base/log/entry.ts';
import { mix } from '../../../kv/murmur3.ts';

/**
 * A log as checkers compare it: for each index the term, and a hash of all entries up to it. Two logs
 * with the same hash at an index are equal up to there, so comparing prefixes takes one step.
 */
export class LogModel {
  /** The term of each entry, by index. Position 0 stands for the empty log. */
  private readonly terms: number[] = [0];
  private readonly prefixes: number[] = [0];

  get lastIndex(): number {
    return this.terms.length - 1;
  }

  get lastTerm(): number {
    return this.terms[this.terms.length - 1]!;
  }

  /** The term of the entry at this index; -1 if the log has no entry there. */
  termAt(index: number): number {
    return this.terms[index] ?? -1;
  }

  /** The hash of entries 1 to `index`; NaN, which equals nothing, if the log is shorter. */
  prefixAt(index: number): number {
    return this.prefixes[index] ?? Number.NaN;
  }

  /** Whether both logs are equal from entry 1 to `index`. */
  sharesPrefix(other: LogModel, index: number): boolean {
    return this.prefixAt(index) === other.prefixAt(index);
  }

  /** Appends an entry. @param crc the checksum of its whole record, which includes its index and term. */
  append(term: number, crc: number): void {
    this.prefixes.push(mix(this.prefixes[this.prefixes.length - 1]!, crc));
    this.terms.push(term);
  }

  /** Appends the other log's next entry. */
  extendBy(other: LogModel): void {
    const index = this.lastIndex + 1;
    this.terms.push(other.termAt(index));
    this.prefixes.push(other.prefixAt(index));
  }

  /** Removes `from` and everything after it. */
  truncate(from: number): void {
    if (from > this.lastIndex) return;
    this.terms.length = from;
    this.prefixes.length = from;
  }

  /** Replaces this log with a copy of another one. @param upTo the last entry to copy. */
  becomeCopyOf(other: LogModel, upTo = other.lastIndex): void {
    this.truncate(1);
    while (this.lastIndex < upTo) this.extendBy(other);
  }
}

/** The checksum stored in the entry's record. */
export function crcOf(entry: Entry): number {
  return readU32(entry.record, 0);
}
