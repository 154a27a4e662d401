import type { Limits } from '../../base/limits.ts';
import type { Index } from '../../base/log/ids.ts';
import type { StateView } from '../../kv/state-view.ts';
import { LOW_SHARE } from '../../protocol/problems.ts';
import type { SegmentRequest, SegmentRule } from '../../storage/log/segment-rule.ts';
import type { Storage } from '../../storage/storage.ts';
import type { Turns } from '../turns.ts';

/** How often the free disk space is measured. It can change at any time, because other programs may use
 *  the same disk. */
const MEASURE_MS = 500;
/** The usable size of the disk is the highest of this many samples, because a file that is being removed
 *  counts neither as used nor as free. */
const SAMPLES = 3;
/**
 * The disk must hold this multiple of a snapshot: two, because the old one stays until the new one is
 * verified, and a quarter for the log that grows while the new one is written.
 */
const SNAPSHOTS = 2.25;
/** A snapshot may be longer than estimated by this factor. */
const OVERSHOOT = 1.1;
/** The disk must hold this many segments: the one that the log is filling, and the next one. */
const SEGMENTS = 2;
/** A snapshot may be as short as this fraction of its estimate. */
const ESTIMATE_SHARE = 0.75;
/** The fraction of a segment that must stay free for writes in flight. */
const MARGIN_SHARE = 0.25;
/** Commands wait at most this long for a snapshot to free space. After that, the disk may be broken. */
const WAIT_MS_MAX = 10_000;
/** When no snapshot can shorten the log, this fraction of its last segment is reserved for commands that
 *  delete data. */
const DELETES_SHARE = 0.5;
/** The usable bytes that a node reports when its log has space only for deletes. */
export const SPACE_FOR_DELETES = 1;

/** Whether the data is so near the limit of the disks that a burst of writes may reach it. */
export const isShortOf = (growthBytes: number, dataBytes: number): boolean =>
  growthBytes <= LOW_SHARE * dataBytes;

/**
 * Divides the disk between log and snapshots, so that the log can always be shortened.
 *
 * Deletes need space too: they are entries of the log. It only gets shorter once a snapshot covers
 * it. So a node must never fill its disk so far that neither another segment nor another snapshot
 * fits. It keeps that space in three ways:
 *
 * - The log takes another segment only if that leaves space for a snapshot (`decideOnSegment`).
 * - A snapshot must free enough of the log for the one after it (`leavesSpace`).
 * - The data may only grow as long as two snapshots of it and two segments fit (`growthOn`). The
 *   leader refuses commands that need more (growth-limit.ts).
 *
 * When the reserve would have to be touched, a snapshot is taken early (`needsSnapshot`), and old
 * files go (snapshots/early-compaction.ts).
 *
 * The data may outgrow the disk anyway, for example if other programs take the space. Then no snapshot
 * fits until keys are deleted, so the node keeps space for those deletes and for the snapshot after them
 * (`hasSpaceOnlyForDeletes`, `wouldWasteReserve`).
 */
export class DiskHeadroom {
  private readonly storage: Storage;
  private readonly machine: StateView;
  private readonly turns: Turns;
  private readonly segmentBytes: number;
  /** The most bytes by which the log in memory can be ahead of the log on disk. */
  private readonly unstoredBytesMax: number;
  /** The free space at the last measurement; Infinity: unknown. */
  freeBytes = Number.POSITIVE_INFINITY;
  /** The result of `isShortOf` for this node's disk, at the last measurement. */
  isShort = false;
  /** When to measure the free disk space again. */
  nextDeadlineMs = 0;
  /**
   * How much of the disk the node can use. That includes its own files, because it can remove old
   * ones.
   */
  diskBytes = Number.POSITIVE_INFINITY;
  /** Whether the next log segment is waiting for a snapshot or for the removal of old files to free
   *  space. */
  private isFreeingSpace = false;
  /** Since when commands have waited for space to be freed; Infinity if they aren't waiting. */
  private waitingSinceMs = Number.POSITIVE_INFINITY;
  private samples: readonly number[] = [];
  private nextSampleMs = 0;
  /** The snapshot being written; null: none is. */
  writing: { readonly index: Index; readonly writtenBytes: number } | null = null;
  /**
   * The free space that wasn't enough for the last snapshot. Infinity: no space would have helped, because
   * the snapshot didn't load when it was verified. null: it didn't fail.
   */
  failedWithBytes: number | null = null;

  constructor(storage: Storage, machine: StateView, turns: Turns, limits: Limits) {
    this.storage = storage;
    this.machine = machine;
    this.turns = turns;
    this.segmentBytes = limits.segmentBytes;
    this.unstoredBytesMax = limits.logWindowBytesMax + limits.uncommittedBytesMax;
    storage.segmentRule = (request) => this.decideOnSegment(request);
  }

  /** Requests a new measurement of the free space, because the node has just taken or freed some. */
  changed(): void {
    this.nextDeadlineMs = 0;
    this.turns.soon();
  }

