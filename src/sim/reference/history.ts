import { revision } from '../../base/log/ids.ts';
import type { Change, ChangeKind } from '../../kv/changes/history.ts';
import { bareKey } from './store.ts';

/** A change counts as this many bytes, plus the lengths of its key and its value. */
const CHANGE_BYTES = 17;

/** A full history drops its oldest changes until this share of its limit is left. */
const FULL_SHARE = 7 / 8;

/** What CHANGES can return after an entry: `changes[from]` up to `changes[to - 1]`. */
export interface HistoryRange {
  /** The first revision from which the history has every change. */
  readonly begin: number;
  /** The revision of the next change. */
  readonly next: number;
  readonly from: number;
  readonly to: number;
}

/**
 * The reference for the change feed. It keeps all changes, and computes which of them a node still has
 * after each entry: a node drops the oldest ones when they exceed `bytesMax`, and always all of a
 * revision.
 */
export class ReferenceHistory {
  bytesMax = Number.POSITIVE_INFINITY;
  readonly changes: Change[] = [];
  /** The changes that are available after the last entry. */
  range: HistoryRange = { begin: 1, next: 1, from: 0, to: 0 };
  private isRecording = false;
  private bytes = 0;

  /** Starts recording the history of changes. */
  begin(): void {
    this.isRecording = true;
  }

  /** Records a change of a key. @param type the type of the value, if the change is an `update` */
  record(at: number, kind: ChangeKind, key: string, value: string | null, type?: string): void {
    if (!this.isRecording) return;
    const change = { revision: revision(at), kind, key, value, ...(type && { type }) };
    this.changes.push(change);
    this.bytes += sizeOf(change);
  }

  /** Applies the size limit at the end of an entry. @param last the revision of the state */
  settle(last: number): void {
    const { changes, isRecording, range } = this;
    if (last + 1 === range.next) return;
    let { begin, from } = range;
    if (!isRecording) begin = last + 1;
    const isFull = this.bytes > this.bytesMax;
    while (isFull && this.bytes > this.bytesMax * FULL_SHARE) {
      const oldest = changes[from]!.revision;
      for (; changes[from]?.revision === oldest; from++) this.bytes -= sizeOf(changes[from]!);
      begin = oldest + 1;
    }
    this.range = { begin, next: last + 1, from, to: changes.length };
  }
}

const sizeOf = ({ key, value, type }: Change): number =>
  CHANGE_BYTES + bareKey(key).length + (value ?? type ?? '').length;
