import { byteString, bytesOf, EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import type { Element } from '../element.ts';
import { join, keyOf, PartReader } from './parts.ts';
import {
  BY_IDLE_TIME,
  deliveredMsIn,
  heldId,
  holderIn,
  idleId,
  type Pending,
  pendingIn,
} from './pending.ts';
import { PendingBatch } from './pending-batch.ts';
import { Kind, nextKey } from './record-keys.ts';
import type { Range, Records } from './records.ts';
import { ID_MAX, type StreamId } from './stream-id.ts';

export interface Consumer {
  readonly number: number;
  /** The consumer's name, as a byte string. */
  readonly name: string;
  /** When the consumer last asked for entries, in ms since 1970. */
  seenMs: number;
  /** When the consumer last received entries; null: never. */
  activeMs: number | null;
}

/** Reading this many records in order takes about as long as counting a range of them. */
const ENTRIES_PER_SEARCH = 16;

/** Consumers that share the entries of a stream: each entry goes to one of them. */
export class Group {
  readonly name: Uint8Array;
  /** The ID of the last entry that was delivered to the group. */
  lastId: StreamId = 0n;
  /** How many entries were ever added to the stream up to the group's position; null if unknown. */
  entriesRead: number | null = null;
  readonly number: number;
  private readonly records: Records;
  private consumersCreated = 0;
  /** Whether the pending entries are also sorted by their idle time. */
  private isIndexed = false;

  /** @param from the record of an existing group, or the name and number of a new one */
  constructor(
    records: Records,
    from: Element | { readonly name: Uint8Array; readonly number: number },
  ) {
    this.records = records;
    if ('number' in from) {
      this.name = from.name;
      this.number = from.number;
      return;
    }
    this.name = from.nameBytes.slice(1);
    const reader = new PartReader(from.bytes, from.valueFrom);
    this.number = reader.number();
    this.lastId = reader.id();
    this.entriesRead = optional(reader.number());
    this.consumersCreated = reader.number();
    this.isIndexed = reader.at < from.to;
  }

  /** Writes the properties of this object to the group's record. */
  save(): void {
    const { name, number, lastId, entriesRead, consumersCreated } = this;
    const mark = this.isIndexed ? [1] : [];
    const value = join(number, lastId, stored(entriesRead), consumersCreated, ...mark);
    this.records.set(keyOf(Kind.Group, name), value);
  }

  /** Removes the group with its consumers and pending entries. */
  destroy(): void {
    const { records, name, number } = this;
    for (const kind of [Kind.Consumer, Kind.Name, Kind.Pending, Kind.Held]) {
      records.remove(records.rankOf(keyOf(kind, number)), records.rankOf(nextKey(kind, number)));
    }
    records.delete(keyOf(Kind.Group, name));
  }

  /** All consumers, sorted by name. The stream must not change during the iteration. */
  *consumers(): Generator<Consumer, void> {
    const { from, to } = this.ranks(Kind.Consumer);
    for (const entry of this.records.elements(from, to)) yield consumerIn(entry);
  }

  get consumerCount(): number {
    const { from, to } = this.ranks(Kind.Consumer);
    return to - from;
  }

  consumer(name: Uint8Array): Consumer | undefined {
    const entry = this.records.get(keyOf(Kind.Consumer, this.number, name));
    return entry === undefined ? undefined : consumerIn(entry);
  }

  nameOf(consumer: number): string {
    return this.records.get(keyOf(Kind.Name, this.number, consumer))!.value;
  }

  /** Adds a consumer. @param name must be new in this group */
  createConsumer(name: Uint8Array, seenMs: number): Consumer {
    const number = ++this.consumersCreated;
    const consumer = { number, name: byteString(name), seenMs, activeMs: null };
    this.records.set(keyOf(Kind.Name, this.number, number), name);
    this.saveConsumer(consumer);
    this.save();
    return consumer;
  }

  /** Stores the times of a consumer. */
  saveConsumer({ number, name, seenMs, activeMs }: Consumer): void {
    const key = keyOf(Kind.Consumer, this.number, bytesOf(name));
    this.records.set(key, join(number, seenMs, stored(activeMs)));
  }

  /** Removes a consumer. Its pending entries are no longer pending. @returns how many it had */
  deleteConsumer({ number, name }: Consumer): number {
    const { records } = this;
    const count = this.pendingCount(number);
    const all = this.passOver(count, 0n, ID_MAX);
    if (all !== null) this.batch.removeWhere(all, (entry) => holderIn(entry) === number);
    else for (const { id } of this.pendingFrom(0n, number)) this.acknowledge(id);
    records.delete(keyOf(Kind.Name, this.number, number));
    records.delete(keyOf(Kind.Consumer, this.number, bytesOf(name)));
    return count;
  }

  /** Counts the pending entries of the consumer with this number, or by default of all consumers. */
  pendingCount(consumer?: number): number {
    const { from, to } = this.pendingRanks(consumer);
    return to - from;
  }

  /** The first and the last ID that is pending. There must be one. */
  get pendingEnds(): readonly [first: StreamId, last: StreamId] {
    const { from, to } = this.ranks(Kind.Pending);
    return [pendingIn(this.records.at(from)).id, pendingIn(this.records.at(to - 1)).id];
  }

  pending(id: StreamId): Pending | undefined {
    const entry = this.records.get(keyOf(Kind.Pending, this.number, id));
    return entry === undefined ? undefined : pendingIn(entry);
  }

  /** The pending entries from this ID on. The stream may change between two of them. */
  *pendingFrom(start: StreamId, consumer?: number): Generator<Pending, void> {
    const { records, number } = this;
    const isHeld = consumer !== undefined;
    const end = isHeld ? nextKey(Kind.Held, number, consumer) : nextKey(Kind.Pending, number);
    for (let id = start; id <= ID_MAX; id++) {
      const key = isHeld ? keyOf(Kind.Held, number, consumer, id) : keyOf(Kind.Pending, number, id);
      const rank = records.rankOf(key);
      if (rank === records.count) return;
      const entry = records.at(rank);
      if (entry.compare(end) >= 0) return;
      const next = isHeld ? this.pending(heldId(entry))! : pendingIn(entry);
      id = next.id;
      yield next;
    }
  }

  /** The ranks of the pending entries between two IDs. */
  pendingRange(first: StreamId, last: StreamId): Range {
    const { records, number } = this;
    const end =
      last >= ID_MAX ? nextKey(Kind.Pending, number) : keyOf(Kind.Pending, number, last + 1n);
    const to = records.rankOf(end);
    return { from: first > last ? to : records.rankOf(keyOf(Kind.Pending, number, first)), to };
  }

  /**
   * The pending entries with these ranks. It is faster than `pendingFrom`, but the stream must not
   * change.
   * @param accepts selects entries by the time of their delivery, before their IDs are decoded
   */
  *pendingIn(
    { from, to }: Range,
    accepts?: (deliveredMs: number) => boolean,
  ): Generator<Pending, void> {
    for (const entry of this.records.elements(from, to)) {
      if (accepts === undefined || accepts(deliveredMsIn(entry))) yield pendingIn(entry);
    }
  }

  /** Like `pendingIn`, for the entries of one consumer between two IDs. */
  *heldBy(
    consumer: number,
    first: StreamId,
    last: StreamId,
    accepts: (deliveredMs: number) => boolean,
  ): Generator<Pending, void> {
    const { records } = this;
    let searches = 0;
    for (const pending of this.pendingFrom(first, consumer)) {
      if (pending.id > last) return;
      if (accepts(pending.deliveredMs)) yield pending;
      // Most callers want only the first few, for which a pass wouldn't pay.
      if (++searches !== records.context.work.costs.bulkElementsMin) continue;
      const rest = this.passOver(this.pendingCount(consumer), pending.id + 1n, last);
      if (rest === null) continue;
      for (const entry of records.elements(rest.from, rest.to))
        if (holderIn(entry) === consumer && accepts(deliveredMsIn(entry))) yield pendingIn(entry);
      return;
    }
  }

  /** Returns a function that counts the pending entries of a consumer. If most consumers have few, one
   *  pass over all entries is faster than two searches for each consumer. */
  pendingCounter(): (consumer: number) => number {
    const { from, to } = this.ranks(Kind.Pending);
    if (to - from + this.consumersCreated > ENTRIES_PER_SEARCH * this.consumerCount) {
      return (consumer) => this.pendingCount(consumer);
    }
    const counts = new Uint32Array(this.consumersCreated + 1);
    for (const entry of this.records.elements(from, to)) counts[holderIn(entry)]!++;
    return (consumer) => counts[consumer]!;
  }

  /** Gives an entry to a consumer, which has to acknowledge it. */
  deliver(pending: Pending): void {
    const { id, consumer, deliveredMs, deliveries } = pending;
    const { records, number } = this;
    const key = keyOf(Kind.Pending, number, id);
    const entry = records.get(key);
    const before = entry === undefined ? undefined : pendingIn(entry);
    const holder = before?.consumer;
    records.set(key, join(consumer, deliveredMs, deliveries));
    if (before !== undefined) this.forgetIdleTime(before);
    if (this.isIndexed) records.set(this.idleKey(pending), EMPTY_BYTES);
    if (holder === consumer) return;
    if (holder !== undefined) records.delete(keyOf(Kind.Held, number, holder, id));
    records.set(keyOf(Kind.Held, number, consumer, id), EMPTY_BYTES);
  }

  /** Delivers `count` entries, whose IDs ascend from after `after`. */
  deliverAll(all: Iterable<Pending>, count: number, after: StreamId): void {
    const taken = this.passOver(count, after + 1n, ID_MAX);
    if (taken !== null && taken.from === taken.to) this.batch.add(all);
    else for (const pending of all) this.deliver(pending);
  }

  /** Acknowledges entries that are pending. Their IDs must ascend. */
  acknowledgeAll(ids: readonly StreamId[]): void {
    const range = ids.length === 0 ? null : this.passOver(ids.length, ids[0]!, ids.at(-1)!);
    if (range === null) {
      for (const id of ids) this.acknowledge(id);
      return;
    }
    const isWhole = range.to - range.from === ids.length;
    let removed = 0;
    this.batch.removeWhere(range, (entry) => {
      if (!isWhole && pendingIn(entry).id !== ids[removed]) return false;
      removed++;
      return true;
    });
  }

  /** Removes an entry from the pending ones. @returns whether it was pending */
  acknowledge(id: StreamId): boolean {
    const { records, number } = this;
    const pending = this.pending(id);
    if (pending === undefined) return false;
    records.delete(keyOf(Kind.Pending, number, id));
    records.delete(keyOf(Kind.Held, number, pending.consumer, id));
    this.forgetIdleTime(pending);
    return true;
  }

  /** From now on, keeps the pending entries sorted by their idle time. Only groups that XREADGROUP reads
   *  with CLAIM pay for that. */
  indexIdleTimes(): void {
    if (this.isIndexed) return;
    this.isIndexed = true;
    this.save();
    const all = this.passOver(this.records.count, 0n, ID_MAX);
    if (all !== null) this.batch.indexIdleTimes(all);
    else
      for (const pending of this.pendingFrom(0n))
        this.records.set(this.idleKey(pending), EMPTY_BYTES);
  }

  /** The pending entry at this position in the index by idle time, where 0 has been idle the longest. */
  longestIdle(position: number): Pending | undefined {
    const { from, to } = this.ranks(Kind.Held, BY_IDLE_TIME);
    return from + position < to
      ? this.pending(idleId(this.records.at(from + position)))
      : undefined;
  }

  /** Removes a pending entry from the index by idle time, until it is delivered again. */
  forgetIdleTime(pending: Pending): void {
    if (this.isIndexed) this.records.delete(this.idleKey(pending));
  }

  get batch(): PendingBatch {
    return new PendingBatch(this.records, this.number, this.isIndexed);
  }

  /** The pending entries between two IDs, if a pass over them is faster than this many searches. */
  private passOver(searches: number, first: StreamId, last: StreamId): Range | null {
    const { work } = this.records.context;
    if (!work.isBulk(searches)) return null;
    const range = this.pendingRange(first, last);
    return work.isBulk(searches, range.to - range.from) ? range : null;
  }

  private idleKey({ deliveredMs, id }: Pending): Uint8Array {
    return keyOf(Kind.Held, this.number, BY_IDLE_TIME, deliveredMs, id);
  }

  private pendingRanks(consumer?: number): { readonly from: number; readonly to: number } {
    return consumer === undefined ? this.ranks(Kind.Pending) : this.ranks(Kind.Held, consumer);
  }

  private ranks(
    kind: number,
    ...numbers: readonly number[]
  ): { readonly from: number; readonly to: number } {
    const { records, number } = this;
    const from = records.rankOf(keyOf(kind, number, ...numbers));
    return { from, to: records.rankOf(nextKey(kind, number, ...numbers)) };
  }
}

/** Encodes a number that may be unknown: null is stored as 0, and n as n + 1. */
const stored = (value: number | null): number => (value === null ? 0 : value + 1);
const optional = (value: number): number | null => (value === 0 ? null : value - 1);

function consumerIn(entry: Element): Consumer {
  const { bytes, keyFrom, valueFrom } = entry;
  const key = new PartReader(bytes, keyFrom);
  key.number();
  const value = new PartReader(bytes, valueFrom);
  const name = entry.name.slice(key.at - keyFrom);
  return {
    number: value.number(),
    name,
    seenMs: value.number(),
    activeMs: optional(value.number()),
  };
}
