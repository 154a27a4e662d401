import { assert } from '../../base/assert.ts';
import type { Limits } from '../../base/limits.ts';
import { isSameSnapshot, type SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Disk, DiskError } from '../../platform/disk.ts';
import { step } from '../disk-steps.ts';
import { FileRemover } from '../file-remover.ts';
import {
  BLOCK_HEADER_BYTES,
  chunkEnd,
  incomingName,
  SNAPSHOT_BLOCK_BYTES_MAX,
  type Snapshot,
  type SnapshotMeta,
  type SnapshotShape,
  snapshotIndexOf,
  snapshotName,
} from './snapshot-file.ts';
import {
  corruptSnapshot,
  type ReadSnapshotFile,
  readParts,
  readSnapshot,
  readSnapshotSync,
} from './snapshot-reader.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import type { OnBlock } from './snapshot-verifier.ts';
import { SnapshotWriter } from './snapshot-writer.ts';

/** The number of snapshots that are kept: the newest, and the previous one in case the newest turns out
 *  to be corrupt. */
const GENERATIONS = 2;

/** Gets complete, verified parts of the file, or a disk error. `gone`: the snapshot doesn't exist
 *  or is corrupt, or no part begins at the offset. */
export type ChunkRead = (result: Uint8Array | DiskError | 'gone') => void;

/** A stored snapshot that has its final file name. */
interface Kept extends ReadSnapshotFile {
  isCorrupt: boolean;
  /** How many pins currently keep this snapshot from being removed. */
  pins: number;
}

const sizeOf = (files: readonly ReadSnapshotFile[]): number =>
  files.reduce((sum, { snapshot }) => sum + snapshot.bytes, 0);

/**
 * The snapshots in a data directory: the two newest, those that are pinned, one that is being written,
 * and one that is being received. On a full disk the unfinished ones are dropped. Any other write error
 * is final.
 */
export class SnapshotStore {
  /** Called when old snapshots have been removed, which frees disk space. */
  onRemoved: () => void = () => {};
  private readonly disk: Disk;
  private readonly blockBytes: number;
  private readonly failed: (error: DiskError) => void;
  private readonly remover: FileRemover;
  /** The stored snapshots, oldest first. */
  private kept: Kept[];
  /** Received snapshots that are complete and durable, but have not replaced the log yet. */
  private readonly received: ReadSnapshotFile[] = [];
  private writer: SnapshotWriter | null = null;
  private receiver: SnapshotReceiver | null = null;
  private ended = false;

  /** @internal @param found the snapshots that recovery has found, oldest first */
  constructor(
    disk: Disk,
    limits: Limits,
    found: readonly ReadSnapshotFile[],
    failed: (error: DiskError) => void,
  ) {
    this.disk = disk;
    const fits = limits.snapshotChunkBytesMax - BLOCK_HEADER_BYTES;
    this.blockBytes = Math.max(1, Math.min(fits, SNAPSHOT_BLOCK_BYTES_MAX));
    this.failed = failed;
    this.remover = new FileRemover(disk, failed);
    this.kept = found.map((file) => ({ ...file, isCorrupt: false, pins: 0 }));
  }

  /** The newest snapshot that isn't known to be corrupt. */
  get newest(): Snapshot | null {
    return this.goodFromEnd(0);
  }

  /** The second newest snapshot that isn't known to be corrupt. */
  get previous(): Snapshot | null {
    return this.goodFromEnd(1);
  }

  /** The total size of all snapshots, including those being written or received. */
  get bytes(): number {
    const whole = sizeOf(this.kept) + sizeOf(this.received);
    return whole + (this.writer?.writtenBytes ?? 0) + (this.receiver?.writtenBytes ?? 0);
  }

  /** Whether there are older snapshots that `keepOnlyNewest` would remove. */
  get hasOlder(): boolean {
    const newest = this.good.at(-1);
    return newest !== undefined && this.kept.some((file) => file !== newest && file.pins === 0);
  }

  /** Removes all snapshots but the newest and the pinned ones, when the disk has too little space for
   *  two. The newest must have been verified (`readAll`). */
  keepOnlyNewest(): void {
    const newest = this.good.at(-1);
    if (newest !== undefined) this.discard((file) => file !== newest && file.pins === 0);
  }

