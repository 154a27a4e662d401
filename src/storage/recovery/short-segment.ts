import { type Disk, DiskError } from '../../platform/disk.ts';
import {
  encodeSegmentHeader,
  type SegmentHeader,
  SPARE_NAME,
  segmentName,
} from '../log/segment.ts';
import { replaceFile } from '../replace-file.ts';

/**
 * Repairs a segment whose file is shorter than its header says. The file must not grow in place
 * (../replace-file.ts), so a full-length copy replaces it, and takes the space of the spare segment.
 * If the copy doesn't fit, the header gets the file's length, so that the node can still start.
 * @param found the whole file, with only zeros after its batches
 * @throws DiskError
 */
export function repairShortSegment(disk: Disk, header: SegmentHeader, found: Uint8Array): void {
  const name = segmentName(header.segmentId);
  const bytes = new Uint8Array(header.segmentBytes);
  bytes.set(found);
  try {
    replaceFile(disk, name, bytes, SPARE_NAME);
  } catch (error) {
    if (!(error instanceof DiskError) || !error.isFull || error.file !== SPARE_NAME) throw error;
    disk.removeIfThere(SPARE_NAME);
    const file = disk.open(name);
    file.writeSync(0, encodeSegmentHeader({ ...header, segmentBytes: found.length }));
    file.syncSync();
    file.close();
  }
}
