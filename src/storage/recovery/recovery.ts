import type { Limits } from '../../base/limits.ts';
import type { Loading } from '../../base/loading.ts';
import { INDEX_ZERO } from '../../base/log/ids.ts';
import type { Disk, DiskFile } from '../../platform/disk.ts';
import { type BatchHeader, batchExtent, type Chain } from '../log/batch.ts';
import { type LogIndex, ROW_EVERY_BYTES } from '../log/log-index.ts';
import { LogOutline } from '../log/log-outline.ts';
import { isZero } from '../log/sectors.ts';
import {
  decodeSegmentHeader,
  type LogPosition,
  SEGMENT_HEADER_BYTES,
  segmentIdOf,
  segmentName,
} from '../log/segment.ts';
import type { SegmentTable } from '../log/segment-table.ts';
import { snapshotName } from '../snapshot/snapshot-file.ts';
import type { ReadSnapshotFile } from '../snapshot/snapshot-reader.ts';
import { type DurableState, SLOT_NAMES, type StateImage } from '../state/hard-state.ts';
import { readSlots, type SlotsRead, StateFiles } from '../state/hard-state-files.ts';
import { type Corruption, isCorruption } from './corruption.ts';
import { finishInstall } from './finish-install.ts';
import {
  compareWithLog,
  type FoundSnapshots,
  findSnapshots,
  type SnapshotSink,
  syncSnapshots,
  tidySnapshots,
} from './found-snapshots.ts';
import { LogScanner, manifestOf, type ScannedSegment } from './log-scanner.ts';
import { FoundLog, type Recovered, type RemovedCorruption } from './recovered-log.ts';
import { contradicted, isRefusal, type Refusal, refusal, UNLOADABLE_REMEDY } from './refusal.ts';
import { repairShortSegment } from './short-segment.ts';
import { becomeSuspect } from './suspect-mode.ts';

/** What `Storage` needs after a recovery. */
export interface Recovery {
  readonly files: StateFiles;
  readonly recovered: Recovered;
  /** The intact snapshots, oldest first. */
  readonly snapshots: readonly ReadSnapshotFile[];
  readonly log: LogOutline;
  readonly index: LogIndex;
  readonly segments: SegmentTable;
  readonly chain: Chain;
  readonly segment: DiskFile;
  readonly segmentBytes: number;
  /** Where the next batch goes. Everything before it is durable. */
  readonly end: LogPosition;
  /** Whether the last batch has records. Then no empty batch follows it yet to prove that they were
   *  synced. */
  readonly dirty: boolean;
}

/**
 * One start repairs at most two faults: a corrupt log, and then a missing snapshot that the rest of the
 * log needs.
 */
const CORRUPTIONS_MAX = 2;

/**
 * Recovers a data directory: reads the hard state, the snapshots and the log, and truncates a
 * half-written tail. When it returns, everything that it found has been synced again.
 *
 * If the log is corrupt, or a crash interrupted the installation of a snapshot, it repairs the log
 * durably and starts over. So a crash during recovery needs no special case.
 * @throws DiskError
 */
export function* recover(disk: Disk, options: RecoverOptions): Loading<Recovery | Refusal> {
  let removed: RemovedCorruption | null = null as RemovedCorruption | null;
  let finishedInstall = false;
  let hadWrongState = false;
  for (let corruptions = 0; ;) {
    const slots = readSlots(disk);
    if (isRefusal(slots)) return slots;
    const unfit = findUnfit(disk, slots.image);
    if (unfit !== null) return unfit;
    hadWrongState = slots.image.state.distrustedFrom > 0;
    const snapshots = yield* findSnapshots(disk, slots.image.state, options.sink);
    if (isRefusal(snapshots)) return snapshots;
    const found = yield* recoverLog(disk, slots, snapshots, options);
    if (found === 'resized') continue;
    if (found === 'installed') {
      finishedInstall = removed === null;
      continue;
    }
    if (isRefusal(found)) return found;
    if (isCorruption(found)) {
      if (++corruptions > CORRUPTIONS_MAX) {
        const what = `${found.what}; the log is corrupt again right after its repair`;
        return refusal('rot', found.file, found.offset, what);
      }
      const kept = becomeSuspect(disk, slots, found, options.segmentBytes);
      if (isRefusal(kept)) return kept;
      const { goodIndex, cut } = found;
      removed = {
        ...(removed ?? found),
        goodIndex,
        cut,
        kept: [...(removed?.kept ?? []), ...kept],
      };
    } else {
      return {
        ...found,
        recovered: { ...found.recovered, corruption: removed, finishedInstall, hadWrongState },
      };
    }
  }
}

