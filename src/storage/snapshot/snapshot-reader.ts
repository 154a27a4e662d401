import { EMPTY_BYTES, readU32 } from '../../base/bytes/bytes.ts';
import { type Loading, loadAtOnce } from '../../base/loading.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import { type Disk, type DiskDone, DiskError, type DiskFile } from '../../platform/disk.ts';
import { step } from '../disk-steps.ts';
import {
  BLOCK_HEADER_BYTES,
  blockIsWhole,
  blockNumberAt,
  decodeSnapshotFooter,
  decodeSnapshotHeader,
  SNAPSHOT_FOOTER_BYTES,
  SNAPSHOT_HEADER_BYTES_MAX,
  SNAPSHOT_PART_BYTES_MAX,
  type Snapshot,
  type SnapshotShape,
  snapshotName,
} from './snapshot-file.ts';
import { type OnBlock, SnapshotVerifier } from './snapshot-verifier.ts';

/** The read size at startup, when blocking delays nothing else. Large reads need few system calls. */
const READ_SYNC_BYTES = 1024 * 1024;
/** The read size on a running node, which must not be blocked for long. Any part fits in it. */
const READ_BYTES = 2 * SNAPSHOT_PART_BYTES_MAX;

/** An intact snapshot, and the layout of its file. */
export interface ReadSnapshotFile {
  readonly snapshot: Snapshot;
  readonly shape: SnapshotShape;
}

/** The snapshot seems intact, but a newer version of DKVS wrote it. */
export interface UnknownSnapshotVersion {
  readonly unknownVersion: true;
}

/**
 * Reads and verifies a whole file.
 * @returns a string if the file is corrupt or unreadable, which says what is wrong
 * @throws DiskError of any code but EIO
 */
export function readSnapshotSync(
  disk: Disk,
  name: string,
  onBlock: OnBlock = () => {},
): ReadSnapshotFile | UnknownSnapshotVersion | string {
  return loadAtOnce(loadSnapshot(disk, name, onBlock));
}

/** `readSnapshotSync` in steps. */
export function* loadSnapshot(
  disk: Disk,
  name: string,
  onBlock: OnBlock = () => {},
): Loading<ReadSnapshotFile | UnknownSnapshotVersion | string> {
  const file = disk.open(name);
  try {
    const verifier = new SnapshotVerifier();
    const size = file.size();
    const buffer = new Uint8Array(Math.min(size, READ_SYNC_BYTES));
    while (verifier.offset < size) {
      yield { part: 'snapshot', readBytes: verifier.offset, bytes: size };
      const length = Math.min(size - verifier.offset, READ_SYNC_BYTES);
      const bytes = file.readSync(verifier.offset, length, buffer);
      const taken = verifier.take(bytes, 0, bytes.length, onBlock);
      if (typeof taken === 'string') return verifier.unknownVersion ? unknownVersion : taken;
      if (taken === 0) break;
    }
    if (!verifier.isWhole) return 'the file is truncated';
    const { snapshot, shape } = verifier;
    return { snapshot, shape };
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EIO') return "it can't be read";
    throw error;
  } finally {
    file.close();
  }
}

/** Like `readSnapshotSync`, but reads only the header and the footer. */
export function peekSnapshotSync(
  disk: Disk,
  name: string,
): ReadSnapshotFile | UnknownSnapshotVersion | string {
  const file = disk.open(name);
  try {
    const size = file.size();
    const start = file.readSync(0, SNAPSHOT_HEADER_BYTES_MAX);
    const header = decodeSnapshotHeader(start, 0, start.length);
    if (header === 'version') return unknownVersion;
    if (typeof header === 'string') return `the header is corrupt (${header})`;
    if (size < header.headerBytes + SNAPSHOT_FOOTER_BYTES) return 'the file is truncated';
    const end = file.readSync(size - SNAPSHOT_FOOTER_BYTES, SNAPSHOT_FOOTER_BYTES);
    const footer = decodeSnapshotFooter(end, 0);
    if (footer === null || footer.bytes !== size) return 'the footer is corrupt';
    const { headerBytes, blockBytes, index, term, id, configuration } = header;
    const shape = { headerBytes, blockBytes, fileCrc: footer.fileCrc, bytes: size };
    return { snapshot: { index, term, id, configuration, bytes: size }, shape };
  } catch (error) {
    if (error instanceof DiskError && error.code === 'EIO') return "it can't be read";
    throw error;
  } finally {
    file.close();
  }
}