  /** Begins to write a snapshot, which must be later than the newest. Only one is written at a time. */
  begin(meta: SnapshotMeta): SnapshotWriter {
    const { newest } = this;
    assert(this.writer === null, () => 'another snapshot is being written');
    const isLater = newest === null || meta.index > newest.index;
    assert(isLater, () => `a snapshot at ${meta.index} after the one at ${newest!.index}`);
    const writer = new SnapshotWriter(this.disk, meta, this.blockBytes, {
      published: (snapshot, shape) => this.add({ snapshot, shape }),
      failed: this.failed,
      over: () => {
        if (this.writer === writer) this.writer = null;
      },
    });
    this.writer = writer;
    return writer;
  }

  /** Begins to receive a snapshot. Only one is received at a time. @param onBlock gets its contents */
  receive(info: SnapshotInfo, onBlock: OnBlock = () => {}): SnapshotReceiver {
    assert(this.receiver === null, () => 'another snapshot is being received');
    const isStored = this.received.some(({ snapshot }) => snapshot.index === info.index);
    assert(!isStored, () => `the snapshot at ${info.index} is received twice, into one file`);
    const over = () => {
      if (this.receiver === receiver) this.receiver = null;
    };
    const dropped = () => {
      over();
      this.takeReceived(info);
    };
    const receiver = new SnapshotReceiver(this.disk, info, onBlock, {
      received: (snapshot, shape) => {
        this.received.push({ snapshot, shape });
        over();
      },
      failed: this.failed,
      over: dropped,
    });
    this.receiver = receiver;
    return receiver;
  }

  /** Where the result of `readChunk` ends; 0 if there is none. */
  endOfChunk(info: SnapshotInfo, offset: number, bytesMax: number): number {
    const kept = this.find(info);
    return kept === null || kept.isCorrupt ? 0 : chunkEnd(kept.shape, offset, bytesMax);
  }

  /** Reads and verifies as many parts from `offset` on as fit into `bytesMax`, but at least one.
   *  Calls back, perhaps at once if there is nothing to read. */
  readChunk(info: SnapshotInfo, offset: number, bytesMax: number, done: ChunkRead): void {
    const kept = this.find(info);
    const end = this.endOfChunk(info, offset, bytesMax);
    if (kept === null || end === 0) {
      done('gone');
      return;
    }
    readParts(this.disk, kept, offset, end, (error, bytes) => {
      if (this.ended) return;
      if (error === null) done(bytes);
      else if (this.noteDamage(kept, error)) done('gone');
      else done(error);
    });
  }

  /** Reads and verifies a whole snapshot (`readSnapshot`). It fails if the snapshot is removed
   *  meanwhile, because an open file would keep its space. */
  readAll(
    info: SnapshotInfo,
    onBlock: OnBlock,
    between: (readMore: () => void) => void,
    done: (error: DiskError | null) => void,
  ): void {
    const kept = this.find(info);
    if (kept === null) {
      done(corruptSnapshot(info, 'it is gone'));
      return;
    }
    let isGone = false;
    const isWanted = () => !this.ended && !isGone;
    const pause = (readMore: () => void) =>
      between(() => {
        isGone = this.find(info) === null;
        readMore();
        if (isGone && !this.ended) done(corruptSnapshot(info, 'it is gone'));
      });
    readSnapshot(this.disk, kept, onBlock, pause, isWanted, (error) => {
      if (error !== null) this.noteDamage(kept, error);
      done(error);
    });
  }

  /** Marks a snapshot as corrupt that no read has failed on: its state is wrong, or its file is gone. */
  distrust(info: SnapshotInfo): void {
    const kept = this.find(info);
    if (kept !== null) kept.isCorrupt = true;
  }

  /** Whether any snapshot is corrupt. A corrupt one is removed once there are two intact ones. */
  get hasDamaged(): boolean {
    return this.kept.some(({ isCorrupt }) => isCorrupt);
  }

  /** Whether this snapshot still exists, and is corrupt. */
  isDamaged(info: SnapshotInfo): boolean {
    return this.find(info)?.isCorrupt === true;
  }

  /**
   * Reads and verifies a whole snapshot synchronously, for use at startup.
   * @throws DiskError
   */
  readAllSync(info: SnapshotInfo, onBlock: OnBlock): void {
    const kept = this.find(info);
    if (kept === null) throw corruptSnapshot(info, 'it is gone');
    const read = readSnapshotSync(this.disk, snapshotName(info.index), onBlock);
    if (typeof read === 'object' && 'snapshot' in read && isSameSnapshot(read.snapshot, info))
      return;
    kept.isCorrupt = true;
    throw corruptSnapshot(info, typeof read === 'string' ? read : 'it is another one');
  }

