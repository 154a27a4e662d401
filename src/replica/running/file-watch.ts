import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import { segmentName } from '../../storage/log/segment.ts';
import { snapshotName } from '../../storage/snapshot/snapshot-file.ts';
import { SLOT_NAMES } from '../../storage/state/hard-state.ts';
import type { Storage } from '../../storage/storage.ts';

const LOOK_MS = 1000;
/** One look covers this many of the log's older segments, which take turns. */
const OLD_SEGMENTS_PER_LOOK = 64;

/**
 * Notices that the log, the hard state or a snapshot is no longer at its path. Writes to a deleted or
 * moved file still succeed through its descriptor, but the next start wouldn't find them.
 */
export class FileWatch {
  private readonly storage: Storage;
  private readonly isGone: (name: string) => boolean;
  private readonly onSnapshotGone: (info: SnapshotInfo) => void;
  private nextLookMs = 0;
  private nextSegment = 0;

  constructor(
    storage: Storage,
    isGone: (name: string) => boolean,
    onSnapshotGone: (info: SnapshotInfo) => void,
  ) {
    this.storage = storage;
    this.onSnapshotGone = onSnapshotGone;
    this.isGone = isGone;
  }

  /** Looks if it is time to. @returns the name of a missing file of the log or hard state, or null */
  run(nowMs: number): string | null {
    if (nowMs < this.nextLookMs) return null;
    this.nextLookMs = nowMs + LOOK_MS;
    const missing = this.look(OLD_SEGMENTS_PER_LOOK);
    if (missing !== null) return missing;
    const { newest, previous } = this.storage.snapshots;
    for (const info of [newest, previous])
      if (info !== null && this.isGone(snapshotName(info.index))) this.onSnapshotGone(info);
    return null;
  }

  /** @returns the name of a missing file, or null */
  look(oldSegmentsMax: number = Number.POSITIVE_INFINITY): string | null {
    // The durable hard state lists these segments, and the node removes none while it does.
    const { firstSegment, lastSegment } = this.storage.listedSegments;
    const names = [segmentName(lastSegment), ...SLOT_NAMES];
    for (let i = 0; i < Math.min(oldSegmentsMax, lastSegment - firstSegment); i++) {
      if (this.nextSegment < firstSegment || this.nextSegment >= lastSegment)
        this.nextSegment = firstSegment;
      names.push(segmentName(this.nextSegment++));
    }
    return names.find(this.isGone) ?? null;
  }
}
