/**
 * The files in one data directory. `nodejs/files/disk.ts` and `sim/platform/disk.ts` implement it, and pass the
 * same tests (test/conformance).
 *
 * The synchronous calls are for the start of a node, and for short writes, which only reach the page
 * cache. They throw a DiskError. The others call back exactly once, after they have returned.
 *
 * A write is durable when a `sync` of the file that began after it has succeeded. A created, renamed or
 * removed name needs a sync of the directory in the same way. If a sync fails, the process must stop:
 * what is on the disk is unknown then. Blocks that were new in that sync may lose all later writes too,
 * until the file is emptied or removed (storage/replace-file.ts).
 */
export interface Disk {
  /** The names of all files, sorted. */
  list(): readonly string[];
  /** Opens an existing file. */
  open(name: string): DiskFile;
  /** Creates an empty file, or empties an existing one. */
  create(name: string): DiskFile;
  /** Renames a file, and replaces `to` if that exists. */
  rename(from: string, to: string): void;
  remove(name: string): void;
  /** Like `remove`, but does nothing if the file doesn't exist. */
  removeIfThere(name: string): void;
  /** How many bytes can still be written; Infinity: unknown. Other programs may fill the same disk. */
  freeBytes(): number;
  /**
   * Whether this name definitely leads nowhere, to another file than the one that is open under it, or to
   * a truncated one. A disk that can't answer says no. Absent if no file can vanish.
   */
  isGone?(name: string): boolean;
  syncDirectorySync(): void;
  syncDirectory(done: DiskDone): void;
}

export interface DiskFile {
  readonly name: string;
  size(): number;
  /**
   * Reads a range of the file. Returns fewer bytes only at the end of the file.
   * @param into a buffer to reuse, if it is at least `length` long. The result is then a part of it. This
   *   saves time: allocating memory for a whole log takes as long as reading it.
   */
  readSync(offset: number, length: number, into?: Uint8Array): Uint8Array;
  /** Writes all bytes. If `offset` is beyond the end of the file, the gap becomes zeros. */
  writeSync(offset: number, bytes: Uint8Array): void;
  syncSync(): void;
  read(
    offset: number,
    length: number,
    done: (error: DiskError | null, bytes: Uint8Array) => void,
  ): void;
  /** Writes the chunks one after another, asynchronously. They must not change before `done` is called. */
  write(offset: number, chunks: readonly Uint8Array[], done: DiskDone): void;
  /** Like fdatasync: makes the contents durable, and the size if it has changed. */
  sync(done: DiskDone): void;
  close(): void;
}

export type DiskDone = (error: DiskError | null) => void;

/** A failed disk operation. `code` is the operating system's error code (EIO, ENOSPC, …), or `ROT` for
 *  corrupt data. */
export class DiskError extends Error {
  override readonly name = 'DiskError';
  readonly code: string;
  readonly operation: string;
  readonly file: string;

  constructor(code: string, operation: string, file: string, detail = '') {
    super(`${operation} ${file}: ${code}${detail === '' ? '' : ` (${detail})`}`);
    this.code = code;
    this.operation = operation;
    this.file = file;
  }

  /** Whether the disk, or a quota, has no space. */
  get isFull(): boolean {
    return this.code === 'ENOSPC' || this.code === 'EDQUOT';
  }
}

/**
 * Opens a file; returns null if it doesn't exist.
 * @throws DiskError
 */
export function openIfThere(disk: Disk, name: string): DiskFile | null {
  try {
    return disk.open(name);
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return null;
    throw error;
  }
}

/** Whether an error of the system, or a DiskError, says that a path leads nowhere. */
export function isNotThere(error: unknown): boolean {
  const { code } = error as { readonly code?: string };
  return code === 'ENOENT' || code === 'ENOTDIR';
}
