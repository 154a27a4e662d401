import { assert } from '../../base/assert.ts';
import type { Index } from '../../base/log/ids.ts';
import type { SnapshotInfo } from '../../base/log/snapshot.ts';
import type { Disk, DiskError } from '../../platform/disk.ts';
import { PartialFile, type PartialFileEvents } from './partial-file.ts';
import { SnapshotEncoder } from './snapshot-encoder.ts';
import {
  SNAPSHOT_NEXT_NAME,
  type Snapshot,
  type SnapshotMeta,
  type SnapshotShape,
  snapshotName,
} from './snapshot-file.ts';

/** The least length of one write. Only one ends in each turn, so the next takes all that has waited. */
const CHUNK_BYTES = 256 * 1024;

/** The callbacks by which a snapshot writer reports that it has finished, failed or stopped. */
export interface SnapshotWriterHost {
  /** The snapshot is durable under its final name. */
  published(snapshot: Snapshot, shape: SnapshotShape): void;
  failed(error: DiskError): void;
  /** The writer has stopped. */
  over(): void;
}

/** Writes a snapshot of this node's state as a stream of blocks. */
export class SnapshotWriter {
  /** Called when the disk has taken a chunk, so that more can be written. */
  onDrain: () => void = () => {};
  /** Called if the disk is full, perhaps before a call returns. The file has been removed. */
  onNoSpace: PartialFileEvents['noSpace'] = () => {};
  /** The number of bytes that are still waiting to be written. The caller limits it by waiting for
   *  `onDrain`. */
  pendingBytes = 0;

  private readonly meta: SnapshotMeta;
  private readonly encoder: SnapshotEncoder;
  private readonly host: SnapshotWriterHost;
  private readonly file: PartialFile;
  /** The blocks for the next write. They stay apart, because one long buffer wouldn't fit into the
   *  allocator's holes, and so would make a full node's process grow. */
  private blocks: Uint8Array[] = [];
  private blocksBytes = 0;
  /** Written blocks, whose memory can be reused. */
  private readonly spares: Uint8Array[] = [];
  private isWriting = false;
  private finished = false;
  private over = false;

  constructor(disk: Disk, meta: SnapshotMeta, blockBytes: number, host: SnapshotWriterHost) {
    this.meta = meta;
    this.host = host;
    this.file = new PartialFile(disk, SNAPSHOT_NEXT_NAME, {
      noSpace: (error, spaceBytes) => {
        this.end();
        this.onNoSpace(error, spaceBytes);
      },
      failed: (error) => {
        this.end();
        host.failed(error);
      },
    });
    this.encoder = new SnapshotEncoder(meta, blockBytes, (chunk) => this.collect(chunk));
    this.pendingBytes = this.blocksBytes;
  }

  /** The last entry that the snapshot covers. */
  get index(): Index {
    return this.meta.index;
  }

  /** The length of the file on the disk. */
  get writtenBytes(): number {
    return this.file.writtenBytes;
  }

  /** Appends a copy of these bytes. */
  write(bytes: Uint8Array): void {
    assert(!this.finished, () => 'write to a finished snapshot');
    if (this.over) return;
    this.pendingBytes += bytes.length;
    this.encoder.write(bytes);
  }

  /** Writes the footer, syncs the file and gives it its final name. The node's log must be durable
   *  up to the snapshot's last entry: recovery relies on it. */
  finish(done: (info: SnapshotInfo) => void): void {
    assert(!this.finished, () => 'the snapshot is already finished');
    if (this.over) return;
    this.finished = true;
    const { meta } = this;
    const shape = this.encoder.end();
    this.handOver();
    this.file.sync(() => {
      this.file.rename(snapshotName(meta.index), () => {
        this.end();
        const snapshot = { ...meta, bytes: shape.bytes };
        this.host.published(snapshot, shape);
        done(snapshot);
      });
    });
  }

  /** Gives up the blocks that are only kept for reuse. A long value leaves as many as it has filled. */
  dropSpares(): void {
    this.spares.length = 0;
  }

  /** Stops, and removes the file. No callback follows. */
  abort(): void {
    if (this.over) return;
    this.end();
    this.file.abandon();
  }

  /** @internal Stops without removing the file, and calls `idle` when it is closed. */
  stop(idle: () => void): void {
    this.over = true;
    this.file.stop(idle);
  }

  private end(): void {
    this.over = true;
    this.host.over();
  }

  private collect(encoded: Uint8Array): void {
    if (this.over) return;
    const spare = this.spares.pop();
    const block = spare?.length === encoded.length ? spare : new Uint8Array(encoded.length);
    block.set(encoded);
    this.blocks.push(block);
    this.blocksBytes += block.length;
    this.handOverIfDue();
  }

  private handOverIfDue(): void {
    if (this.blocksBytes >= CHUNK_BYTES && !this.isWriting && !this.finished) this.handOver();
  }

  private handOver(): void {
    const { blocks, blocksBytes } = this;
    this.blocks = [];
    this.blocksBytes = 0;
    this.isWriting = true;
    this.file.append(blocks, () => {
      this.isWriting = false;
      this.pendingBytes = Math.max(0, this.pendingBytes - blocksBytes);
      for (const block of blocks) this.spares.push(block);
      this.handOverIfDue();
      if (!this.finished && !this.over) this.onDrain();
    });
  }
}
