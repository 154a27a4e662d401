import { assert } from '../base/assert.ts';
import type { Limits } from '../base/limits.ts';
import { type Loading, loadAtOnce } from '../base/loading.ts';
import type { Index, Term, WalSequence } from '../base/log/ids.ts';
import { INDEX_ZERO, NO_SEQUENCE, TERM_ZERO } from '../base/log/ids.ts';
import { type HardState, inTermAtLeast, type Persist } from '../base/log/persist.ts';
import type { LogPoint } from '../base/log/snapshot.ts';
import { type Disk, type DiskDone, DiskError } from '../platform/disk.ts';
import { DiskSteps } from './disk-steps.ts';
import { batchExtent, directorySalt } from './log/batch.ts';
import { LogCompaction } from './log/log-compaction.ts';
import { LogReader, type ReadDone } from './log/log-reader.ts';
import { LogWriter } from './log/log-writer.ts';
import {
  comparePositions,
  encodeSegmentHeader,
  type LogPosition,
  SEGMENT_HEADER_BYTES,
  segmentName,
} from './log/segment.ts';
import type { SegmentRule } from './log/segment-rule.ts';
import type { SegmentTable } from './log/segment-table.ts';
import { SpareSegment } from './log/spare-segment.ts';
import { PersistQueue } from './persist-queue.ts';
import type { SnapshotSink } from './recovery/found-snapshots.ts';
import { LogCheck } from './recovery/log-check.ts';
import type { Recovered } from './recovery/recovered-log.ts';
import { type Recovery, recover, recoverOptions } from './recovery/recovery.ts';
import { diskErrorRefusal, isRefusal, type Refusal } from './recovery/refusal.ts';
import { SnapshotStore } from './snapshot/snapshot-store.ts';
import { clearUnusedDirectory, isUnusedDirectory } from './state/clear-unused.ts';
import { createDirectory, isEmptyDirectory } from './state/create-directory.ts';
import {
  type DurableState,
  type IdentityChange,
  type ImageChanges,
  type NewDirectory,
  stateAfter,
} from './state/hard-state.ts';
import type { StateFiles } from './state/hard-state-files.ts';
import type { StorageStats } from './storage-stats.ts';

/** One round of writing to disk: first the hard state, then a batch of the log. */
interface Round {
  /** The hard state to write; null if it doesn't change. */
  readonly state: DurableState | null;
  readonly batch: boolean;
  /** The last request that this round completes. */
  readonly completes: WalSequence;
  readonly saved: readonly (() => void)[];
}

/**
 * The data directory of a node: its hard state, its log and its snapshots (docs/internals/storage.md).
 *
 * - `load` recovers the directory (recovery/recovery.ts).
 * - `persist` queues a request (persist-queue.ts). `advance` writes one batch at a time: it takes
 *   everything that waits (`nextRound`), saves the hard state if it has changed, and then writes and
 *   syncs the batch (log/log-writer.ts). `onPersisted` reports it.
 * - When the segment is full, the log continues in the next one (`enterNextSegment`).
 *
 * A failed write or sync is final: `onFatal` is called once, perhaps before a call returns, and no
 * other callback after it.
 */
export class Storage {
  readonly recovered: Recovered;
  readonly snapshots: SnapshotStore;
  readonly logCheck: LogCheck;
  /** Called when all write requests up to this sequence number are durable. */
  onPersisted: (sequence: WalSequence) => void = () => {};
  onFatal: (error: DiskError) => void = () => {};
  /**
   * Decides whether the log may take another segment now. The owner may keep the space for a
   * snapshot.
   */
  segmentRule: SegmentRule = ({ freeBytes, missingBytes }) =>
    freeBytes < missingBytes ? 'full' : 'take';

