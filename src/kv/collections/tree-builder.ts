import { shortLived } from '../../base/bytes/arena.ts';
import { copyBytes } from '../../base/bytes/bytes.ts';
import { ORDERED_FACTOR } from '../allowance/copied-blocks.ts';
import { BYTES_PER_UNIT } from '../work.ts';
import { type Block, treeOver, weightOf } from './block.ts';
import { BlockTree } from './block-tree.ts';
import { BLOCK_BYTES, packingOf } from './packing.ts';
import type { TreeContext } from './tree-context.ts';

/** What it costs to add an element, besides its bytes (kv/work.ts). */
const ADD_UNITS = 1 / 16;

/** Builds a tree from elements that arrive in their final order. It fills one block after another, so it
 *  never searches, moves or splits. */
export class TreeBuilder {
  private readonly context: TreeContext;
  private readonly blocks: Block[] = [];
  /** The `count` elements of the next block are pending[0, length). */
  private readonly pending = shortLived(BLOCK_BYTES);
  private length = 0;
  private count = 0;
  /** The length of all elements. */
  private bytes = 0;

  constructor(context: TreeContext) {
    this.context = context;
  }

  /** Copies the packed element bytes[from, to). */
  add(bytes: Uint8Array, from: number, to: number): void {
    const length = to - from;
    this.context.work.measure(ADD_UNITS + length / BYTES_PER_UNIT);
    this.context.work.memory.build(ORDERED_FACTOR * length);
    this.bytes += length;
    if (this.length + length > BLOCK_BYTES) this.endBlock();
    if (length > BLOCK_BYTES) this.addBlock(bytes.slice(from, to), 1);
    else {
      this.length = copyBytes(bytes, from, to, this.pending, this.length);
      this.count++;
    }
  }

  /** Returns the finished tree. @param sortBytes the length of each key's sort prefix */
  finish(sortBytes: number): BlockTree {
    this.endBlock();
    return new BlockTree(
      this.context,
      sortBytes,
      treeOver(this.context.epoch, this.blocks),
      this.bytes,
      weightOf(this.blocks, packingOf(sortBytes)),
    );
  }

  private endBlock(): void {
    if (this.count > 0) this.addBlock(this.pending.slice(0, this.length), this.count);
    this.length = 0;
    this.count = 0;
  }

  private addBlock(bytes: Uint8Array, count: number): void {
    this.blocks.push({
      isBlock: true,
      age: this.context.epoch,
      count,
      bytes,
      length: bytes.length,
    });
  }
}
