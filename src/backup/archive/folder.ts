import { listed } from '../../base/texts.ts';
import type { Compression } from '../../platform/compression.ts';
import { type Disk, type DiskDone, DiskError, type DiskFile } from '../../platform/disk.ts';
import { BackupError } from '../error.ts';
import { configurationOf, READ_BYTES, readBackup } from '../snapshot/backup-input.ts';
import { CorruptSnapshot } from '../snapshot/snapshot-stream.ts';
import { type Catalog, catalogOf } from './catalog.ts';
import {
  type ArchiveFile,
  archiveFile,
  clusterTag,
  isPartName,
  type Mark,
  markName,
  parseFileName,
  parseMarkName,
  partName,
} from './file-names.ts';
import {
  CorruptLog,
  decodeBlocks,
  encodeBlock,
  type LogBlock,
  type ReadRange,
} from './log-blocks.ts';

const LISTINGS_MAX = 5;

/** A file has turned out to be corrupt or gone. The folder's next catalog leaves it out. */
export class UnusableFile extends Error {}

/** The files of an archive. One process may change them while others read. Methods throw DiskError. */
export class ArchiveFolder {
  /** The folder in messages. */
  readonly path: string;
  /** What is wrong with each corrupt file that was read, by name. */
  readonly corrupt = new Map<string, string>();
  private readonly disk: Disk;
  private readonly compression: Compression | null;
  private parts = 0;

  /** @param compression null in the simulator, whose archives aren't compressed */
  constructor(disk: Disk, path: string, compression: Compression | null = null) {
    this.compression = compression;
    this.disk = disk;
    this.path = path;
  }

  /** Lists the files, including corrupt ones. @throws BackupError if they are of several clusters */
  files(): readonly ArchiveFile[] {
    // A listing during a merge may miss both the new file and those that it replaces.
    let names = this.disk.list();
    for (let i = 1; i < LISTINGS_MAX; i++) {
      const earlier = names;
      names = this.disk.list();
      if (names.length === earlier.length && names.every((name, at) => name === earlier[at])) break;
    }
    for (const name of this.corrupt.keys()) if (!names.includes(name)) this.corrupt.delete(name);
    const files = names.flatMap((name) => parseFileName(name) ?? []);
    const clusters = [...new Set(files.map(({ cluster }) => cluster))];
    if (clusters.length <= 1) return files;
    throw new BackupError(
      `${this.path} has files of several clusters: ${listed(clusters)}`,
      "a file's name ends with its cluster: move each cluster's files to a folder of their own",
    );
  }

  catalog(files = this.files()): Catalog {
    return catalogOf(files.filter(({ name }) => !this.corrupt.has(name)));
  }

  /** @throws UnusableFile */
  bytesOf(file: ArchiveFile): number {
    const opened = this.open(file);
    try {
      return opened.size();
    } finally {
      opened.close();
    }
  }

  /** Yields the verified blocks of a log file. @throws UnusableFile */
  async *blocks(file: ArchiveFile): AsyncGenerator<LogBlock> {
    const opened = this.open(file);
    try {
      let isComplete = false;
      for await (const block of decodeBlocks(rangesOf(opened), file.after, this.compression)) {
        if (clusterTag(block.clusterId) !== file.cluster)
          throw new CorruptLog("it is another cluster's");
        isComplete = block.last === file.last && block.untilMs === file.timeMs;
        yield block;
      }
      if (!isComplete) throw new CorruptLog("it doesn't end where its name says");
    } catch (error) {
      throw this.classifyError(file, error);
    } finally {
      opened.close();
    }
  }

  /** Yields the bytes of a file, unverified. @throws UnusableFile */
  async *chunks(file: ArchiveFile): AsyncGenerator<Uint8Array> {
    const opened = this.open(file);
    try {
      const size = opened.size();
      for (let offset = 0; offset < size; offset += READ_BYTES) {
        yield await rangesOf(opened)(offset, Math.min(READ_BYTES, size - offset));
      }
    } catch (error) {
      throw this.classifyError(file, error);
    } finally {
      opened.close();
    }
  }

  /** Reads a whole file. @returns false if it is corrupt or gone */
  async verify(file: ArchiveFile): Promise<boolean> {
    try {
      if (file.kind === 'snapshot') await this.verifySnapshot(file);
      else for await (const _ of this.blocks(file));
      return true;
    } catch (error) {
      if (this.classifyError(file, error) instanceof UnusableFile) return false;
      throw error;
    }
  }