  private readonly disk: Disk;
  private readonly limits: Limits;
  private readonly now: () => number;
  private readonly files: StateFiles;
  private readonly writer: LogWriter;
  private readonly reader: LogReader;
  private readonly segments: SegmentTable;
  private readonly compaction: LogCompaction;
  private readonly spare: SpareSegment;
  private readonly queue = new PersistQueue();
  private readonly steps = new DiskSteps((error) => this.failed(error));
  private readonly counts = { batches: 0, bytes: 0, syncs: 0, lastSyncMs: 0, syncMs: 0 };
  private identityChanges: { change: IdentityChange; done: () => void }[] = [];
  /** The last term given to `saveTerm`. Waiting requests may have earlier ones. */
  private termMin = TERM_ZERO;
  /** Whether the last batch has records. Then no empty batch follows it yet to prove that they were
   *  synced. */
  private dirty: boolean;
  /** The end of the last durable batch with records. */
  private recordsEnd: LogPosition;
  private markWanted = false;
  private busy = false;
  /** A received snapshot must replace the log, but the disk has no space for one more sector. */
  private resetLacksSpace = false;
  /**
   * The log needs another segment, but its space is reserved for a snapshot, which will shorten the
   * log.
   */
  private waitsForReserve = false;
  /** The allocation of the next segment was postponed, perhaps long before the log needs it. */
  private isSpareDeferred = false;
  private closing: (() => void) | null = null;

  /** Whether this is a first start, so that `create` has to create the data directory. */
  static isEmpty(disk: Pick<Disk, 'list'>): boolean {
    return isEmptyDirectory(disk);
  }

  /**
   * Whether no node has voted or acknowledged entries with this directory. Changes nothing.
   * @throws DiskError
   */
  static isUnused(disk: Disk): boolean {
    return isUnusedDirectory(disk);
  }

  /** Empties a directory whose first start never got as far as a vote. @throws DiskError */
  static clearUnused(disk: Disk): void {
    clearUnusedDirectory(disk);
  }

  /** Creates a data directory, durably, in an empty one. @throws DiskError */
  static create(disk: Disk, limits: Limits, directory: NewDirectory): void {
    createDirectory(disk, limits, directory);
  }

  /**
   * Recovers a data directory, and records this start.
   * @param startId random bytes (base/log/start-history.ts)
   * @param now a monotonic clock in milliseconds, for `stats` only
   * @param sink gets the contents of `recovered.snapshot`
   * @returns a refusal if the directory can't be used or the disk fails
   */
  static *load(
    disk: Disk,
    limits: Limits,
    startId: Uint8Array,
    now: () => number = () => 0,
    sink: SnapshotSink | null = null,
  ): Loading<Storage | Refusal> {
    try {
      const recovery = yield* recover(disk, { ...recoverOptions(limits), sink });
      if (isRefusal(recovery)) return recovery;
      recovery.files.countStart(startId, recovery.end);
      return new Storage(disk, limits, now, recovery);
    } catch (error) {
      if (error instanceof DiskError) return diskErrorRefusal(error);
      throw error;
    }
  }

  /** `load` without pauses. */
  static open(...args: Parameters<typeof Storage.load>): Storage | Refusal {
    return loadAtOnce(Storage.load(...args));
  }

  private constructor(disk: Disk, limits: Limits, now: () => number, recovery: Recovery) {
    const { files, recovered } = recovery;
    const salt = directorySalt(files.image.state.directoryId);
    this.disk = disk;
    this.limits = limits;
    this.now = now;
    this.files = files;
    this.recovered = recovered;
    this.dirty = recovery.dirty;
    this.recordsEnd = recovery.end;
    this.segments = recovery.segments;
    this.writer = new LogWriter(recovery, salt);
    const { readAheadBytes } = limits;
    this.reader = new LogReader(disk, recovery.index, salt, readAheadBytes, () => this.writer.end);
    const { segments, steps, writer } = this;
    const failed = (error: DiskError) => steps.fail(error);
    this.snapshots = new SnapshotStore(disk, limits, recovery.snapshots, failed);
    this.snapshots.onRemoved = () => this.retryAllocation();
    this.compaction = new LogCompaction(disk, steps, files, writer, this.snapshots, segments);
    this.logCheck = new LogCheck(disk, files, segments);
    this.spare = new SpareSegment(disk, limits.segmentBytes, (error) => {
      if (error !== null) steps.fail(error);
      else this.advance();
    });
    this.queue.commitIndex = recovered.commitIndex;
  }

  get stats(): StorageStats {
    const syncs = this.counts.syncs + this.files.syncs;
    return { ...this.counts, syncs, segments: this.segments.count };
  }

  /** How long it took to write and sync the last batch. It is cheaper to read here than from `stats`. */
  get lastSyncMs(): number {
    return this.counts.lastSyncMs;
  }

  /** The segments of the log that the next start needs. */
  get listedSegments(): { readonly firstSegment: number; readonly lastSegment: number } {
    return this.files.image;
  }

  /** The durable hard state and identity. */
  get state(): DurableState {
    return this.files.image.state;
  }

