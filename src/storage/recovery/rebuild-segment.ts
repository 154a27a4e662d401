import type { Disk } from '../../platform/disk.ts';
import { SPARE_NAME, segmentName } from '../log/segment.ts';
import { replaceFile } from '../replace-file.ts';

/**
 * Replaces a segment whose file is too short with its intact part, followed by zeros. The new file takes
 * the space of the spare segment.
 * @throws DiskError
 */
export function rebuildSegment(
  disk: Disk,
  segmentId: number,
  intact: Uint8Array,
  segmentBytes: number,
): void {
  const bytes = new Uint8Array(segmentBytes);
  bytes.set(intact);
  replaceFile(disk, segmentName(segmentId), bytes, SPARE_NAME);
}
