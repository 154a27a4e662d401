import { shortLived } from '../../../base/bytes/arena.ts';
import { EMPTY_BYTES } from '../../../base/bytes/bytes.ts';
import { type Element, elementBytes, NO_EXPIRY, packedElements, writeElement } from '../element.ts';
import type { Stored } from '../stored.ts';
import type { TreeContext } from '../tree-context.ts';
import { Group } from './group.ts';
import { join, keyOf, PartReader } from './parts.ts';
import { Kind, nextKey } from './record-keys.ts';
import { type Range, Records } from './records.ts';
import { ID_MAX, type StreamId } from './stream-id.ts';

const HEADER = keyOf(Kind.Header);
const GROUPS = keyOf(Kind.Group);
const AFTER_GROUPS = nextKey(Kind.Group);
const ENTRIES = keyOf(Kind.Entry);

/**
 * Entries in the order of their IDs, with groups of consumers that share them. All of it is in one tree
 * (record-keys.ts). A change of the fields below is stored by `save`.
 */
export class Stream {
  readonly records: Records;
  /** The highest ID that the stream has had. New entries must have a higher one. */
  lastId: StreamId = 0n;
  /** The highest ID that XDEL has removed. */
  maxDeletedId: StreamId = 0n;
  /** How many entries were ever added. */
  entriesAdded = 0;
  private groupsCreated = 0;

  constructor(context: TreeContext, stored: Stored = EMPTY_BYTES) {
    this.records = new Records(context, stored);
    if (this.records.count === 0) return;
    const { bytes, valueFrom } = this.records.at(0);
    const reader = new PartReader(bytes, valueFrom);
    this.lastId = reader.id();
    this.maxDeletedId = reader.id();
    this.entriesAdded = reader.number();
    this.groupsCreated = reader.number();
  }

  /** Writes the properties of this object to the header record. @returns the records, to be stored */
  save(): Records {
    const { records, lastId, maxDeletedId, entriesAdded, groupsCreated } = this;
    records.set(HEADER, join(lastId, maxDeletedId, entriesAdded, groupsCreated));
    return records;
  }

  /** The number of entries. */
  get length(): number {
    return this.records.count - this.records.rankOf(ENTRIES);
  }

  /** The ID of the first entry; 0 if there is none. */
  get firstId(): StreamId {
    const { records } = this;
    const rank = records.rankOf(ENTRIES);
    return rank < records.count ? idIn(records.at(rank)) : 0n;
  }

  /** The ID of the last entry; 0 if there is none. */
  get topId(): StreamId {
    const { records } = this;
    const last = records.count === 0 ? undefined : records.at(records.count - 1);
    return last !== undefined && isEntry(last) ? idIn(last) : 0n;
  }

  /** The entry with this ID. Valid until the next call of any method. */
  entry(id: StreamId): Element | undefined {
    return this.records.get(entryKey(id));
  }

  /** Appends an entry. @param id higher than `lastId` @param fields each name before its value */
  add(id: StreamId, fields: readonly Uint8Array[]): void {
    this.records.push(entryKey(id), packFields(fields));
    this.lastId = id;
    this.entriesAdded++;
  }

  /** Deletes an entry. @returns whether it existed */
  delete(id: StreamId): boolean {
    if (!this.trimOne(id)) return false;
    if (id > this.maxDeletedId) this.maxDeletedId = id;
    return true;
  }

  /** Removes an entry as trimming does, without raising `maxDeletedId`. @returns whether it existed */
  trimOne(id: StreamId): boolean {
    return this.records.delete(entryKey(id));
  }

  /** The range of ranks of the entries between two IDs. */
  range(from: StreamId, to: StreamId = ID_MAX): Range {
    const { records } = this;
    const start = from > ID_MAX ? records.count : records.rankOf(entryKey(from));
    const end = to === ID_MAX ? records.count : records.rankOf(entryKey(to + 1n));
    return { from: start, to: Math.max(start, end) };
  }

  /** Removes the first entries. */
  trim(count: number): void {
    const from = this.records.rankOf(ENTRIES);
    this.records.remove(from, from + count);
  }

  group(name: Uint8Array): Group | undefined {
    const entry = this.records.get(keyOf(Kind.Group, name));
    return entry === undefined ? undefined : new Group(this.records, entry);
  }

  get groupCount(): number {
    return this.records.rankOf(AFTER_GROUPS) - this.records.rankOf(GROUPS);
  }

  /** All groups, sorted by name. The stream may change between two of them, but must keep its groups. */
  *groups(): Generator<Group, void> {
    const { records } = this;
    const to = records.rankOf(AFTER_GROUPS);
    for (let rank = records.rankOf(GROUPS); rank < to; rank++)
      yield new Group(records, records.at(rank));
  }

  /** The IDs of the entries in a range. The stream may change between two of them. */
  *ids({ from, to }: Range): Generator<StreamId, void> {
    const { records } = this;
    // The position is counted from the end of the records, so changes of groups and of earlier entries
    // don't shift it.
    const end = records.count - to;
    for (let after = records.count - from; after > end; after--)
      yield idIn(records.at(records.count - after));
  }

  /** Adds a group. @param name must be new in this stream */
  createGroup(name: Uint8Array, lastId: StreamId, entriesRead: number | null): void {
    const group = new Group(this.records, { name, number: ++this.groupsCreated });
    group.lastId = lastId;
    group.entriesRead = entriesRead;
    group.save();
  }
}

const entryKey = (id: StreamId): Uint8Array => keyOf(Kind.Entry, id);

const isEntry = ({ bytes, keyFrom }: Element): boolean => bytes[keyFrom]! >= ENTRIES[0]!;

/** Reads the ID of an entry. */
export const idIn = ({ bytes, keyFrom }: Element): StreamId => new PartReader(bytes, keyFrom).id();

/** Reads the ID of an entry as text. */
export const idTextIn = ({ bytes, keyFrom }: Element): string =>
  new PartReader(bytes, keyFrom).idText();

/** Writes the ID of an entry as text to the start of `text`. @returns its length */
export const writeIdText = ({ bytes, keyFrom }: Element, text: Uint8Array): number =>
  new PartReader(bytes, keyFrom).writeIdText(text);

/** The fields and values of an entry as byte strings, each name before its value. */
export function fieldsIn({ valueBytes }: Element): string[] {
  const fields: string[] = [];
  for (const { name, value } of packedElements(valueBytes, 0)) fields.push(name, value);
  return fields;
}

/** Fields are packed like the elements of a hash. */
function packFields(fields: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (let i = 0; i < fields.length; i += 2)
    length += elementBytes(fields[i]!.length, fields[i + 1]!.length, NO_EXPIRY);
  const packed = shortLived(length);
  let at = 0;
  for (let i = 0; i < fields.length; i += 2) {
    const [name, value] = [fields[i]!, fields[i + 1]!];
    writeElement(packed, at, name, value, NO_EXPIRY);
    at += elementBytes(name.length, value.length, NO_EXPIRY);
  }
  return packed;
}