  /** Keeps the snapshot until `unpin`, even if there are newer ones. Does nothing if it doesn't
   *  exist. */
  pin(info: SnapshotInfo): void {
    const kept = this.find(info);
    if (kept !== null) kept.pins++;
  }

  unpin(info: SnapshotInfo): void {
    const kept = this.find(info);
    if (kept === null || kept.pins === 0) return;
    kept.pins--;
    this.discardOld();
  }

  /**
   * @internal Gives a received snapshot its final name, which the caller makes durable, before it
   *   replaces the log. Aborts the node's own unfinished snapshot, which is older. @throws
   *   DiskError
   */
  install(info: SnapshotInfo): ReadSnapshotFile {
    const file = this.takeReceived(info);
    assert(file !== null, () => `the snapshot at ${info.index} was not received`);
    this.writer?.abort();
    this.disk.rename(incomingName(info.index), snapshotName(info.index));
    return file;
  }

  /** @internal The log now begins after this snapshot, so older ones are removed. */
  installed(file: ReadSnapshotFile): void {
    this.kept = [{ ...file, isCorrupt: false, pins: 0 }];
    // Look for older snapshots on the disk itself, because an aborted one may already have its final
    // name.
    const isOld = (index: number) => index > 0 && index < file.snapshot.index;
    this.remover.add(this.disk.list().filter((name) => isOld(snapshotIndexOf(name))));
  }

  /** @internal Removes a received snapshot that a later one has superseded. */
  forget(info: SnapshotInfo): void {
    if (this.takeReceived(info) === null) return;
    step(this.failed, () => this.disk.removeIfThere(incomingName(info.index)));
  }

  /** @internal Stops. Only `idle` is still called, perhaps at once, when all files are closed. */
  stop(idle: () => void): void {
    this.ended = true;
    const { writer, receiver, remover } = this;
    const afterReceiver = () => remover.stop(idle);
    const afterWriter = () => (receiver === null ? afterReceiver() : receiver.stop(afterReceiver));
    if (writer === null) afterWriter();
    else writer.stop(afterWriter);
  }

  private get good(): readonly Kept[] {
    return this.kept.filter(({ isCorrupt }) => !isCorrupt);
  }

  /** The newest intact snapshot after skipping the `later` newest ones. This runs in every turn, so it
   *  allocates nothing. */
  private goodFromEnd(later: number): Snapshot | null {
    let left = later;
    for (let at = this.kept.length - 1; at >= 0; at--) {
      const { isCorrupt, snapshot } = this.kept[at]!;
      if (!isCorrupt && left-- === 0) return snapshot;
    }
    return null;
  }

  private takeReceived(info: SnapshotInfo): ReadSnapshotFile | null {
    const at = this.received.findIndex(({ snapshot }) => isSameSnapshot(snapshot, info));
    return at < 0 ? null : this.received.splice(at, 1)[0]!;
  }

  private find(info: SnapshotInfo): Kept | null {
    return this.kept.find(({ snapshot }) => isSameSnapshot(snapshot, info)) ?? null;
  }

  private add(file: { readonly snapshot: Snapshot; readonly shape: SnapshotShape }): void {
    // The new snapshot may have replaced a corrupt one of the same index, and so of the same file name.
    this.kept = this.kept.filter(({ snapshot }) => snapshot.index !== file.snapshot.index);
    this.kept.push({ ...file, isCorrupt: false, pins: 0 });
    this.discardOld();
  }

  private discardOld(): void {
    const stays = new Set(this.good.slice(-GENERATIONS));
    // Corrupt snapshots are only removed when there are two intact ones.
    if (stays.size === GENERATIONS) this.discard((file) => !stays.has(file) && file.pins === 0);
  }

  private discard(goes: (file: Kept) => boolean): void {
    const gone = this.kept.filter(goes);
    this.kept = this.kept.filter((file) => !goes(file));
    if (gone.length === 0) return;
    const names = gone.map(({ snapshot }) => snapshotName(snapshot.index));
    this.remover.add(names, () => this.onRemoved());
  }

  /** @returns whether the error means that the file is corrupt or missing; then it isn't used any
   *    more */
  private noteDamage(kept: Kept, error: DiskError): boolean {
    if (!['ROT', 'EIO', 'ENOENT'].includes(error.code)) return false;
    kept.isCorrupt = true;
    return true;
  }
}
