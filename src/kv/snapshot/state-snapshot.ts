import { assert } from '../../base/assert.ts';
import { writeU32 } from '../../base/bytes.ts';
import type { FeatureLevel } from '../../base/feature-level.ts';
import type { Revision } from '../../base/ids.ts';
import { blocksOf } from '../collections/block.ts';
import { BLOCK_BYTES, ByteBlocks } from '../memory/byte-blocks.ts';
import { type Cells, NO_DEADLINE } from '../memory/cells.ts';
import type { CollectionTable } from '../memory/collection-table.ts';
import type { CreationOrder } from '../memory/creation-order.ts';
import type { Keyspace } from '../memory/keyspace.ts';
import { SerialMap } from '../memory/serial-map.ts';
import type { Address } from '../memory/slab.ts';
import { stateHash } from './state-hash.ts';
import {
  encodeStateHeader,
  ITEM_HEAD_BYTES_MAX,
  STREAM_TRAILER_BYTES,
  type StatePart,
  trailerHash,
  writeVarint,
} from './state-stream.ts';

/** A call of `next` visits at most one cell for each this many requested bytes. That bounds its work even
 *  if the cells aren't part of the snapshot. */
const BYTES_PER_VISIT = 16;

interface LargeElements {
  readonly serial: number;
  readonly pieces: Iterator<Uint8Array, void>;
}

/**
 * The state at one moment as a stream of bytes (state-stream.ts), written in small steps while the
 * state changes: copy on write, cell by cell.
 *
 * It walks the cells in order of creation and remembers the last serial. It skips cells that a
 * later revision has written. If a cell that it hasn't reached is about to be overwritten or
 * deleted, it writes the cell to the stream at once, out of order. So the stream has every item of
 * that moment exactly once, and later changes can't make it longer.
 *
 * It needs memory for the bytes that `next` hasn't returned yet: at most the result of one call,
 * plus the items that were overwritten or deleted since that call. FLUSHALL costs nothing, but the old
 * data stays in memory until the walk ends.
 */
export class StateSnapshot {
  /** The revision of the state in this snapshot. */
  readonly revision: Revision;
  private readonly keyspace: Keyspace;
  private readonly cells: Cells;
  private readonly creation: CreationOrder;
  private readonly collections: CollectionTable;
  /** Large collections whose items are in the stream, but not all of their elements. */
  private readonly unwritten: LargeElements[] = [];
  private readonly hash: number;
  /** The pieces of the header that `next` hasn't returned yet. */
  private header: Uint8Array[];
  /** The bytes after the header that `next` hasn't returned yet. */
  private readonly out = new ByteBlocks();
  private readonly head = new Uint8Array(ITEM_HEAD_BYTES_MAX);
  /** Number of items that still have to be written to the stream. */
  private itemsLeft: number;
  /** The walk has visited all cells up to this serial. */
  private position = 0;
  /** The serial of the last item that the walk wrote. */
  private lastSerial = 0;
  /** The serials of cells that were written early and then restored by an undo. The walk must skip them,
   *  although they have their old revision again. */
  private readonly written = new SerialMap<true>();
  private isWhole = false;
  private isEnded = false;

  constructor(
    keyspace: Keyspace,
    revision: Revision,
    featureLevel: FeatureLevel,
    parts: readonly StatePart[] = [],
  ) {
    const { keysCreated, clockMs, storedSize: count } = keyspace;
    this.keyspace = keyspace;
    this.revision = revision;
    this.itemsLeft = count;
    const header = { revision, keysCreated, count, featureLevel, clockMs, parts };
    this.hash = trailerHash(stateHash(keyspace.digest, revision, keysCreated), header);
    const { cells, creation, collections } = keyspace.walk(this);
    this.collections = collections;
    this.cells = cells;
    this.creation = creation;
    this.header = encodeStateHeader(header);
  }

  /** Size of the stream's bytes that `next` hasn't returned yet. */
  get bufferedBytes(): number {
    return this.header.reduce((sum, { length }) => sum + length, this.out.length);
  }

  /** Whether the snapshot has ended: all bytes have been returned, or `end` was called. */
  get ended(): boolean {
    return this.isEnded;
  }

  /**
   * Returns the next bytes of the stream, or null after the last ones. They are valid until the next call
   * or the next change of the state. The work is limited by `bytesMax` plus one item. So the result can
   * be empty before the end, if the walk has met only cells that changed after the snapshot began.
   * @param bytesMax above 0. A call returns at most 64 KiB.
   */
  next(bytesMax: number): Uint8Array | null {
    if (this.isEnded) return null;
    if (this.header.length > 0) return this.takeHeader(Math.min(bytesMax, BLOCK_BYTES));
    this.walk(Math.min(bytesMax, BLOCK_BYTES));
    if (this.isWhole && this.out.length === 0) {
      this.end();
      return null;
    }
    return this.out.take(bytesMax);
  }

