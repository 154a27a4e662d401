import {
  BLOCK_HEADER_BYTES,
  encodeSnapshotFooter,
  encodeSnapshotHeader,
  FileCrc,
  SNAPSHOT_FOOTER_BYTES,
  type SnapshotMeta,
  sealBlock,
} from '../../storage/snapshot/snapshot-file.ts';

/** Encodes a state as the snapshot file that a node would write (storage/snapshot/snapshot-writer.ts). */
export class SnapshotEncoder {
  private readonly meta: SnapshotMeta;
  private readonly take: (piece: Uint8Array) => void;
  private readonly fileCrc: FileCrc;
  private readonly block: Uint8Array;
  /** How many bytes of payload the current block holds. */
  private length = 0;
  private blocks = 0;
  private bytes: number;

  /**
   * @param take receives the header, each block and the footer; the bytes are valid during the call only
   */
  constructor(meta: SnapshotMeta, blockBytes: number, take: (piece: Uint8Array) => void) {
    const header = encodeSnapshotHeader(meta, blockBytes);
    this.meta = meta;
    this.take = take;
    this.fileCrc = new FileCrc(header, meta.id, blockBytes);
    this.block = new Uint8Array(BLOCK_HEADER_BYTES + blockBytes);
    this.bytes = header.length;
    take(header);
  }

  /** Takes the next part of the encoded state. */
  write(part: Uint8Array): void {
    for (let at = 0; at < part.length; ) {
      const from = BLOCK_HEADER_BYTES + this.length;
      const taken = part.subarray(at, at + this.block.length - from);
      this.block.set(taken, from);
      this.length += taken.length;
      at += taken.length;
      if (from + taken.length === this.block.length) this.seal();
    }
  }

  end(): void {
    if (this.length > 0) this.seal();
    const bytes = this.bytes + SNAPSHOT_FOOTER_BYTES;
    this.take(encodeSnapshotFooter({ fileCrc: this.fileCrc.value, blocks: this.blocks, bytes }));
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
