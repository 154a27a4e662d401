import {
  BLOCK_HEADER_BYTES,
  encodeSnapshotFooter,
  encodeSnapshotHeader,
  FileCrc,
  SNAPSHOT_FOOTER_BYTES,
  type SnapshotMeta,
  type SnapshotShape,
  sealBlock,
} from './snapshot-file.ts';

/** Turns an encoded state into a snapshot file, for a node, a backup or a restore. */
export class SnapshotEncoder {
  private readonly meta: SnapshotMeta;
  private readonly take: (part: Uint8Array) => void;
  private readonly fileCrc: FileCrc;
  private readonly headerBytes: number;
  private readonly block: Uint8Array;
  /** How many bytes of payload the current block holds. */
  private length = 0;
  private blocks = 0;
  private bytes: number;

  /**
   * @param take receives the header, each block and the footer; the bytes are valid during the call only
   */
  constructor(meta: SnapshotMeta, blockBytes: number, take: (part: Uint8Array) => void) {
    const header = encodeSnapshotHeader(meta, blockBytes);
    this.meta = meta;
    this.take = take;
    this.fileCrc = new FileCrc(header, meta.id, blockBytes);
    this.block = new Uint8Array(BLOCK_HEADER_BYTES + blockBytes);
    this.headerBytes = header.length;
    this.bytes = header.length;
    take(header);
  }

  /** Takes the next part of the encoded state. */
  write(part: Uint8Array): void {
    for (let at = 0; at < part.length;) {
      const from = BLOCK_HEADER_BYTES + this.length;
      const taken = part.subarray(at, at + this.block.length - from);
      this.block.set(taken, from);
      this.length += taken.length;
      at += taken.length;
      if (from + taken.length === this.block.length) this.seal();
    }
  }

  end(): SnapshotShape {
    if (this.length > 0) this.seal();
    const bytes = this.bytes + SNAPSHOT_FOOTER_BYTES;
    const { block, blocks, headerBytes } = this;
    const fileCrc = this.fileCrc.value;
    this.take(encodeSnapshotFooter({ fileCrc, blocks, bytes }));
    return { headerBytes, blockBytes: block.length - BLOCK_HEADER_BYTES, fileCrc, bytes };
  }

  private seal(): void {
    const { block, blocks, length } = this;
    sealBlock(block, 0, length, this.meta.id, blocks);
    this.fileCrc.add(block, 0, blocks);
    this.blocks++;
    this.bytes += BLOCK_HEADER_BYTES + length;
    this.length = 0;
    this.take(block.subarray(0, BLOCK_HEADER_BYTES + length));
  }
}
