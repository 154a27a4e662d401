import { shortLived } from '../../../base/bytes/arena.ts';
import { copyBytes } from '../../../base/bytes/bytes.ts';
import { Element, elementBytes, NO_EXPIRY, writeElement, writeElementHead } from '../element.ts';
import { TreeBuilder } from '../tree-builder.ts';
import { IndexKeys, PendingPart } from './index-keys.ts';
import { join, keyOf } from './parts.ts';
import { BY_IDLE_TIME, type Delivery, deliveriesIn, holderIn, type Pending } from './pending.ts';
import { Kind } from './record-keys.ts';
import type { Range, Records } from './records.ts';

/** What it costs to encode a pending entry (kv/work.ts). */
const ENCODE_UNITS = 1 / 2;
/** The record of a pending entry has six numbers. */
const RECORD_BYTES_MAX = 64;

/** Changes many pending entries of a group, with one pass for each kind of record. The result is the same
 *  as that of changing them one by one. */
export class PendingBatch {
  private readonly records: Records;
  private readonly group: number;
  /** Whether the group has an index by idle time. */
  private readonly isIndexed: boolean;

  constructor(records: Records, group: number, isIndexed: boolean) {
    this.records = records;
    this.group = group;
    this.isIndexed = isIndexed;
  }

  /** Adds entries that aren't pending. Their IDs must ascend. */
  add(all: Iterable<Pending>): void {
    const { group, records } = this;
    const builder = new TreeBuilder(records.context);
    const packed = shortLived(RECORD_BYTES_MAX);
    for (const { id, consumer, deliveredMs, deliveries } of all) {
      records.context.work.measure(ENCODE_UNITS);
      const key = keyOf(Kind.Pending, group, id);
      const value = join(consumer, deliveredMs, deliveries);
      writeElement(packed, 0, key, value, NO_EXPIRY);
      builder.add(packed, 0, elementBytes(key.length, value.length, NO_EXPIRY));
    }
    const added = builder.finish(0);
    for (const index of this.indexes(added.count)) {
      for (const entry of added.elements()) index.add(entry);
      records.setAll(index.finish());
    }
    records.setAll(added);
  }

  /** Delivers the pending entries with these ranks again. The ranks must ascend. */
  redeliver(ranks: Uint32Array, { consumer, deliveredMs, increment }: Delivery): void {
    const { records } = this;
    const [oldHeld, oldIdle] = this.indexes(ranks.length);
    const [newHeld, newIdle] = this.indexes(ranks.length);
    const builder = new TreeBuilder(records.context);
    const cursor = records.cursor();
    const packed = shortLived(RECORD_BYTES_MAX);
    const [before, after] = [cursor.element, new Element()];
    let deliveries = -1;
    let value = packed;
    for (const rank of ranks) {
      cursor.toRank(rank);
      // Neighbours usually have the same count, and so get the same value.
      if (deliveries !== deliveriesIn(before)) {
        deliveries = deliveriesIn(before);
        value = join(consumer, deliveredMs, deliveries + increment);
      }
      const { bytes, keyFrom, valueFrom } = before;
      const keyAt = writeElementHead(packed, 0, valueFrom - keyFrom, value.length, NO_EXPIRY);
      copyBytes(
        value,
        0,
        value.length,
        packed,
        copyBytes(bytes, keyFrom, valueFrom, packed, keyAt),
      );
      after.read(packed, 0);
      builder.add(packed, 0, after.to);
      oldIdle?.add(before);
      newIdle?.add(after);
      if (holderIn(before) === consumer) continue;
      oldHeld.add(before);
      newHeld.add(after);
    }
    records.mergeAll(builder.finish(0));
    for (const index of [oldHeld, oldIdle]) if (index) records.deleteAll(index.finish());
    for (const index of [newHeld, newIdle]) if (index) records.mergeAll(index.finish());
  }

  /** Removes the pending entries with these ranks from the index by idle time. The ranks must ascend. */
  forgetIdleTimes(ranks: Uint32Array): void {
    const index = this.byIdleTime(ranks.length);
    for (const rank of ranks) index.add(this.records.at(rank));
    this.records.deleteAll(index.finish());
  }

  /** Removes those pending entries of a range that `isRemoved` selects. */
  removeWhere(range: Range, isRemoved: (entry: Element) => boolean): void {
    const indexes = this.indexes(range.to - range.from);
    this.records.removeWhere(range, (entry) => {
      if (!isRemoved(entry)) return false;
      for (const index of indexes) index.add(entry);
      return true;
    });
    for (const index of indexes) this.records.deleteAll(index.finish());
  }

  /** Adds a range of pending entries to the index by idle time. */
  indexIdleTimes({ from, to }: Range): void {
    const index = this.byIdleTime(to - from);
    for (const all = this.records.elements(from, to); all.advance();) index.add(all.element);
    this.records.setAll(index.finish());
  }

  private indexes(countMax: number): readonly [IndexKeys, ...IndexKeys[]] {
    const prefix = keyOf(Kind.Held, this.group);
    const byConsumer = new IndexKeys(this.records.context, prefix, PendingPart.Consumer, countMax);
    return this.isIndexed ? [byConsumer, this.byIdleTime(countMax)] : [byConsumer];
  }

  private byIdleTime(countMax: number): IndexKeys {
    const prefix = keyOf(Kind.Held, this.group, BY_IDLE_TIME);
    return new IndexKeys(this.records.context, prefix, PendingPart.DeliveredMs, countMax);
  }
}
