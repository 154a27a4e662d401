import { readU32 } from '../../base/bytes/bytes.ts';
import {
  BLOCK_HEADER_BYTES,
  blockIsWhole,
  decodeSnapshotFooter,
  decodeSnapshotHeader,
  FileCrc,
  SNAPSHOT_FOOTER_BYTES,
  type Snapshot,
  type SnapshotHeader,
  type SnapshotShape,
} from './snapshot-file.ts';

/** Gets the payload of a block. It is a slice of a buffer that will be reused. */
export type OnBlock = (payload: Uint8Array) => void;

/** Verifies the file of a snapshot, part by part from the start. */
export class SnapshotVerifier {
  header: SnapshotHeader | null = null;
  /** The file offset at which the next part (header, block or footer) begins. */
  offset = 0;
  blocks = 0;
  /** The header is intact, but has an unknown format version. */
  unknownVersion = false;
  /** Whether the whole file has been verified. */
  isWhole = false;
  private fileCrc: FileCrc | null = null;
  /** Whether a shorter block was seen. Only the last block may be shorter. */
  private lastSeen = false;

  /**
   * Verifies the complete parts in bytes[from, to). The first one must begin at `offset` of the file.
   * @returns where it stopped, which is before `to` if the last part is incomplete; or what is wrong
   */
  take(bytes: Uint8Array, from: number, to: number, onBlock: OnBlock): number | string {
    let at = from;
    while (at < to) {
      const length = this.takePart(bytes, at, to, onBlock);
      if (typeof length === 'string') return length;
      if (length === 0) break;
      at += length;
      this.offset += length;
    }
    return at;
  }

  /** The verified snapshot. Only valid if `isWhole`. */
  get snapshot(): Snapshot {
    const { index, term, id, configuration } = this.header!;
    return { index, term, id, configuration, bytes: this.offset };
  }

  get shape(): SnapshotShape {
    const { headerBytes, blockBytes } = this.header!;
    return { headerBytes, blockBytes, fileCrc: this.fileCrc!.value, bytes: this.offset };
  }

  /** @returns the length of the part at `at`; 0 if it is incomplete; or what is wrong */
  private takePart(bytes: Uint8Array, at: number, to: number, onBlock: OnBlock): number | string {
    if (this.isWhole) return 'data follows the end of the snapshot';
    if (this.header === null) return this.takeHeader(bytes, at, to);
    if (to - at < BLOCK_HEADER_BYTES) return 0;
    const length = readU32(bytes, at);
    if (length === 0) return this.takeFooter(bytes, at, to);
    if (length > this.header.blockBytes || this.lastSeen)
      return `block ${this.blocks} has a bad length`;
    const end = at + BLOCK_HEADER_BYTES + length;
    if (end > to) return 0;
    if (!blockIsWhole(bytes, at, this.header.id, this.blocks)) {
      return `block ${this.blocks} is corrupt`;
    }
    this.fileCrc!.add(bytes, at, this.blocks);
    this.blocks++;
    this.lastSeen = length < this.header.blockBytes;
    onBlock(bytes.subarray(at + BLOCK_HEADER_BYTES, end));
    return end - at;
  }

  private takeHeader(bytes: Uint8Array, at: number, to: number): number | string {
    const header = decodeSnapshotHeader(bytes, at, to);
    if (header === 'short') return 0;
    this.unknownVersion = header === 'version';
    if (typeof header === 'string') return `the header is corrupt (${header})`;
    this.header = header;
    const headerBytes = bytes.subarray(at, at + header.headerBytes);
    this.fileCrc = new FileCrc(headerBytes, header.id, header.blockBytes);
    return header.headerBytes;
  }

  private takeFooter(bytes: Uint8Array, at: number, to: number): number | string {
    if (to - at < SNAPSHOT_FOOTER_BYTES) return 0;
    const footer = decodeSnapshotFooter(bytes, at);
    const isRight =
      footer !== null &&
      footer.blocks === this.blocks &&
      footer.fileCrc === this.fileCrc?.value &&
      footer.bytes === this.offset + SNAPSHOT_FOOTER_BYTES;
    if (!isRight) return 'the footer is corrupt';
    this.isWhole = true;
    return SNAPSHOT_FOOTER_BYTES;
  }
}
