import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Disk, DiskError } from '../../platform/disk.ts';
import { PartialFile } from './partial-file.ts';
import { incomingName, type Snapshot, type SnapshotShape } from './snapshot-file.ts';
import { type OnBlock, SnapshotVerifier } from './snapshot-verifier.ts';

/** Gets true when the chunk has been written, or else the reason for the failure. After a failure, the
 *  receiver can't be used any more. */
export type ChunkDone = (result: true | string) => void;

/** The callbacks by which a snapshot receiver reports that it has finished, failed or stopped. */
export interface SnapshotReceiverHost {
  /** The snapshot is complete and durable under its temporary name. */
  received(snapshot: Snapshot, shape: SnapshotShape): void;
  failed(error: DiskError): void;
  /** The receiver has stopped early. */
  over(): void;
}

/** Verifies and stores a snapshot that the leader sends (§7). */
export class SnapshotReceiver {
  readonly info: SnapshotInfo;
  /** The snapshot once it is complete and durable; null before. */
  complete: Snapshot | null = null;
  private readonly onBlock: OnBlock;
  private readonly host: SnapshotReceiverHost;
  private readonly file: PartialFile;
  private readonly verifier = new SnapshotVerifier();
  private waiting: ChunkDone[] = [];
  private over = false;

  constructor(disk: Disk, info: SnapshotInfo, onBlock: OnBlock, host: SnapshotReceiverHost) {
    this.info = info;
    this.onBlock = onBlock;
    this.host = host;
    this.file = new PartialFile(disk, incomingName(info.index), {
      noSpace: (error) => this.giveUp(error.message),
      failed: (error) => {
        this.end();
        host.failed(error);
      },
    });
  }

  /** The number of bytes accepted so far. */
  get offset(): number {
    return this.verifier.offset;
  }

  /** Whether a callback of `add` is still to come. */
  get isWriting(): boolean {
    return this.waiting.length > 0;
  }

  /** The length of the file on the disk. */
  get writtenBytes(): number {
    return this.file.writtenBytes;
  }

  /**
   * Accepts a copy of the next complete parts. Calls back when they have been written; for the
   * last ones, when the whole file is durable. If anything is wrong, it removes the file and says
   * why.
   */
  add(offset: number, bytes: Uint8Array, done: ChunkDone): void {
    if (this.over) return;
    this.waiting.push(done);
    const defect = offset === this.offset ? this.verify(bytes) : 'this is not the next part';
    // A defect is reported through the write queue too, so that it follows the results of the earlier
    // chunks.
    if (defect === null) this.file.append([bytes.slice()], () => this.written());
    else this.file.append([], () => this.refuse(defect));
  }

  /** Stops, and removes the file. No callback follows. */
  abort(): void {
    if (this.over && this.complete === null) return;
    this.end();
    this.file.abandon();
  }

  /** @internal Stops without removing the file, and calls `idle` when it is closed. */
  stop(idle: () => void): void {
    this.over = true;
    this.file.stop(idle);
  }

  private verify(bytes: Uint8Array): string | null {
    const { verifier, info } = this;
    if (bytes.length > info.bytes - verifier.offset) return 'the snapshot is longer than announced';
    const taken = verifier.take(bytes, 0, bytes.length, this.onBlock);
    if (typeof taken === 'string') return taken;
    if (taken !== bytes.length) return 'a part is incomplete';
    const { header, isWhole } = verifier;
    const isIt =
      header === null ||
      (header.index === info.index && header.term === info.term && header.id === info.id);
    if (!isIt) return 'this is not the announced snapshot';
    if (isWhole && verifier.offset !== info.bytes) return 'the snapshot is shorter than announced';
    return null;
  }

  private written(): void {
    if (!this.verifier.isWhole || this.waiting.length > 1) {
      this.waiting.shift()?.(true);
      return;
    }
    this.file.sync(() => {
      const { snapshot, shape } = this.verifier;
      this.complete = snapshot;
      this.file.stop(() => {});
      this.host.received(snapshot, shape);
      this.waiting.shift()?.(true);
    });
  }

  private refuse(why: string): void {
    this.file.abandon();
    this.giveUp(why);
  }

  private giveUp(why: string): void {
    const { waiting } = this;
    this.end();
    for (const done of waiting) done(why);
  }

  private end(): void {
    this.over = true;
    this.waiting = [];
    this.host.over();
  }
}