  /** `full` if the disk has no space for the next segment. Requests that fit into the current one are
   *  still written; the others wait until `retryAllocation` succeeds. */
  get space(): 'ok' | 'full' {
    return this.spare.lacksSpace || this.resetLacksSpace ? 'full' : 'ok';
  }

  /**
   * Whether the next segment could not be allocated, so that `retryAllocation` should be called
   * regularly. Writes can't be relied on to retry it, because a leader may hold back all commands until
   * there is space.
   */
  get wantsSpace(): boolean {
    return this.space === 'full' || this.isSpareDeferred;
  }

  /** Whether the log can't grow before `retryAllocation` succeeds. */
  get isBlocked(): boolean {
    return (this.space === 'full' || this.waitsForReserve) && this.needsNextSegment();
  }

  /** The free space on the disk; Infinity: unknown. */
  get freeBytes(): number {
    return this.disk.freeBytes();
  }

  /**
   * The length of the log, with the segment that is allocated in advance, and of the snapshots.
   * Copies of corrupt files don't count, because the node doesn't remove them.
   */
  get ownBytes(): number {
    return this.segments.bytes + this.spare.bytes + this.snapshots.bytes;
  }

  /** How much still fits into the current segment of the log. */
  get segmentFreeBytes(): number {
    return this.writer.freeBytes;
  }

  /** How much space the next segment of the log still needs. */
  get nextSegmentBytes(): number {
    return this.spare.missingBytes;
  }

  retryAllocation(): void {
    if (this.steps.ended || this.closing !== null) return;
    // Replacing the log with a snapshot needs one sector, and frees the space of the old log.
    if (this.resetLacksSpace) {
      this.resetLacksSpace = false;
      this.advance();
    } else {
      this.allocateSpare();
    }
  }

  /** Allocates the next segment, if the rule allows it. */
  private allocateSpare(): void {
    const { spare } = this;
    if (spare.state !== 'none' && spare.state !== 'full') return;
    const isWaiting = this.needsNextSegment();
    const { missingBytes } = spare;
    const verdict = this.segmentRule({ freeBytes: this.disk.freeBytes(), missingBytes, isWaiting });
    this.isSpareDeferred = verdict === 'wait';
    this.waitsForReserve = isWaiting && this.isSpareDeferred;
    if (verdict === 'take') spare.allocate();
    else if (verdict === 'full') spare.postpone();
  }

  /** Makes the request durable after all earlier ones. `onPersisted` reports it. */
  persist(request: Persist): void {
    for (const { record } of request.entries) {
      const extent = batchExtent(record.length);
      assert(extent <= this.limits.batchBytesMax, () => `a record of ${record.length} bytes`);
    }
    for (const needless of this.queue.push(request)) this.snapshots.forget(needless);
    this.advance();
  }

  /** Makes the change of the node's identity durable, then calls back. */
  saveIdentity(change: IdentityChange, done: () => void): void {
    this.identityChanges.push({ change, done });
    this.advance();
  }

  /** Makes a term durable ahead of the requests that wait for space, then calls back. */
  saveTerm(term: Term, done: () => void): void {
    assert(term >= this.termMin, () => `term ${term} goes back`);
    this.termMin = term;
    this.saveIdentity({}, done);
  }

  /**
   * Reads and verifies the durable entries [from, to]. It may return fewer: it stops at the entry that
   * reaches `bytesMax`, and already at half of that if it would have to read from the disk again.
   * @param termAt the term of each requested entry, by which versions that were truncated are skipped;
   *   0 if the log no longer has the entry
   */
  readEntries(
    from: Index,
    to: Index,
    bytesMax: number,
    termAt: (at: Index) => Term,
    done: ReadDone,
  ): void {
    this.reader.read({ from, to, bytesMax, termAt, done });
  }

  /** The last entry before the log. Entries up to here are in a snapshot only. */
  get base(): LogPoint {
    return this.writer.log.base;
  }

  /** The last entry of the log, perhaps not durable yet. */
  get lastIndex(): Index {
    return this.writer.log.lastIndex;
  }

  /** The approximate length of the durable log after this entry, in bytes. */
  logBytesBehind(at: Index): number {
    if (at >= this.writer.log.lastIndex) return 0;
    return this.reader.index.bytesBehind(at, this.writer.end);
  }