  /** Verifies a file that others will be deleted for, and syncs it, which rsync doesn't do. */
  async verifyAndSync(file: ArchiveFile): Promise<boolean> {
    if (!(await this.verify(file))) return false;
    const opened = this.open(file);
    await completed((done) => opened.sync(done)).finally(() => opened.close());
    await completed((done) => this.disk.syncDirectory(done));
    return true;
  }

  /** Adds a file. It gets its name, from what `fill` returns, only when it is complete and durable. */
  async add(
    fill: (write: (bytes: Uint8Array) => void) => Promise<Omit<ArchiveFile, 'name'>>,
  ): Promise<ArchiveFile> {
    const { disk } = this;
    const part = disk.create(partName(++this.parts));
    let length = 0;
    let file: ArchiveFile;
    try {
      file = archiveFile(
        await fill((bytes) => {
          if (bytes.length > 0) part.writeSync(length, bytes);
          length += bytes.length;
        }),
      );
      await completed((done) => part.sync(done));
    } catch (error) {
      disk.removeIfThere(part.name);
      throw error;
    } finally {
      part.close();
    }
    disk.rename(part.name, file.name);
    this.corrupt.delete(file.name);
    await completed((done) => disk.syncDirectory(done));
    return file;
  }

  /** Adds a log file with these consecutive blocks, of which there must be at least one. */
  addLog(blocks: AsyncIterable<LogBlock> | Iterable<LogBlock>): Promise<ArchiveFile> {
    return this.add(async (write) => {
      let first: LogBlock | undefined;
      let end: LogBlock | undefined;
      for await (end of blocks) {
        first ??= end;
        for (const bytes of encodeBlock(end, this.compression)) write(bytes);
      }
      const { clusterId, last, untilMs } = end!;
      return {
        kind: 'log',
        cluster: clusterTag(clusterId),
        after: first!.after,
        last,
        timeMs: untilMs,
      };
    });
  }

  remove(files: readonly ArchiveFile[]): void {
    for (const { name } of files) this.disk.removeIfThere(name);
  }

  marks(kind: Mark['kind']): readonly Mark[] {
    const marks = this.disk.list().flatMap((name) => parseMarkName(name) ?? []);
    return marks.filter((mark) => mark.kind === kind);
  }

  /** Adds a mark, durably. */
  mark(mark: Mark): void {
    this.disk.create(markName(mark)).close();
    this.disk.syncDirectorySync();
  }

  /** Removes what a killed process left unfinished, and makes the files that it has named durable. */
  recover(): void {
    for (const name of this.disk.list()) if (isPartName(name)) this.disk.remove(name);
    this.disk.syncDirectorySync();
  }

  private async verifySnapshot(file: ArchiveFile): Promise<void> {
    const { snapshot } = await readBackup({
      name: file.name,
      chunks: () => this.chunks(file),
    });
    const cluster = clusterTag(configurationOf(snapshot).clusterId);
    if (snapshot.index === file.last && cluster === file.cluster) return;
    throw new CorruptSnapshot("it isn't the snapshot that its name says", 0, null);
  }

  private open(file: ArchiveFile): DiskFile {
    try {
      return this.disk.open(file.name);
    } catch (error) {
      throw this.classifyError(file, error);
    }
  }

  /** Turns an error that is the file's fault into UnusableFile, and returns any other as it is. */
  private classifyError({ name }: ArchiveFile, error: unknown): unknown {
    const code = error instanceof DiskError ? error.code : '';
    if (code === 'ENOENT') return new UnusableFile(`${name} is missing`);
    if (!(code === 'EIO' || error instanceof CorruptLog || error instanceof CorruptSnapshot))
      return error;
    const { message } = error as Error;
    this.corrupt.set(name, message);
    return new UnusableFile(`${name} is corrupt: ${message}`);
  }
}

const completed = (start: (done: DiskDone) => void): Promise<void> =>
  new Promise((resolve, reject) => start((error) => (error === null ? resolve() : reject(error))));

const rangesOf =
  (file: DiskFile): ReadRange =>
  (offset, length) =>
    new Promise((resolve, reject) =>
      file.read(offset, length, (error, bytes) =>
        error === null ? resolve(bytes) : reject(error),
      ),
    );
