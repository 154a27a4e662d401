import { shortLived } from '../../base/bytes/arena.ts';
import { ByteWriter, copyBytes, EMPTY_BYTES } from '../../base/bytes/bytes.ts';
import { DOUBLE_BYTES, writeDouble } from '../../base/numbers/double.ts';
import { ORDERED_FACTOR } from '../allowance/copied-blocks.ts';
import type { BlockTree } from './block-tree.ts';
import { Element, elementBytes, NO_EXPIRY, writeElementHead } from './element.ts';
import type { ElementRange } from './element-range.ts';
import { merge } from './merge.ts';
import { BATCH_MAX, sortBatch } from './sort-batch.ts';
import { HASH_BYTES, SCORE_BYTES, writeByHash, writeByScore } from './sort-keys.ts';
import { TreeBuilder } from './tree-builder.ts';
import type { TreeContext } from './tree-context.ts';

/** What it costs to sort an element, besides its bytes (kv/work.ts). */
const SORT_UNITS = 1 / 8;
/** A batch of long elements ends at this length, so that sorting it never takes long. */
const BATCH_BYTES_MAX = 256 * 1024;
const FIRST_BATCH_BYTES = 1024;
/** A sorter that keeps only N elements drops the surplus once it has collected 2 × N plus this many. */
const SURPLUS_MIN = 64;

/**
 * Sorts elements by the bytes of their keys, off the heap, and keeps only the first `countMax` of them.
 * Equal keys may occur more than once.
 *
 * It collects elements in batches. Each batch is sorted into a tree of its own, a *run*, and the runs are
 * merged at the end. So work is counted, and heartbeats are sent, all the time.
 */
export class Sorter {
  private readonly context: TreeContext;
  private readonly isDescending: boolean;
  private readonly countMax: number;
  private readonly batch = new ByteWriter(shortLived(FIRST_BATCH_BYTES));
  private batchCount = 0;
  private runs: BlockTree[] = [];
  /** The number of elements in the batch and the runs. */
  private count = 0;
  /** The last element that was kept when the surplus was dropped. New elements that sort after it are
   *  ignored. */
  private worst: Element | null = null;
  /** The element that is being added. */
  private readonly added = new Element();

  constructor(context: TreeContext, isDescending = false, countMax = Number.POSITIVE_INFINITY) {
    this.context = context;
    this.isDescending = isDescending;
    this.countMax = countMax;
  }

  /** New elements that sort after this one are ignored; null while all are collected. */
  get threshold(): Element | null {
    return this.worst;
  }

  add(key: Uint8Array, value: Uint8Array = EMPTY_BYTES): void {
    const at = this.begin(key.length, value.length);
    const { bytes } = this.batch;
    copyBytes(value, 0, value.length, bytes, copyBytes(key, 0, key.length, bytes, at));
    this.end();
  }

  /** Adds an element's name, to be sorted by this score. */
  addByScore(score: number, { bytes, nameFrom, valueFrom }: Element): void {
    const at = this.begin(SCORE_BYTES + valueFrom - nameFrom, 0);
    writeByScore(this.batch.bytes, at, score, bytes, nameFrom, valueFrom);
    this.end();
  }

  /**
   * Adds an element's name, to be sorted by its hash.
   * @param score becomes the value, unless it is null
   */
  addByHash({ bytes, nameFrom, valueFrom }: Element, score: number | null): void {
    const at = this.begin(HASH_BYTES + valueFrom - nameFrom, score === null ? 0 : DOUBLE_BYTES);
    const valueAt = writeByHash(this.batch.bytes, at, bytes, nameFrom, valueFrom);
    if (score !== null) writeDouble(this.batch.bytes, valueAt, score);
    this.end();
  }

  /** The elements in order, after the first `skipped`. */
  elements(skipped: number): ElementRange {
    const tree = this.finish(0);
    return this.isDescending ? tree.reversed(0, tree.count - skipped) : tree.elements(skipped);
  }

  /**
   * Builds a tree of the kept elements, in ascending order.
   * @param sortBytes the length of each key's sort prefix
   */
  finish(sortBytes: number): BlockTree {
    const { count, countMax, runs } = this;
    const last = this.sortBatch(sortBytes);
    if (runs.length === 0 && count <= countMax) return last;
    const builder = new TreeBuilder(this.context);
    // In descending order, the elements with the lowest keys are dropped.
    let rank = this.isDescending ? Math.min(0, countMax - count) : 0;
    merge(
      this.context.work,
      [...runs, last].map((run) => run.elements()),
      ({ bytes, from, to }) => {
        if (rank >= 0 && rank < countMax) builder.add(bytes, from, to);
        rank++;
      },
    );
    for (const { bytes } of [...runs, last]) this.context.work.memory.drop(ORDERED_FACTOR * bytes);
    this.runs = [];
    return builder.finish(sortBytes);
  }

  /** Starts an element after the end of the batch. @returns where its key and value have to be written */
  private begin(keyLength: number, valueLength: number): number {
    const { batch } = this;
    const length = elementBytes(keyLength, valueLength, NO_EXPIRY);
    this.context.work.measureBytes(length, SORT_UNITS);
    batch.reserve(length);
    return writeElementHead(batch.bytes, batch.length, keyLength, valueLength, NO_EXPIRY);
  }

  /** Makes the element that was written a part of the batch, unless it can't be among those that are
   *  kept. */
  private end(): void {
    const { added, batch, countMax, isDescending, worst } = this;
    added.read(batch.bytes, batch.length);
    if (countMax === 0) return;
    if (worst !== null && added.compareTo(worst) * (isDescending ? -1 : 1) >= 0) return;
    batch.length = added.to;
    this.batchCount++;
    if (++this.count >= 2 * countMax + SURPLUS_MIN) this.dropSurplus();
    else if (this.batchCount === BATCH_MAX || batch.length >= BATCH_BYTES_MAX)
      this.runs.push(this.sortBatch(0));
  }

  private dropSurplus(): void {
    const kept = this.finish(0);
    this.runs = [kept];
    this.count = kept.count;
    kept.toRank(this.isDescending ? 0 : kept.count - 1);
    this.worst = kept.element;
  }

  /** Empties the batch. @returns its elements in order */
  private sortBatch(sortBytes: number): BlockTree {
    const { bytes, length } = this.batch;
    const builder = new TreeBuilder(this.context);
    sortBatch(bytes, length, (from, to) => builder.add(bytes, from, to));
    this.batch.clear();
    this.batchCount = 0;
    return builder.finish(sortBytes);
  }
}
