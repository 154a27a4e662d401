import { bytesEqual } from '../../base/bytes/bytes.ts';
import { type Disk, DiskError, type DiskFile, openIfThere } from '../../platform/disk.ts';
import { isZero } from '../log/sectors.ts';
import { SPARE_NAME } from '../log/segment.ts';
import { readSegment } from './read-segment.ts';
import { REMEDIES, type Refusal, refusal } from './refusal.ts';

/** The most starts from which copies of corrupt files are kept. A disk that corrupts data more often must
 *  be replaced. */
export const INCIDENTS_MAX = 8;
/** The file name of a copy in progress. The file is renamed once it is complete and synced. */
const COPY_NAME = 'rot-next';
const CHUNK_BYTES = 1024 * 1024;
/** Matches the names of kept copies: rot-INCIDENT-FILE. Further copies of the same file end in `.2`,
 *  `.3`, and so on. */
const KEPT = /^rot-(\d+)-(?:wal|snapshot)-/;

/**
 * Keeps copies of corrupt files before recovery removes the data from the log or the snapshots. They
 * may hold the last copy of an acknowledged write. DKVS never overwrites or removes them.
 */
export class CorruptCopies {
  /** Names of the files kept so far. */
  readonly kept: string[] = [];
  private readonly disk: Disk;
  private readonly incident: number;

  private constructor(disk: Disk, incident: number) {
    this.disk = disk;
    this.incident = incident;
  }

  /**
   * Prepares to keep copies, or refuses if too many earlier starts have kept some.
   * @param incident the number of the last counted start, so it stays the same if recovery is repeated
   *   after a crash.
   */
  static begin(disk: Disk, incident: number): CorruptCopies | Refusal {
    const incidents = new Set(disk.list().flatMap((name) => KEPT.exec(name)?.[1] ?? []));
    if (incidents.size < INCIDENTS_MAX || incidents.has(String(incident))) {
      return new CorruptCopies(disk, incident);
    }
    const what = `data is corrupt again, after ${incidents.size} earlier times whose copies are kept here`;
    const remedy =
      'Replace the disk. If you still trust it, move the files rot-* out of the directory and start ' +
      'again.';
    return {
      ...refusal('rot', [...disk.list()].find((name) => KEPT.test(name))!, 0, what),
      remedy,
    };
  }

  /** Copies the file, unless it has only zeros from `from` on.
   *  @returns null, or why it can't be copied. */
  copy(name: string, from: number): Refusal | null {
    const file = this.disk.open(name);
    const bytes = readSegment(file);
    file.close();
    if (isZero(bytes, from, bytes.length)) return null;
    const target = this.freeName(name, bytes);
    if (target === null) return null;
    return this.withSpace(name, () => this.write(target, bytes));
  }

  /** Renames a file that recovery doesn't need any more, if it exists. */
  moveAside(name: string): void {
    const file = openIfThere(this.disk, name);
    if (file === null) return;
    file.close();
    const target = this.freeName(name, null)!;
    this.disk.rename(name, target);
    this.kept.push(target);
  }

  /** Finds an unused file name for a copy; null if a copy with the same bytes exists. */
  private freeName(name: string, bytes: Uint8Array | null): string | null {
    const base = `rot-${this.incident}-${name}`;
    for (let number = 1; ; number++) {
      const target = number === 1 ? base : `${base}.${number}`;
      const existing = openIfThere(this.disk, target);
      if (existing === null) return target;
      const isSame = bytes !== null && bytesEqual(readSegment(existing), bytes);
      existing.close();
      if (isSame) return null;
    }
  }

  private write(target: string, bytes: Uint8Array): void {
    const file: DiskFile = this.disk.create(COPY_NAME);
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      file.writeSync(at, bytes.subarray(at, at + CHUNK_BYTES));
    }
    file.syncSync();
    file.close();
    this.disk.rename(COPY_NAME, target);
    this.disk.syncDirectorySync();
    this.kept.push(target);
  }

  /** Runs `write`. If the disk is full, makes space by removing the spare segment, which holds no data
   *  and is at least as large as a copy. */
  private withSpace(name: string, write: () => void): Refusal | null {
    try {
      write();
      return null;
    } catch (error) {
      if (!isFull(error)) throw error;
    }
    try {
      this.disk.removeIfThere(COPY_NAME);
      this.disk.removeIfThere(SPARE_NAME);
      write();
      return null;
    } catch (error) {
      if (!isFull(error)) throw error;
    }
    this.disk.removeIfThere(COPY_NAME);
    const what =
      'the file is corrupt, and the disk has no room for the copy that repairing it needs';
    const remedy = `Make room for another file of that size, and start again. ${REMEDIES.rot}`;
    return { ...refusal('io', name, 0, what), remedy };
  }
}

function isFull(error: unknown): boolean {
  return error instanceof DiskError && error.isFull;
}
