import { assert } from '../../base/assert.ts';
import { shortLived } from '../../base/bytes/arena.ts';
import type { Revision } from '../../base/log/ids.ts';
import { chunksOf } from '../collections/block.ts';
import type { ByteBlocks } from '../memory/byte-blocks.ts';
import { type Cells, NO_EXPIRY } from '../memory/cells.ts';
import type { CollectionTable } from '../memory/collection-table.ts';
import type { CreationOrder } from '../memory/creation-order.ts';
import type { Keyspace } from '../memory/keyspace.ts';
import type { CellWatch } from '../memory/keyspace-parts.ts';
import { SerialMap } from '../memory/serial-map.ts';
import type { Address } from '../memory/slab.ts';
import { itemCode, SUMMED_CODE } from './state-hash.ts';
import { ITEM_HEAD_BYTES_MAX, writeVarint } from './state-stream.ts';

/** A call of `walk` visits at most one cell for each this many requested bytes. That bounds its work even
 *  if the cells aren't part of the snapshot. */
const BYTES_PER_VISIT = 16;

/** What the walks of one snapshot may spend on cells that they write out of order. */
export interface CopyBudget {
  /** No cell is copied while more bytes than this are buffered. */
  bytesMax: number;
  /** A cell has changed without being copied, so the stream can't be completed. */
  isExceeded: boolean;
}

interface LargeElements {
  readonly serial: number;
  readonly chunks: Iterator<Uint8Array, void>;
}

/**
 * Writes the items of one database to a snapshot, while they change.
 *
 * It walks the cells in order of creation and remembers the last serial. It skips cells that a
 * later revision has written. If a cell that it hasn't reached is about to be overwritten or
 * deleted, it writes the cell to the stream at once, out of order. So the stream has every item of
 * that moment exactly once, and later changes can't make it longer.
 */
export class KeyspaceWalk implements CellWatch {
  private readonly revision: Revision;
  private readonly keyspace: Keyspace;
  private readonly cells: Cells;
  private readonly creation: CreationOrder;
  private readonly collections: CollectionTable;
  /** Large collections whose items are in the stream, but not all of their elements. */
  private readonly unwritten: LargeElements[] = [];
  private readonly out: ByteBlocks;
  private readonly copyBudget: CopyBudget;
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

  /** @param out the stream, which the walks of all databases share */
  constructor(keyspace: Keyspace, revision: Revision, out: ByteBlocks, copyBudget: CopyBudget) {
    this.keyspace = keyspace;
    this.revision = revision;
    this.out = out;
    this.copyBudget = copyBudget;
    this.itemsLeft = keyspace.storedSize;
    const { cells, creation, collections } = keyspace.walk(this);
    this.collections = collections;
    this.cells = cells;
    this.creation = creation;
  }

  /** Whether all items and their elements are in the stream. */
  get isWhole(): boolean {
    return this.itemsLeft === 0 && this.unwritten.length === 0;
  }

  /** Stops watching the keyspace. */
  end(): void {
    this.keyspace.unwatch(this);
  }

  /** Saves a cell to the stream if the snapshot still needs it. The keyspace calls this before it
   *  overwrites or frees the cell. */
  beforeChange(address: Address): void {
    const { cells, copyBudget } = this;
    const serial = cells.serial(address);
    if (serial <= this.position || cells.modRevision(address) > this.revision) return;
    if (this.written.get(serial)) return;
    copyBudget.isExceeded ||= this.out.length > copyBudget.bytesMax;
    if (copyBudget.isExceeded) return;
    const at = writeVarint(this.head, 0, 0);
    this.write(address, writeVarint(this.head, at, serial));
  }

  /** An undo has restored a cell that `beforeChange` has already written, so the walk must skip it. */
  putBack(serial: number, modRevision: Revision): void {
    if (serial > this.position && modRevision <= this.revision) this.written.set(serial, true);
  }

  /** Writes further keys to the stream until this many bytes are buffered. */
  walk(bytes: number): void {
    const { cells, out } = this;
    this.writeElements(bytes);
    if (out.length >= bytes || this.itemsLeft === 0) return;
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
    assert(this.itemsLeft === 0 || out.length >= bytes || visits === 0, () => {
      return `${this.itemsLeft} items of a snapshot are not there`;
    });
  }

  /** Writes elements of large collections until this many bytes are buffered. */
  private writeElements(bytes: number): void {
    const { out, unwritten } = this;
    while (unwritten.length > 0 && out.length < bytes) {
      const { serial, chunks } = unwritten[0]!;
      const { done, value: chunk } = chunks.next();
      if (done === true) unwritten.shift();
      else this.writeChunk(serial, chunk);
    }
  }

  private writeChunk(serial: number, chunk: Uint8Array): void {
    const { head, out } = this;
    let at = writeVarint(head, writeVarint(head, 0, 0), 0);
    at = writeVarint(head, writeVarint(head, at, serial), chunk.length);
    out.append(head, 0, at);
    out.append(chunk, 0, chunk.length);
  }

  /**
   * Writes one cell to the stream as an item.
   * @param headAt the position after the serial in the item's head
   */
  private write(address: Address, headAt: number): void {
    const { cells, head, out } = this;
    const keyLength = cells.keyLength(address);
    const valueLength = cells.valueLength(address);
    const expiresAtMs = cells.expiresAtMs(address);
    const mark = cells.isSummed(address) ? SUMMED_CODE : 0;
    const code = itemCode(cells.type(address), this.keyspace.database) + mark;
    let at = headAt;
    if (code !== 0) at = writeVarint(head, writeVarint(head, writeVarint(head, at, 0), 0), code);
    if (expiresAtMs !== NO_EXPIRY) at = writeVarint(head, writeVarint(head, at, 0), expiresAtMs);
    at = writeVarint(head, at, cells.modRevision(address));
    at = writeVarint(head, at, keyLength);
    at = writeVarint(head, at, valueLength);
    out.append(head, 0, at);
    const from = cells.keyFrom(address);
    out.append(cells.bytes(address), from, from + keyLength + valueLength);
    if (--this.itemsLeft === 0) this.end();
    const serial = cells.serial(address);
    const large = this.collections.largeOf(serial, this.keyspace.treeContext.epoch, shortLived);
    if (large === undefined) return;
    const chunks = chunksOf(large.root);
    // The copy of an off-heap hash goes into the stream immediately, where the budget for copies counts
    // it.
    if (this.collections.isOffHeap(serial))
      for (const chunk of chunks) this.writeChunk(serial, chunk);
    else this.unwritten.push({ serial, chunks });
  }
}
