import { LOG_START } from '../../base/log/snapshot.ts';
import type { Disk } from '../../platform/disk.ts';
import { firstNonZero } from '../log/sectors.ts';
import {
  decodeSegmentHeader,
  firstSegment,
  type LogPosition,
  SEGMENT_HEADER_BYTES,
  SPARE_NAME,
  segmentName,
} from '../log/segment.ts';
import { replaceFile } from '../replace-file.ts';
import type { StateImage } from '../state/hard-state.ts';
import { type SlotsRead, StateFiles } from '../state/hard-state-files.ts';
import { CorruptCopies } from './corrupt-copies.ts';
import type { Corruption } from './corruption.ts';
import { readSegment } from './read-segment.ts';
import { isRefusal, type Refusal } from './refusal.ts';
import { repairShortSegment } from './short-segment.ts';

/**
 * Truncates a corrupt log to its intact part and makes the node a suspect
 * (docs/internals/suspect-mode.md). Each step is durable before the next one begins:
 *
 * 1. the hard state records that the node is a suspect;
 * 2. the corrupt segment is copied, and later segments are renamed;
 * 3. the hard state records the new end of the log;
 * 4. everything after that end becomes zeros.
 *
 * If a crash interrupts this, the next start finds the corruption again, or a half-written tail, and
 * continues.
 * @returns the names of the copies.
 * @throws DiskError
 */
export function becomeSuspect(
  disk: Disk,
  slots: SlotsRead,
  corruption: Corruption,
  segmentBytes: number,
): readonly string[] | Refusal {
  const copies = CorruptCopies.begin(disk, slots.image.state.incarnation);
  if (isRefusal(copies)) return copies;
  const files = StateFiles.settle(disk, slots);
  try {
    const { state } = files.image;
    if (!state.suspect) files.saveSync({ state: { ...state, suspect: true } });
    const refused = keepCopies(disk, copies, files.image, corruption.cut);
    if (refused !== null) return refused;
    const cut = corruption.cut ?? makeFirstSegment(disk, files.image, segmentBytes);
    files.saveSync({ lastSegment: cut.segmentId, mark: cut });
    clearAfter(disk, cut);
    return copies.kept;
  } finally {
    files.close();
  }
}

function keepCopies(
  disk: Disk,
  copies: CorruptCopies,
  image: StateImage,
  cut: LogPosition | null,
): Refusal | null {
  if (cut !== null) {
    const refused = copies.copy(segmentName(cut.segmentId), cut.offset);
    if (refused !== null) return refused;
  }
  const firstGone = cut === null ? image.firstSegment : cut.segmentId + 1;
  for (let id = firstGone; id <= image.lastSegment; id++) copies.moveAside(segmentName(id));
  disk.syncDirectorySync();
  return null;
}

/** Nothing of the log is intact: creates an empty one. */
function makeFirstSegment(disk: Disk, image: StateImage, segmentBytes: number): LogPosition {
  const segmentId = image.firstSegment;
  const bytes = firstSegment(segmentId, image.state.directoryId, segmentBytes, LOG_START);
  replaceFile(disk, segmentName(segmentId), bytes, SPARE_NAME);
  return { segmentId, offset: SEGMENT_HEADER_BYTES };
}

/** Fills the segment with zeros from here on, up to its full length. */
function clearAfter(disk: Disk, { segmentId, offset }: LogPosition): void {
  const file = disk.open(segmentName(segmentId));
  const bytes = readSegment(file);
  const header = decodeSegmentHeader(bytes);
  const end = bytes.length;
  const from = firstNonZero(bytes, offset, end);
  if (from < end) file.writeSync(from, new Uint8Array(end - from));
  file.syncSync();
  file.close();
  if (typeof header === 'object' && end < header.segmentBytes)
    repairShortSegment(disk, header, bytes.fill(0, offset));
}
