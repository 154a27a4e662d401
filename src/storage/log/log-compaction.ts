import { assert } from '../../base/assert.ts';
import type { Index } from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import { type Disk, DiskError, type DiskFile } from '../../platform/disk.ts';
import type { DiskSteps } from '../disk-steps.ts';
import { FileRemover } from '../file-remover.ts';
import type { SnapshotStore } from '../snapshot/snapshot-store.ts';
import { onlySegment } from '../state/hard-state.ts';
import type { StateFiles } from '../state/hard-state-files.ts';
import type { LogWriter } from './log-writer.ts';
import { EMPTY_SEGMENT_BYTES, encodeSegmentHeader, segmentName } from './segment.ts';
import type { SegmentTable } from './segment-table.ts';

interface Compaction {
  readonly upTo: Index;
  readonly done: () => void;
}

/** Removes log entries that snapshots cover (§7). The hard state is updated before files are removed:
 *  every segment that it lists must exist, while unlisted ones may be left over from a crash. */
export class LogCompaction {
  private readonly disk: Disk;
  private readonly steps: DiskSteps;
  private readonly files: StateFiles;
  private readonly writer: LogWriter;
  private readonly snapshots: SnapshotStore;
  private readonly segments: SegmentTable;
  private readonly remover: FileRemover;
  private readonly pending: Compaction[] = [];

  constructor(
    disk: Disk,
    steps: DiskSteps,
    files: StateFiles,
    writer: LogWriter,
    snapshots: SnapshotStore,
    segments: SegmentTable,
  ) {
    this.disk = disk;
    this.steps = steps;
    this.files = files;
    this.writer = writer;
    this.snapshots = snapshots;
    this.segments = segments;
    this.remover = new FileRemover(disk, (error) => steps.fail(error));
  }

  /** Requests the removal of entries up to `upTo`. `runNext` carries it out. */
  request(upTo: Index, done: () => void): void {
    const covered = this.snapshots.newest?.index ?? 0;
    // D-7: only a durable snapshot may replace log entries.
    assert(upTo <= covered, () => `compaction up to ${upTo}, but snapshots end at ${covered}`);
    this.pending.push({ upTo, done });
  }

  get isRequested(): boolean {
    return this.pending.length > 0;
  }

  /** Carries out the oldest compaction request. Calls `next`, perhaps at once, when the log no longer
   *  lists the compacted segments. Their files are removed in the background. */
  runNext(next: () => void): void {
    const { upTo, done } = this.pending.shift()!;
    const first = this.segments.firstAfterCompaction(upTo);
    if (first === null) {
      done();
      next();
      return;
    }
    const { segmentId, base } = first;
    const saved = this.steps.before(() => {
      this.removeSegments(this.writer.compact(segmentId, base), done);
      next();
    });
    this.files.save({ mark: this.writer.end, firstSegment: segmentId }, saved);
  }

  /**
   * Replaces the whole log with a received snapshot (§7). The snapshot gets its final name, and the log
   * an empty segment after it. When both are durable, the hard state lists only that segment, and older
   * files are removed. If a crash interrupts this, recovery finishes it (finish-install.ts).
   * @param noSpace called at once if the disk is full; then nothing has changed.
   * @throws DiskError
   */
  replaceLog(info: SnapshotInfo, next: () => void, noSpace: () => void): void {
    const { disk, files, snapshots, steps, writer } = this;
    const base = { index: info.index, term: info.term };
    const { directoryId } = files.image.state;
    const header = writer.nextHeader(directoryId, EMPTY_SEGMENT_BYTES, base);
    const { segmentId } = header;
    const segment = this.createSegment(segmentName(segmentId), encodeSegmentHeader(header));
    if (segment === null) {
      noSpace();
      return;
    }
    const file = snapshots.install(info);
    const saved = steps.before(() => {
      this.removeSegments(writer.restart(segment, EMPTY_SEGMENT_BYTES, base));
      snapshots.installed(file);
      next();
    });
    const named = steps.before(() => files.save(onlySegment(segmentId), saved));
    segment.sync(steps.before(() => disk.syncDirectory(named)));
  }

  /** Stops removing files. Calls back, perhaps at once, when no removal is in progress. */
  stop(idle: () => void): void {
    this.remover.stop(idle);
  }

  /** Creates a segment file with this header. Returns null if the disk is full. */
  private createSegment(name: string, header: Uint8Array): DiskFile | null {
    try {
      const segment = this.disk.create(name);
      segment.writeSync(0, header);
      return segment;
    } catch (error) {
      if (!(error instanceof DiskError) || !error.isFull) throw error;
      this.disk.removeIfThere(name);
      return null;
    }
  }

  private removeSegments(segments: readonly number[], done?: () => void): void {
    this.remover.add(segments.map(segmentName), done);
  }
}
