import { ByteWriter, copyBytes } from '../../../base/bytes/bytes.ts';
import type { BlockTree } from '../block-tree.ts';
import {
  type Element,
  elementEnd,
  NO_EXPIRY,
  SHORT_HEAD_BYTES,
  writeElementHead,
} from '../element.ts';
import { VISIT_UNITS } from '../element-range.ts';
import { TreeBuilder } from '../tree-builder.ts';
import type { TreeContext } from '../tree-context.ts';
import { numberEnd, PartReader } from './parts.ts';

/** The positions of the numbers in the value of a pending entry (record-keys.ts). */
export const PendingPart = { Consumer: 0, DeliveredMs: 1 } as const;
export type PendingPart = (typeof PendingPart)[keyof typeof PendingPart];

const RADIX = 2048;
const USUAL_RECORD_BYTES = 22;

/**
 * Builds the records that many pending entries have in an index: by consumer, or by idle time. Their keys
 * are a prefix, that number and the ID. It copies these parts without decoding an ID, and keeps
 * nothing on the heap.
 */
export class IndexKeys {
  private readonly context: TreeContext;
  private readonly prefix: Uint8Array;
  private readonly part: PendingPart;
  private readonly packed: ByteWriter;
  /** For each record, where it starts in `packed`, and the number by which it is sorted. */
  private readonly starts: Uint32Array;
  private readonly numbers: Float64Array;
  private count = 0;
  private lowest = Number.POSITIVE_INFINITY;
  private highest = 0;
  private isInOrder = true;

  constructor(context: TreeContext, prefix: Uint8Array, part: PendingPart, countMax: number) {
    this.context = context;
    this.prefix = prefix;
    this.part = part;
    this.packed = new ByteWriter(USUAL_RECORD_BYTES * countMax);
    this.starts = new Uint32Array(countMax);
    this.numbers = new Float64Array(countMax);
  }

  /** Adds the key for the record of a pending entry. IDs must ascend. */
  add({ bytes, keyFrom, valueFrom }: Element): void {
    const { packed, prefix } = this;
    this.context.work.measure(2 * VISIT_UNITS);
    const from = this.part === PendingPart.Consumer ? valueFrom : numberEnd(bytes, valueFrom);
    const reader = new PartReader(bytes, from);
    const number = reader.number();
    if (number < this.highest) this.isInOrder = false;
    else this.highest = number;
    if (number < this.lowest) this.lowest = number;
    this.starts[this.count] = packed.length;
    this.numbers[this.count++] = number;

    const idFrom = numberEnd(bytes, keyFrom);
    const length = prefix.length + (reader.at - from) + (valueFrom - idFrom);
    packed.reserve(SHORT_HEAD_BYTES + length);
    let at = writeElementHead(packed.bytes, packed.length, length, 0, NO_EXPIRY);
    at = copyBytes(prefix, 0, prefix.length, packed.bytes, at);
    at = copyBytes(bytes, from, reader.at, packed.bytes, at);
    packed.length = copyBytes(bytes, idFrom, valueFrom, packed.bytes, at);
  }

  /** A sorted tree of the records. */
  finish(): BlockTree {
    const { bytes } = this.packed;
    const order = this.isInOrder ? null : this.sort();
    const builder = new TreeBuilder(this.context);
    for (let rank = 0; rank < this.count; rank++) {
      const start = this.starts[order === null ? rank : order[rank]!]!;
      builder.add(bytes, start, elementEnd(bytes, start));
    }
    return builder.finish(0);
  }

  /** A radix sort, with the least significant digit first. It is stable, so records with equal numbers
   *  stay in the order of their IDs. @returns the positions of the records, in order */
  private sort(): Uint32Array {
    let order: Uint32Array = new Uint32Array(this.count);
    for (let i = 0; i < order.length; i++) order[i] = i;
    for (let unit = 1; unit <= this.highest - this.lowest; unit *= RADIX)
      order = this.sortByDigit(order, unit);
    return order;
  }

  private sortByDigit(order: Uint32Array, unit: number): Uint32Array {
    const { count, lowest, numbers } = this;
    const { work } = this.context;
    const digits = new Uint16Array(count);
    const places = new Uint32Array(RADIX + 1);
    for (let i = 0; i < count; i++) {
      digits[i] = ((numbers[i]! - lowest) / unit) & (RADIX - 1);
      places[digits[i]! + 1]!++;
    }
    for (let digit = 1; digit < RADIX; digit++) places[digit]! += places[digit - 1]!;
    const sorted = new Uint32Array(count);
    for (let rank = 0; rank < count; rank++) {
      work.measure(VISIT_UNITS);
      sorted[places[digits[order[rank]!]!]!++] = order[rank]!;
    }
    return sorted;
  }
}