  /**
   * Removes the first segments of the log if all of their entries are up to `upTo`. A durable snapshot
   * must cover them. Calls back, perhaps at once, when the files have been removed.
   */
  compact(upTo: Index, done: () => void): void {
    this.compaction.request(upTo, () => {
      done();
      this.retryAllocation();
    });
    this.advance();
  }

  /** The length of the segments that the log wouldn't need any more after a snapshot at `upTo`. */
  bytesBefore(upTo: Index): number {
    return this.segments.bytesBefore(upTo);
  }

  /** The length of the segments that the log would still need after a snapshot at `upTo`, including the
   *  one that is allocated in advance. */
  bytesAfter(upTo: Index): number {
    return this.segments.bytes + this.spare.bytes - this.bytesBefore(upTo);
  }

  /** Whether records were written since the last mark, the empty batch that proves that they were
   *  synced. */
  get dirtySinceMark(): boolean {
    return this.dirty;
  }

  /**
   * Writes an empty batch after the last records. It proves that they were synced, so that
   * corruption in them can't be mistaken for a half-written tail. Call it when nothing has been
   * written for a while.
   * @param commitIndex a committed entry that is durable here, so that the next start knows it too
   */
  writeMark(commitIndex: Index = INDEX_ZERO): void {
    if (commitIndex > this.queue.commitIndex) this.queue.commitIndex = commitIndex;
    this.markWanted = true;
    this.advance();
  }

  /** Whether the hard state's mark lies after all records. */
  get isEndSaved(): boolean {
    return comparePositions(this.files.image.mark, this.recordsEnd) >= 0;
  }

  /**
   * Saves the end of the log in the hard state, so that the next start notices if the log has lost it.
   * Batches are written meanwhile. Does nothing while the hard state is being written: ask `isEndSaved`
   * again later.
   */
  saveEnd(): void {
    if (this.isEndSaved || this.files.isWriting || this.steps.ended) return;
    if (this.closing === null)
      this.files.saveMark(
        this.writer.end,
        this.timed(() => {}),
      );
  }

  /** Completes all requests, writes a mark and closes the files. Requests that wait for space on a full
   *  disk are dropped: they were never reported as durable. */
  close(done: () => void): void {
    assert(this.closing === null, () => 'closed twice');
    this.closing = done;
    this.markWanted = true;
    this.advance();
  }

  /** Starts the next disk operation, unless one is in progress. */
  private advance(): void {
    if (this.busy || this.steps.ended) return;
    if (this.queue.resetIsNext && !this.resetLacksSpace) {
      this.replaceLog();
      return;
    }
    if (this.compaction.isRequested) {
      this.compactNext();
      return;
    }
    const waitsForSpace = this.needsNextSegment();
    if (waitsForSpace && this.spare.state === 'ready') {
      this.enterNextSegment();
      return;
    }
    if (waitsForSpace && this.spare.state === 'none') this.allocateSpare();
    // Check again: an allocation that failed at once has already called `advance`, which may have started
    // an operation.
    if (this.busy || this.steps.ended) return;
    const round = this.nextRound();
    const allocating = waitsForSpace && this.spare.state === 'allocating';
    if (round !== null) this.carryOut(round);
    else if (this.closing !== null && !allocating) this.finishClose(this.closing);
  }

  private needsNextSegment(): boolean {
    if (this.queue.isEmpty && !(this.markWanted && this.dirty)) return false;
    return this.queue.nextRecordBytes > this.writer.freeBytes;
  }

  private nextRound(): Round | null {
    this.writer.begin(this.limits.batchBytesMax);
    const filled = this.queue.fill(this.writer);
    const changes = this.identityChanges;
    const mark = !filled.any && this.markWanted && this.dirty && this.writer.freeBytes >= 0;
    if (!filled.any) this.markWanted = false;
    if (!filled.any && !mark && changes.length === 0) return null;
    this.identityChanges = [];
    return {
      state: this.stateAfter(
        filled.hardState,
        changes.map(({ change }) => change),
      ),
      // A request that only raises the commit index still needs a batch, because the batch header stores
      // that index.
      batch: this.writer.batch.records > 0 || mark || (filled.any && filled.hardState === null),
      completes: filled.completes,
      saved: changes.map(({ done }) => done),
    };
  }

  private carryOut(round: Round): void {
    this.busy = true;
    const finish = () => this.finish(round);
    const writeBatch = () => (round.batch ? this.writeBatch(finish) : finish());
    if (round.state === null) writeBatch();
    else this.save({ state: round.state }, writeBatch);
  }

