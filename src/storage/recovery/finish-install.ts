import type { LogPoint } from '../../base/log/snapshot.ts';
import { type Disk, DiskError } from '../../platform/disk.ts';
import type { Chain } from '../log/batch.ts';
import {
  EMPTY_SEGMENT_BYTES,
  encodeSegmentHeader,
  SPARE_NAME,
  segmentName,
} from '../log/segment.ts';
import { isSnapshotLeftover } from '../snapshot/snapshot-file.ts';
import { onlySegment } from '../state/hard-state.ts';
import { type SlotsRead, StateFiles } from '../state/hard-state-files.ts';

/**
 * Finishes the installation of a received snapshot that a crash has interrupted
 * (`LogCompaction.replaceLog`): the log gets an empty segment after the snapshot, and the hard state
 * then lists only that one. Another crash in between leaves the log as it was.
 * @param chain of the last batch in the log
 * @param snapshot its last entry
 * @throws DiskError
 */
export function finishInstall(
  disk: Disk,
  slots: SlotsRead,
  chain: Chain,
  snapshot: LogPoint,
): void {
  const files = StateFiles.settle(disk, slots);
  try {
    const { image } = files;
    const segmentId = image.lastSegment + 1;
    const header = encodeSegmentHeader({
      segmentId,
      directoryId: image.state.directoryId,
      segmentBytes: EMPTY_SEGMENT_BYTES,
      firstSequence: chain.sequence + 1,
      previousCrc: chain.headerCrc,
      lastIndex: snapshot.index,
      lastTerm: snapshot.term,
    });
    withSpace(disk, () => {
      const file = disk.create(segmentName(segmentId));
      file.writeSync(0, header);
      file.syncSync();
      file.close();
    });
    disk.syncDirectorySync();
    files.saveSync(onlySegment(segmentId));
  } finally {
    files.close();
  }
}

/** Runs `write`. If the disk is full, removes the spare segment and unfinished snapshots, and tries
 *  again. */
function withSpace(disk: Disk, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!(error instanceof DiskError) || !error.isFull) throw error;
    const names = disk.list().filter((name) => name === SPARE_NAME || isSnapshotLeftover(name));
    for (const name of names) disk.remove(name);
    write();
  }
}