export interface RecoverOptions {
  /** The size of a new first segment, if nothing of the log is intact. */
  readonly segmentBytes: number;
  /** The bytes of log between two rows of the log's index. */
  readonly rowEveryBytes?: number;
  /** Gets the contents of the newest snapshot. */
  readonly sink?: SnapshotSink | null;
}

/** The recovery options for these limits. The log's index also measures when the next snapshot is due, so
 *  it must have several rows between two snapshots. */
export function recoverOptions({ segmentBytes, snapshotLogBytesMin }: Limits): RecoverOptions {
  const rowEveryBytes = Math.min(ROW_EVERY_BYTES, Math.ceil(snapshotLogBytesMin / 4));
  return { segmentBytes, rowEveryBytes };
}

/** Why the directory must not be used, whatever its log contains; null if it may. */
export function findUnfit(disk: Disk, image: StateImage): Refusal | null {
  if (image.lastSegment < image.firstSegment) {
    return refusal('state', SLOT_NAMES[0], 0, 'the hard state lists no segment of the log');
  }
  const { contradictedAt, name } = image.state;
  if (contradictedAt > 0) return contradicted(name, contradictedAt);
  return findDisowned(image.state) ?? findStraySegment(disk, image.lastSegment);
}

/** @returns `installed` if it has finished the installation of a snapshot, or `resized` if it has repaired
 *    a short segment: then the log must be read again. */
function* recoverLog(
  disk: Disk,
  slots: SlotsRead,
  snapshots: FoundSnapshots,
  { rowEveryBytes = ROW_EVERY_BYTES, segmentBytes }: RecoverOptions,
): Loading<Recovery | 'installed' | 'resized' | Corruption | Refusal> {
  const { image } = slots;
  const log = new LogOutline();
  const found = new FoundLog(log, rowEveryBytes);
  const scanner = new LogScanner(disk, manifestOf(image), log, found);
  const bytes = (image.lastSegment - image.firstSegment) * segmentBytes;
  let last = scanner.scan(image.firstSegment);
  for (let id = image.firstSegment; id < image.lastSegment; id++) {
    if (isRefusal(last) || isCorruption(last)) return last;
    found.index.endSegment(id, last.end.offset);
    yield { part: 'log', readBytes: (id - image.firstSegment) * segmentBytes, bytes };
    last = scanner.scan(id + 1);
  }
  if (isRefusal(last) || isCorruption(last)) return last;
  const fit = compareWithLog(log, snapshots);
  if (fit === 'gap') return classifyGap(image, log, snapshots);
  syncSnapshots(disk, snapshots);
  if (fit === 'unfinished') {
    finishInstall(disk, slots, scanner.chain, snapshots.good.at(-1)!.snapshot);
    return 'installed';
  }

  const files = StateFiles.settle(disk, slots);
  dropStraySegments(disk, image);
  if (last.bytes.length < last.header.segmentBytes) {
    files.close();
    repairShortSegment(disk, last.header, last.bytes);
    return 'resized';
  }
  const kept = tidySnapshots(disk, snapshots, log, image.state.incarnation);
  if (isRefusal(kept)) {
    files.close();
    return kept;
  }
  const segment = disk.open(segmentName(image.lastSegment));
  settleLog(segment, last, found.lastBatch);
  return {
    files,
    recovered: found.summary(last, kept),
    snapshots: kept.good,
    log,
    index: found.index,
    segments: found.segments,
    chain: scanner.chain,
    segment,
    segmentBytes: Math.max(segment.size(), last.header.segmentBytes),
    end: { segmentId: image.lastSegment, offset: last.end.offset },
    dirty: found.lastBatch !== null && found.lastBatch.records > 0,
  };
}

