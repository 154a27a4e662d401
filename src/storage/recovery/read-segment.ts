import { DiskError, type DiskFile } from '../../platform/disk.ts';
import { SECTOR_BYTES } from '../log/sectors.ts';

/** The byte that stands in for unreadable data. It can be mistaken neither for a batch nor for the zeros
 *  of a half-written one. */
const UNREADABLE = 0xee;

/**
 * Reads a whole file, into `into` if that is long enough. An unreadable sector counts as corrupt, like
 * one with wrong bytes.
 * @throws DiskError if no sector can be read: then the disk or its connection has failed.
 */
export function readSegment(file: DiskFile, into?: Uint8Array): Uint8Array {
  const size = file.size();
  const whole = readOrNull(file, 0, size, into);
  if (whole !== null) return whole;
  const bytes = new Uint8Array(size);
  let readable = 0;
  for (let at = 0; at < size; at += SECTOR_BYTES) {
    const length = Math.min(SECTOR_BYTES, size - at);
    const sector = readOrNull(file, at, length);
    if (sector === null) bytes.fill(UNREADABLE, at, at + length);
    else bytes.set(sector, at);
    if (sector !== null) readable++;
  }
  if (readable === 0) throw new DiskError('EIO', 'read', file.name, 'no sector of it');
  return bytes;
}

/** Reads a range of the file. Returns null if the disk reports an I/O error (EIO). */
function readOrNull(
  file: DiskFile,
  offset: number,
  length: number,
  into?: Uint8Array,
): Uint8Array | null {
  try {
    return file.readSync(offset, length, into);
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EIO') return null;
    throw error;
  }
}