  private save(changes: ImageChanges, next: () => void): void {
    this.files.save({ mark: this.writer.end, ...changes }, this.timed(next));
  }

  /** The callback for a write of the hard state that begins now. */
  private timed(next: () => void): DiskDone {
    const startedMs = this.now();
    return this.steps.before(() => {
      this.counts.syncMs += this.now() - startedMs;
      next();
    });
  }

  private writeBatch(next: () => void): void {
    const startedMs = this.now();
    const { records } = this.writer.batch;
    const written = this.steps.before(() => {
      this.dirty = records > 0;
      if (this.dirty) this.recordsEnd = this.writer.end;
      this.counts.lastSyncMs = this.now() - startedMs;
      this.counts.syncMs += this.counts.lastSyncMs;
      next();
    });
    this.counts.batches++;
    this.counts.syncs++;
    this.counts.bytes += this.writer.write(this.queue.commitIndex, written);
  }

  /** Reports the requests that a round of writing has made durable. New requests from the callbacks go
   *  into the next round. */
  private finish(round: Round): void {
    if (round.completes !== NO_SEQUENCE) this.onPersisted(round.completes);
    for (const done of round.saved) done();
    this.busy = false;
    this.advance();
    this.prepareSpare(round.batch);
  }

  /** Continues the log in the spare segment. Its new name becomes durable, and then the hard state
   *  lists it, before the first batch is written there. */
  private enterNextSegment(): void {
    this.busy = true;
    const { segmentBytes } = this.limits;
    const header = this.writer.nextHeader(this.state.directoryId, segmentBytes);
    const { segmentId } = header;
    const name = segmentName(segmentId);
    const mark = { segmentId, offset: SEGMENT_HEADER_BYTES };
    const renamed = this.steps.before(() => {
      this.save({ lastSegment: segmentId, mark }, () => {
        this.writer.enter(this.disk.open(name), segmentBytes);
        this.busy = false;
        this.advance();
        this.prepareSpare(true);
      });
    });
    this.spare.take(encodeSegmentHeader(header), name, renamed);
  }

  /** Replaces the log with a received snapshot. */
  private replaceLog(): void {
    this.busy = true;
    const { reset, hardState } = this.queue.takeReset();
    const state = this.stateAfter(hardState, []);
    const done = () => {
      this.dirty = false;
      const completes = this.queue.settleReset();
      this.finish({ state: null, batch: true, completes, saved: [] });
    };
    const replace = this.steps.before(() =>
      this.compaction.replaceLog(reset, done, () => this.postponeReset()),
    );
    if (state === null) replace(null);
    else this.save({ state }, () => replace(null));
  }

  /** Postpones replacing the log with a snapshot, because the disk is full. Frees the space of the spare
   *  segment, and tries again. */
  private postponeReset(): void {
    this.queue.putBackReset();
    this.resetLacksSpace = true;
    this.busy = false;
    this.spare.giveUp();
    this.advance();
  }

  private compactNext(): void {
    this.busy = true;
    this.compaction.runNext(() => {
      this.busy = false;
      this.advance();
    });
  }

  /** Allocates the next segment in advance while the log grows. */
  private prepareSpare(grown: boolean): void {
    if (grown && this.spare.state === 'none' && this.closing === null) this.allocateSpare();
  }

  /** Saves the end of the log in the hard state, so that the next start notices if the last batch
   *  has become zeros. Then closes the files. */
  private finishClose(done: () => void): void {
    this.busy = true;
    const closeFiles = () => {
      this.files.close();
      this.writer.close();
      this.reader.close();
      this.steps.ended = true;
      done();
    };
    const stop = () =>
      this.spare.close(() => this.snapshots.stop(() => this.compaction.stop(closeFiles)));
    if (comparePositions(this.files.image.mark, this.writer.end) === 0) stop();
    else this.save({}, stop);
  }

  private stateAfter(
    hardState: HardState | null,
    changes: readonly IdentityChange[],
  ): DurableState | null {
    if (hardState === null && changes.length === 0) return null;
    return stateAfter(this.state, inTermAtLeast(hardState ?? this.state, this.termMin), changes);
  }

  private failed(error: DiskError): void {
    this.reader.close();
    this.snapshots.stop(() => {});
    this.compaction.stop(() => {});
    this.onFatal(error);
  }
}