/**
 * Decides what to do if the log begins after entries that no intact snapshot has. A corrupt snapshot
 * counts as corruption, and the leader has to send everything again. A missing snapshot refuses the
 * start, because the operator may be able to put it back. So does a snapshot that was wrong when it was
 * written: the other members probably have the same bug, so there may be no leader to repair this node.
 */
export function classifyGap(
  image: StateImage,
  log: LogOutline,
  { corrupt }: FoundSnapshots,
): Corruption | Refusal {
  const { index: at } = log.base;
  const unloadable = corrupt.find(({ hasRightChecksums }) => hasRightChecksums);
  if (unloadable !== undefined) {
    const what = `the snapshot doesn't load (${unloadable.what}), and the log begins after entry ${at}`;
    return { ...refusal('rot', unloadable.file, 0, what), remedy: UNLOADABLE_REMEDY };
  }
  const first = corrupt[0];
  if (first === undefined && !image.state.suspect) {
    const what = `the log begins after entry ${at}, and the snapshot of the entries before is missing`;
    return refusal('missing', snapshotName(at), 0, what);
  }
  const why =
    first === undefined ? 'the snapshot is missing' : `the snapshot is corrupt: ${first.what}`;
  const file = first?.file ?? snapshotName(at);
  const what = `${why}; the log begins after entry ${at} and can't be used without it`;
  return { file, offset: 0, what, goodIndex: INDEX_ZERO, cut: null };
}

/**
 * Truncates a half-written tail: it becomes zeros again, durably, before anything is written there.
 * Otherwise another crash could leave a mixture of both. The last intact batch is written and synced
 * again, because it may have been read from the page cache after its sync had failed.
 */
function settleLog(segment: DiskFile, last: ScannedSegment, lastBatch: BatchHeader | null): void {
  const { end, bytes, header } = last;
  if (end.kind === 'torn') {
    segment.writeSync(end.offset, new Uint8Array(end.endOffset - end.offset));
  }
  if (lastBatch !== null && lastBatch.segmentId === header.segmentId) {
    const to = lastBatch.offset + batchExtent(lastBatch.bodyBytes);
    segment.writeSync(lastBatch.offset, bytes.subarray(lastBatch.offset, to));
  }
  segment.syncSync();
}

/**
 * Looks for a segment that the hard state doesn't list yet, but that has batches. A crash during the
 * change to the next segment leaves an empty one. With batches in it, the hard state is an old copy.
 */
function findStraySegment(disk: Disk, lastSegment: number): Refusal | null {
  for (const name of segmentsAfter(disk, lastSegment)) {
    const file = disk.open(name);
    const bytes = file.readSync(0, file.size());
    file.close();
    const from = Math.min(SEGMENT_HEADER_BYTES, bytes.length);
    if (isZero(bytes, from, bytes.length)) continue;
    const known = typeof decodeSegmentHeader(bytes) === 'object';
    const what = `the segment has ${known ? 'batches' : 'data'}, but the hard state doesn't list it`;
    return refusal('state', name, from, what);
  }
  return null;
}

/** Refuses a directory that is marked as an old copy. Refused starts aren't recorded, so they can't push
 *  the starts that other members know out of the directory's history. */
function findDisowned({ name, incarnation, disowned }: DurableState): Refusal | null {
  if (!disowned) return null;
  const what =
    `this is an old copy: at its start ${incarnation}, other members knew a later state of the data of ` +
    `${name}, or another directory. It may lack votes or acknowledged writes`;
  return refusal('stale', SLOT_NAMES[0], 0, what);
}

/** Removes segments that the hard state doesn't list: a crash interrupted their creation or removal. */
function dropStraySegments(disk: Disk, { firstSegment, lastSegment }: StateImage): void {
  const names = disk.list().filter((name) => {
    const id = segmentIdOf(name);
    return id > lastSegment || (id > 0 && id < firstSegment);
  });
  for (const name of names) disk.remove(name);
  if (names.length > 0) disk.syncDirectorySync();
}

function segmentsAfter(disk: Disk, lastSegment: number): string[] {
  return disk.list().filter((name) => segmentIdOf(name) > lastSegment);
}