  /** Measures the free space if it is time to. */
  run(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs) return;
    this.nextDeadlineMs = nowMs + MEASURE_MS;
    this.freeBytes = this.storage.freeBytes;
    this.isShort = isShortOf(this.growthOn(this.diskBytes), this.machine.dataBytes);
    if (nowMs < this.nextSampleMs) return;
    this.nextSampleMs = nowMs + MEASURE_MS;
    this.samples = [this.freeBytes + this.storage.ownBytes, ...this.samples.slice(0, SAMPLES - 1)];
    this.diskBytes = Math.max(...this.samples);
  }

  /**
   * The size that this node reports to the leader: `diskBytes`, SPACE_FOR_DELETES, or 0 if the log has
   * no space at all.
   */
  get usableBytes(): number {
    if (this.storage.space === 'full') return 0;
    return this.hasSpaceOnlyForDeletes ? SPACE_FOR_DELETES : this.diskBytes;
  }

  /** Whether the log's remaining space must be kept for deletes: it has used almost all the space that it
   *  may take, and no snapshot can shorten it. */
  private get hasSpaceOnlyForDeletes(): boolean {
    const { nextSegmentBytes, segmentFreeBytes } = this.storage;
    if (nextSegmentBytes === 0 || segmentFreeBytes >= DELETES_SHARE * this.segmentBytes)
      return false;
    const freeBytes = this.expectedFreeBytes + (this.writing?.writtenBytes ?? 0);
    if (freeBytes >= nextSegmentBytes + this.afterDeletesBytes) return false;
    return !this.maySnapshot(freeBytes) && !this.hasOldFiles;
  }

  /** The space that a snapshot needs once deletes have shrunk the data to what the disk can hold. */
  private get afterDeletesBytes(): number {
    return OVERSHOOT * Math.min(this.allowedBytes, this.machine.snapshotBytes);
  }

  /** Whether a snapshot now would take more space than it frees, and leave too little for one after
   *  deletes. */
  get wouldWasteReserve(): boolean {
    const { machine, storage } = this;
    const { snapshotBytes } = machine;
    if (snapshotBytes <= OVERSHOOT * this.allowedBytes) return false;
    const logBytes = storage.bytesAfter(machine.lastApplied) + storage.nextSegmentBytes;
    const replacedBytes = storage.snapshots.newest?.bytes ?? 0;
    const takesMore = snapshotBytes > replacedBytes + storage.bytesBefore(machine.lastApplied);
    return takesMore && snapshotBytes + logBytes + this.afterDeletesBytes > this.diskBytes;
  }

  /**
   * Whether the next snapshot can be expected to succeed with this much free space. After a failure, that
   * takes clearly more space than before, or the log could wait for ever.
   */
  private maySnapshot(freeBytes: number): boolean {
    const { failedWithBytes } = this;
    const { snapshotBytes } = this.machine;
    const neededBytes =
      failedWithBytes === null
        ? ESTIMATE_SHARE * snapshotBytes
        : OVERSHOOT * Math.max(snapshotBytes, failedWithBytes);
    return freeBytes >= neededBytes && !this.wouldWasteReserve;
  }

  /** Whether a member with this much usable free space is enough for snapshots of the current data. */
  holdsData(diskBytes: number): boolean {
    return OVERSHOOT * this.allowedOn(diskBytes) >= this.machine.snapshotBytes;
  }

  /** The largest snapshot size for which this node's disk has space. */
  private get allowedBytes(): number {
    return this.allowedOn(this.diskBytes);
  }

  private allowedOn(diskBytes: number): number {
    return Math.max(0, diskBytes - SEGMENTS * this.segmentBytes) / SNAPSHOTS;
  }

  /**
   * By how many bytes the data may grow on a member with this much usable disk space; 0: not at all.
   * All members have the same data.
   */
  growthOn(diskBytes: number): number {
    return Math.max(0, this.marginOn(diskBytes));
  }

  /** By how many bytes the data may grow on a disk of this size; negative if there is too much data
   *  already.
   *  @param reserveShare allows this share of the data in addition; it must be below `OVERSHOOT` */
  marginOn(diskBytes: number, reserveShare = 0): number {
    return (1 + reserveShare) * this.allowedOn(diskBytes) - this.machine.snapshotBytes;
  }

  /** By how many bytes the data may grow on this node. */
  get growthBytes(): number {
    return this.growthOn(this.usableBytes);
  }

  /**
   * Whether a leader should make commands wait, because its log is about to be full but will be compacted
   * soon. If the leader kept appending, its log and those of the followers would stall as if their disks
   * were broken.
   * @param bytes the size of the command, plus that of the uncommitted ones
   */
  mustWait(bytes: number, nowMs: number): boolean {
    const marginBytes = MARGIN_SHARE * this.segmentBytes;
    if (!this.isFreeingSpace || this.storage.segmentFreeBytes >= bytes + marginBytes) {
      this.waitingSinceMs = Number.POSITIVE_INFINITY;
      return false;
    }
    this.waitingSinceMs = Math.min(this.waitingSinceMs, nowMs);
    return nowMs - this.waitingSinceMs < WAIT_MS_MAX;
  }

  /**
   * Whether the data can't grow much more.
   * @param isAlready whether space was low before. Then the threshold is higher, so the result doesn't
   *   flap.
   */
  isLow(isAlready: boolean): boolean {
    const share = isAlready ? 1.2 * LOW_SHARE : LOW_SHARE;
    const { growthBytes } = this;
    return growthBytes === 0 || growthBytes < share * this.machine.dataBytes;
  }

  /** Whether the next segment would take space that a snapshot may need. */
  get isTight(): boolean {
    return this.lacks(0);
  }

  /**
   * Whether the log may soon have to wait for a snapshot to free space. Then the node must not apply
   * entries before they are stored. A snapshot waits until its last entry is stored, so it would never
   * finish if that entry no longer fit on the disk.
   */
  get mayWaitForSnapshot(): boolean {
    return this.storage.space === 'ok' && this.lacks(this.unstoredBytesMax);
  }

  /** Whether the disk lacks space for these bytes besides the next segment and the next snapshot. */
  private lacks(bytes: number): boolean {
    const { expectedFreeBytes, reservedBytes, storage } = this;
    if (expectedFreeBytes === Number.POSITIVE_INFINITY) return false;
    return expectedFreeBytes < storage.nextSegmentBytes + reservedBytes + bytes;
  }

  /**
   * Whether the disk would still have space for another snapshot while it holds a snapshot at this entry
   * and the log after it.
   * @param moreBytes additional space that the log takes until then
   */
  leavesSpace(index: Index, moreBytes = 0): boolean {
    const keptBytes = this.machine.snapshotBytes + this.storage.bytesAfter(index) + moreBytes;
    return keptBytes + this.largestSnapshotBytes <= this.diskBytes;
  }

  /**
   * The largest size that the next snapshot may have: the data can still grow as far as `growthOn`
   * allows.
   */
  private get largestSnapshotBytes(): number {
    return OVERSHOOT * Math.max(this.allowedBytes, this.machine.snapshotBytes);
  }

  /** The space that the next snapshot may still need. */
  private get reservedBytes(): number {
    return Math.max(0, this.largestSnapshotBytes - (this.writing?.writtenBytes ?? 0));
  }

  /** The free space once all changes to the node's own files have reached the disk. */
  private get expectedFreeBytes(): number {
    return Math.max(0, this.diskBytes - this.storage.ownBytes);
  }

  /** Whether a snapshot should be taken early, because it would free space. */
  get needsSnapshot(): boolean {
    if (!this.isTight) return false;
    const mayFit = this.expectedFreeBytes >= ESTIMATE_SHARE * this.machine.snapshotBytes;
    return mayFit && this.wouldFree;
  }

  /** Whether a snapshot now would free space, either by covering log segments or by replacing a much
   *  larger snapshot. */
  private get wouldFree(): boolean {
    const { machine, storage } = this;
    const { newest } = storage.snapshots;
    if (newest !== null && newest.index >= machine.lastApplied) return false;
    const shrunkBytes = (newest?.bytes ?? 0) - machine.snapshotBytes;
    return storage.bytesBefore(machine.lastApplied) > 0 || shrunkBytes >= this.segmentBytes / 2;
  }

  /** Decides whether the log may allocate another segment. The log must leave space for a snapshot,
   *  unless it can't grow otherwise and no snapshot would help. */
  private decideOnSegment({
    freeBytes,
    missingBytes,
    isWaiting,
  }: SegmentRequest): ReturnType<SegmentRule> {
    const { writing } = this;
    const isUnlimited = freeBytes === Number.POSITIVE_INFINITY;
    this.isFreeingSpace = false;
    if (isUnlimited) return 'take';
    const sparesNext = writing === null || this.leavesSpace(writing.index, missingBytes);
    if (sparesNext && freeBytes >= missingBytes + this.reservedBytes) return 'take';
    // Completed segments count as space to be freed even if they aren't applied yet: a snapshot can begin
    // as soon as this node has applied the first entry of the current segment.
    const hasMore = this.wouldFree || this.storage.bytesBefore(this.storage.lastIndex) > 0;
    const willFree = hasMore && this.maySnapshot(freeBytes);
    // If no snapshot will free space and the segment already fits, waiting only helps if the removal of
    // old files frees even more.
    const wantedBytes = willFree ? missingBytes : Math.max(missingBytes, freeBytes + 1);
    if (writing !== null || willFree || this.isFreeing(wantedBytes)) {
      // Measure again at once, because the space must be freed before the current segment is full.
      this.changed();
      this.isFreeingSpace = true;
      return 'wait';
    }
    if (freeBytes < missingBytes) return 'full';
    return isWaiting ? 'take' : 'wait';
  }

  /** Whether this many bytes will be free once the node has removed its old files. */
  private isFreeing(bytes: number): boolean {
    const { expectedFreeBytes } = this;
    return this.hasOldFiles || (Number.isFinite(expectedFreeBytes) && expectedFreeBytes >= bytes);
  }

  /** Whether files still exist that the newest snapshot has made unnecessary. */
  private get hasOldFiles(): boolean {
    const { storage } = this;
    const { newest, hasOlder } = storage.snapshots;
    return newest !== null && (hasOlder || storage.bytesBefore(newest.index) > 0);
  }
}