  /** Ends or aborts the snapshot and frees its memory. */
  end(): void {
    this.keyspace.unwatch(this);
    this.header = [];
    this.out.clear();
    this.unwritten.length = 0;
    this.isEnded = true;
  }

  /** Saves a cell to the stream if the snapshot still needs it. The keyspace calls this before it
   *  overwrites or frees the cell. */
  beforeChange(address: Address): void {
    const { cells } = this;
    const serial = cells.serial(address);
    if (serial <= this.position || cells.modRevision(address) > this.revision) return;
    if (this.written.get(serial)) return;
    const at = writeVarint(this.head, 0, 0);
    this.write(address, writeVarint(this.head, at, serial));
    this.close();
  }

  /** An undo has restored a cell that `beforeChange` has already written, so the walk must skip it. */
  putBack(serial: number, modRevision: Revision): void {
    if (serial > this.position && modRevision <= this.revision) this.written.set(serial, true);
  }

  private takeHeader(bytesMax: number): Uint8Array {
    const piece = this.header[0]!;
    if (piece.length > bytesMax) this.header[0] = piece.subarray(bytesMax);
    else this.header.shift();
    return piece.subarray(0, bytesMax);
  }

  /** Writes further keys to the stream until this many bytes are buffered. */
  private walk(bytes: number): void {
    if (this.isWhole || this.out.length >= bytes) return;
    const { cells, out } = this;
    this.writeElements(bytes);
    if (out.length >= bytes || this.itemsLeft === 0) {
      this.close();
      return;
    }
    let visits = Math.ceil(bytes / BYTES_PER_VISIT);
    for (const address of this.creation.oldestFrom(this.position + 1)) {
      this.position = cells.serial(address);
      if (cells.modRevision(address) <= this.revision && !this.written.get(this.position)) {
        const step = this.position - this.lastSerial;
        this.lastSerial = this.position;
        this.write(address, writeVarint(this.head, 0, step));
        this.writeElements(bytes);
      }
      if (this.itemsLeft === 0 || out.length >= bytes || --visits === 0) break;
    }
    this.close();
    assert(this.itemsLeft === 0 || out.length >= bytes || visits === 0, () => {
      return `${this.itemsLeft} items of a snapshot are not there`;
    });
  }

  /** Writes elements of large collections until this many bytes are buffered. */
  private writeElements(bytes: number): void {
    const { head, out, unwritten } = this;
    while (unwritten.length > 0 && out.length < bytes) {
      const { serial, pieces } = unwritten[0]!;
      const { done, value: piece } = pieces.next();
      if (done === true) {
        unwritten.shift();
        continue;
      }
      let at = writeVarint(head, writeVarint(head, 0, 0), 0);
      at = writeVarint(head, writeVarint(head, at, serial), piece.length);
      out.append(head, 0, at);
      out.append(piece, 0, piece.length);
    }
  }

  /**
   * Writes one cell to the stream as an item.
   * @param headAt the position after the serial in the item's head
   */
  private write(address: Address, headAt: number): void {
    const { cells, head, out } = this;
    const keyLength = cells.keyLength(address);
    const valueLength = cells.valueLength(address);
    const deadlineMs = cells.deadlineMs(address);
    const type = cells.type(address);
    let at = headAt;
    if (type !== 0) at = writeVarint(head, writeVarint(head, writeVarint(head, at, 0), 0), type);
    if (deadlineMs !== NO_DEADLINE) at = writeVarint(head, writeVarint(head, at, 0), deadlineMs);
    at = writeVarint(head, at, cells.modRevision(address));
    at = writeVarint(head, at, keyLength);
    at = writeVarint(head, at, valueLength);
    out.append(head, 0, at);
    const from = cells.keyFrom(address);
    out.append(cells.bytes(address), from, from + keyLength + valueLength);
    this.itemsLeft--;
    const serial = cells.serial(address);
    const large = this.collections.largeOf(serial);
    if (large !== undefined) this.unwritten.push({ serial, pieces: blocksOf(large.root) });
  }

  /** Stops watching the keyspace once every item is in the stream, because later changes don't matter. */
  private close(): void {
    if (this.itemsLeft > 0 || this.isWhole) return;
    this.keyspace.unwatch(this);
    if (this.unwritten.length > 0) return;
    this.isWhole = true;
    const trailer = new Uint8Array(STREAM_TRAILER_BYTES);
    writeU32(trailer, 0, this.hash);
    this.out.append(trailer, 0, STREAM_TRAILER_BYTES);
  }
}
