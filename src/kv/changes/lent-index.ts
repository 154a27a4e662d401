import { readU64 } from '../../base/bytes/bytes.ts';
import {
  codeAt,
  HEAD_BYTES,
  KIND_AT,
  LENT,
  loanIdAt,
  recordBytes,
  VALUE_LENGTH_AT,
  valueAt,
} from './history-records.ts';

/** A test of the record at a place. It may depend only on the record's loan, database and key. */
export type RecordTest = (bytes: Uint8Array, at: number) => boolean;

const NONE = -1;

/**
 * Finds the records of one block that borrow their values. Those with the same loan and key form a chain,
 * so a reader doesn't pay for each edit of other keys. The index grows only when a reader needs it, and
 * isn't part of the state.
 */
export class LentIndex {
  private indexedTo = 0;
  /** Where each record begins. */
  private readonly places: number[] = [];
  /** For each record, the number of the one before it in its chain. */
  private readonly previous: number[] = [];
  /** For each chain, the number of its last record. */
  private readonly lasts: number[] = [];

  /**
   * Call it only between entries, when no rollback can remove a record.
   * @returns the places of the records from a revision on that pass the test, newest first
   */
  find(bytes: Uint8Array, end: number, from: number, test: RecordTest): number[] {
    if (this.indexedTo < end) this.extend(bytes, end);
    const { places, previous } = this;
    const isRecent = (i: number) => i !== NONE && readU64(bytes, places[i]!) >= from;
    const found: number[] = [];
    for (const last of this.lasts)
      if (isRecent(last) && test(bytes, places[last]!))
        for (let i = last; isRecent(i); i = previous[i]!) found.push(places[i]!);
    return found.sort((a, b) => b - a);
  }

  private extend(bytes: Uint8Array, end: number): void {
    const { lasts, places, previous } = this;
    const loanAt = (at: number) => loanIdAt(bytes, valueAt(bytes, at));
    const chains = new Map(lasts.map((last, chain) => [loanAt(places[last]!), chain]));
    for (let at = this.indexedTo; at < end; at += recordBytes(bytes, at)) {
      if (codeAt(bytes, at) !== LENT) continue;
      let chain = chains.get(loanAt(at));
      // A loan continues after a rename.
      if (chain === undefined || !haveSameKey(bytes, at, places[lasts[chain]!]!)) {
        chain = lasts.push(NONE) - 1;
        chains.set(loanAt(at), chain);
      }
      previous.push(lasts[chain]!);
      lasts[chain] = places.push(at) - 1;
    }
    this.indexedTo = end;
  }
}

/** Compares the databases, the lengths and the bytes of the keys of two records that borrow. */
function haveSameKey(bytes: Uint8Array, a: number, b: number): boolean {
  const areEqual = (from: number, to: number) => {
    for (let i = from; i < to; i++) if (bytes[a + i] !== bytes[b + i]) return false;
    return true;
  };
  return areEqual(KIND_AT, VALUE_LENGTH_AT) && areEqual(HEAD_BYTES, valueAt(bytes, a) - a);
}
