import { assert } from '../base/assert.ts';
import { INDEX_ZERO, type Index, NO_SEQUENCE, type WalSequence } from '../base/log/ids.ts';
import type { HardState, Persist } from '../base/log/persist.ts';
import type { SnapshotInfo } from '../base/log/snapshot.ts';
import { Queue } from '../base/queue.ts';
import { TRUNCATION_BYTES } from './log/batch.ts';
import type { LogWriter } from './log/log-writer.ts';

/** Describes the write requests that `fill` has moved into one batch. */
export interface Filled {
  /** The newest hard state in these requests, which is written before the batch; null if they have
   *  none. */
  readonly hardState: HardState | null;
  /** The sequence of the last request that this batch completes; NO_SEQUENCE if it completes none. */
  readonly completes: WalSequence;
  /** Whether there is anything to write. */
  readonly any: boolean;
}

/**
 * The requests that wait for the disk. All that arrive during the sync of one batch go into the next
 * one, so batches grow when the disk is slow. A request that is too large for one batch is spread over
 * several.
 */
export class PersistQueue {
  /** The highest commit index in the requests taken so far. */
  commitIndex: Index = INDEX_ZERO;
  private readonly requests = new Queue<Persist>();
  /** Which parts of the oldest request were already taken from the queue. */
  private resetTaken = false;
  private cutTaken = false;
  private entriesTaken = 0;

  get isEmpty(): boolean {
    return this.requests.length === 0;
  }

  /**
   * Adds a request. If a snapshot replaces the log, this drops the waiting entries of that log, and
   * keeps only the newest hard state.
   * @returns the snapshots of dropped requests, which are no longer needed
   */
  push(persist: Persist): readonly SnapshotInfo[] {
    if (persist.reset === null) {
      this.requests.push(persist);
      return [];
    }
    assert(
      persist.truncateFrom === INDEX_ZERO,
      () => 'a request both resets and truncates the log',
    );
    let { hardState } = persist;
    const needless: SnapshotInfo[] = [];
    // If a snapshot is already replacing the log, that request stays in the queue and finishes first.
    const stay = this.resetTaken ? 1 : 0;
    while (this.requests.length > stay) {
      const last = this.requests.pop()!;
      hardState ??= last.hardState;
      if (last.reset !== null) needless.push(last.reset);
    }
    if (stay === 0) {
      this.cutTaken = false;
      this.entriesTaken = 0;
    }
    this.requests.push({ ...persist, hardState });
    return needless;
  }

  /** Whether a snapshot must replace the log before anything else is written. */
  get resetIsNext(): boolean {
    return this.requests.length > 0 && this.waitsForReset(this.requests.peek()!);
  }

  /** Takes the request that replaces the log with a snapshot, so that the caller can carry it out. */
  takeReset(): Persist & { readonly reset: SnapshotInfo } {
    const persist = this.requests.peek()!;
    this.resetTaken = true;
    return { ...persist, reset: persist.reset! };
  }

  /** Puts back the request that replaces the log with a snapshot. It has failed for lack of space, and
   *  will be retried. */
  putBackReset(): void {
    this.resetTaken = false;
  }

  /**
   * Records that a snapshot has durably replaced the log.
   * @returns the sequence of that request, if it has nothing else to write
   */
  settleReset(): WalSequence {
    const { reset, entries, sequence } = this.requests.peek()!;
    if (reset!.index > this.commitIndex) this.commitIndex = reset!.index;
    if (entries.length > 0) return NO_SEQUENCE;
    this.shift();
    return sequence;
  }

  /** The length of the next record; 0 if the next request has none. */
  get nextRecordBytes(): number {
    const persist = this.requests.peek();
    if (persist === undefined || this.waitsForReset(persist)) return 0;
    if (this.cutIsNext(persist)) return TRUNCATION_BYTES;
    return persist.entries[this.entriesTaken]?.record.length ?? 0;
  }

  /** Moves requests, in order, into the batch that `writer` has begun, as far as they fit. */
  fill(writer: LogWriter): Filled {
    let hardState: HardState | null = null;
    let completes = NO_SEQUENCE;
    let any = false;
    for (;;) {
      const persist = this.requests.peek();
      if (persist === undefined || this.waitsForReset(persist)) break;
      // A request with only hard state needs no batch, so it never waits for space in the log.
      const bytes = this.nextRecordBytes;
      if ((bytes > 0 || persist.hardState === null) && !writer.batch.fits(bytes)) break;
      // The hard state is written before the batch, so it is taken together with the request's first
      // record.
      if (this.isUntouched) hardState = persist.hardState ?? hardState;
      if (persist.commitIndex > this.commitIndex) this.commitIndex = persist.commitIndex;
      any = true;
      if (!this.addRecords(persist, writer)) break;
      completes = persist.sequence;
      this.shift();
    }
    return { hardState, completes, any };
  }

  /** @returns whether the batch now has the whole request */
  private addRecords(persist: Persist, writer: LogWriter): boolean {
    if (this.cutIsNext(persist)) {
      if (!writer.batch.fits(TRUNCATION_BYTES)) return false;
      writer.addTruncation(persist.truncateFrom);
      this.cutTaken = true;
    }
    const { entries } = persist;
    while (this.entriesTaken < entries.length) {
      const entry = entries[this.entriesTaken]!;
      if (!writer.batch.fits(entry.record.length)) return false;
      writer.addEntry(entry);
      this.entriesTaken++;
    }
    return true;
  }

  private get isUntouched(): boolean {
    return !this.resetTaken && !this.cutTaken && this.entriesTaken === 0;
  }

  private waitsForReset({ reset }: Persist): boolean {
    return reset !== null && !this.resetTaken;
  }

  private shift(): void {
    this.requests.shift();
    this.resetTaken = false;
    this.cutTaken = false;
    this.entriesTaken = 0;
  }

  private cutIsNext(persist: Persist): boolean {
    return persist.truncateFrom !== INDEX_ZERO && !this.cutTaken;
  }
}
