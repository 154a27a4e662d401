import { assert } from '../../../base/assert.ts';
import { copyBytes } from '../../../base/bytes/bytes.ts';
import type { Element } from '../element.ts';
import type { TreeCursor } from '../tree-cursor.ts';
import type { Group } from './group.ts';
import { keyOf, markKind, numberEnd } from './parts.ts';
import { BY_IDLE_TIME, type Delivery, deliveredAgain, type Pending, pendingIn } from './pending.ts';
import { Kind, nextKey } from './record-keys.ts';
import type { Records } from './records.ts';
import type { StreamId } from './stream-id.ts';

/**
 * Goes through pending entries of a group, and delivers some of them again. A method that takes a pending
 * entry must get the one that was returned last. Nothing else may change the stream until `finish`.
 */
export interface Redelivery {
  /** The pending entries from this ID on, of the consumer with this number or of all. */
  pendingFrom(start: StreamId, consumer?: number): Iterable<Pending>;
  /** The pending entry at this position in the index by idle time, where 0 has been idle the longest. */
  longestIdle(position: number): Pending | undefined;
  /** Its entry in the stream, unless that was deleted. Valid until the next call of any method. */
  entryOf(pending: Pending): Element | undefined;
  deliver(pending: Pending): void;
  /** The IDs of all calls must ascend. */
  acknowledge(pending: Pending): void;
  forgetIdleTime(pending: Pending): void;
  finish(): void;
}

/** Has room for the key of a pending entry: three numbers. */
const searched = new Uint8Array(32);

/** Only reads until `finish`, so each search continues where the last one of its kind has ended. Then it
 *  makes all changes together. */
export class BatchedRedelivery implements Redelivery {
  private readonly records: Records;
  private readonly group: Group;
  private readonly delivery: Delivery;
  /** What the keys of the group's pending entries have before the ID. */
  private readonly prefix: Uint8Array;
  private readonly inPending: TreeCursor;
  private readonly inEntries: TreeCursor;
  /** The record of the current pending entry, and its rank. */
  private record: Element | null = null;
  private rank = 0;
  private idleFrom: number | null = null;
  private idleCount = 0;
  /** The ranks of the records that `deliver` and `forgetIdleTime` were called for. */
  private readonly delivered: number[] = [];
  private readonly forgotten: number[] = [];
  private readonly acknowledged: StreamId[] = [];

  constructor(records: Records, group: Group, delivery: Delivery) {
    this.records = records;
    this.group = group;
    this.delivery = delivery;
    this.prefix = keyOf(Kind.Pending, group.number);
    this.inPending = records.cursor();
    this.inEntries = records.cursor();
  }

  *pendingFrom(start: StreamId, consumer?: number): Generator<Pending, void> {
    const { group, records } = this;
    const kind = consumer === undefined ? Kind.Pending : Kind.Held;
    const numbers = consumer === undefined ? [group.number] : [group.number, consumer];
    const end = nextKey(kind, ...numbers);
    let rank = records.rankOf(keyOf(kind, ...numbers, start));
    for (const all = records.elements(rank); all.advance() && all.element.compare(end) < 0; rank++)
      yield kind === Kind.Held ? this.follow(all.element, 2) : this.moveTo(all.element, rank);
  }

  longestIdle(position: number): Pending | undefined {
    const { group, records } = this;
    if (this.idleFrom === null) {
      this.idleFrom = records.rankOf(keyOf(Kind.Held, group.number, BY_IDLE_TIME));
      this.idleCount =
        records.rankOf(nextKey(Kind.Held, group.number, BY_IDLE_TIME)) - this.idleFrom;
    }
    if (position >= this.idleCount) return undefined;
    return this.follow(records.at(this.idleFrom + position), 3);
  }

  entryOf(): Element | undefined {
    const { bytes, keyFrom, valueFrom } = this.record!;
    const length = copyBytes(bytes, numberEnd(bytes, keyFrom), valueFrom, searched, 0);
    markKind(searched, Kind.Entry);
    return this.inEntries.find(searched, 0, length) ? this.inEntries.element : undefined;
  }

  deliver(): void {
    this.delivered.push(this.rank);
  }

  acknowledge({ id }: Pending): void {
    this.acknowledged.push(id);
  }

  forgetIdleTime(): void {
    this.forgotten.push(this.rank);
  }

  finish(): void {
    const { delivered, delivery, forgotten, group, records } = this;
    if (records.context.work.isBulk(delivered.length + forgotten.length)) {
      // The indexes come after the pending entries, so their changes don't shift these ranks.
      group.batch.forgetIdleTimes(Uint32Array.from(forgotten).sort());
      group.batch.redeliver(Uint32Array.from(delivered).sort(), delivery);
    } else {
      for (const rank of forgotten) group.forgetIdleTime(pendingIn(records.at(rank)));
      for (const rank of delivered)
        group.deliver(deliveredAgain(pendingIn(records.at(rank)), delivery));
    }
    group.acknowledgeAll(this.acknowledged);
  }

  /** Goes to the pending entry that a record of an index stands for.
   *  @param numbers how many numbers its key has before the ID */
  private follow({ bytes, keyFrom, valueFrom }: Element, numbers: number): Pending {
    const { inPending, prefix } = this;
    let idFrom = keyFrom;
    for (let i = 0; i < numbers; i++) idFrom = numberEnd(bytes, idFrom);
    const idAt = copyBytes(prefix, 0, prefix.length, searched, 0);
    const isFound = inPending.find(
      searched,
      0,
      copyBytes(bytes, idFrom, valueFrom, searched, idAt),
    );
    assert(isFound, () => 'an index has an entry that is not pending');
    return this.moveTo(inPending.element, inPending.rank);
  }

  private moveTo(record: Element, rank: number): Pending {
    this.record = record;
    this.rank = rank;
    return pendingIn(record);
  }
}