const unknownVersion: UnknownSnapshotVersion = { unknownVersion: true };

/** The error for a corrupt snapshot. */
export function corruptSnapshot({ index }: SnapshotInfo, what: string): DiskError {
  return new DiskError('ROT', 'read', snapshotName(index), what);
}

/**
 * Reads a whole file, and passes on each block after it has been verified. If the file is corrupt,
 * `done` gets an error with the code ROT. It may be called at once if there is an error.
 * @param between called after each read but the last; reading continues when it calls back
 * @param isWanted asked before each read; if it returns false, no other callback follows
 */
export function readSnapshot(
  disk: Disk,
  { snapshot }: ReadSnapshotFile,
  onBlock: OnBlock,
  between: (readMore: () => void) => void,
  isWanted: () => boolean,
  done: DiskDone,
): void {
  const verifier = new SnapshotVerifier();
  let file: DiskFile | null = null;
  const finish: DiskDone = (error) => {
    file?.close();
    if (isWanted()) done(error);
  };
  const take = (bytes: Uint8Array): void => {
    const taken = verifier.take(bytes, 0, bytes.length, onBlock);
    if (typeof taken === 'string') finish(corruptSnapshot(snapshot, taken));
    else if (verifier.isWhole) finish(null);
    else if (taken === 0) finish(corruptSnapshot(snapshot, 'the file is truncated'));
    else between(readNext);
  };
  const readNext = (): void => {
    if (!isWanted()) {
      finish(null);
      return;
    }
    step(finish, () => {
      file ??= disk.open(snapshotName(snapshot.index));
      file.read(verifier.offset, READ_BYTES, (error, bytes) => {
        if (error !== null || !isWanted()) finish(error);
        else take(bytes);
      });
    });
  };
  readNext();
}

/** Reads and verifies [offset, end) of the file, which must consist of complete parts. */
export function readParts(
  disk: Disk,
  { snapshot, shape }: ReadSnapshotFile,
  offset: number,
  end: number,
  done: (error: DiskError | null, bytes: Uint8Array) => void,
): void {
  let file: DiskFile | null = null;
  const finish = (error: DiskError | null, bytes: Uint8Array): void => {
    file?.close();
    done(error, bytes);
  };
  step(
    (error) => finish(error, EMPTY_BYTES),
    () => {
      file = disk.open(snapshotName(snapshot.index));
      file.read(offset, end - offset, (error, bytes) => {
        if (error !== null) finish(error, EMPTY_BYTES);
        else if (areParts(bytes, offset, end, snapshot, shape)) finish(null, bytes);
        else finish(corruptSnapshot(snapshot, `byte ${offset} to ${end}`), EMPTY_BYTES);
      });
    },
  );
}

function areParts(
  bytes: Uint8Array,
  offset: number,
  end: number,
  snapshot: Snapshot,
  shape: SnapshotShape,
): boolean {
  if (bytes.length !== end - offset) return false;
  const footerAt = shape.bytes - SNAPSHOT_FOOTER_BYTES;
  let at = 0;
  if (offset === 0) {
    const header = decodeSnapshotHeader(bytes, 0, bytes.length);
    if (typeof header === 'string' || header.id !== snapshot.id) return false;
    at = header.headerBytes;
  }
  while (at < bytes.length && offset + at < footerAt) {
    const number = blockNumberAt(shape, offset + at);
    const extent = BLOCK_HEADER_BYTES + readU32(bytes, at);
    if (extent > bytes.length - at || !blockIsWhole(bytes, at, snapshot.id, number)) return false;
    at += extent;
  }
  if (at === bytes.length) return true;
  const footer = decodeSnapshotFooter(bytes, at);
  return offset + at === footerAt && footer?.fileCrc === shape.fileCrc;
}
