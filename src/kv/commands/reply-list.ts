import { shortLived } from '../../base/bytes/arena.ts';
import { ByteWriter, byteString, WordCopier } from '../../base/bytes/bytes.ts';
import {
  type ListKind,
  listOf,
  widthOf,
  writeBulk,
  writeHead,
  writeReply,
  writeScore,
} from '../../base/replies/packed-reply.ts';
import { bulk, double, NULL, type Reply } from '../../base/replies/reply.ts';
import type { Element } from '../collections/element.ts';
import { ElementRange } from '../collections/element-range.ts';
import type { CommandContext } from '../command-context.ts';
import { noMemoryForReply, ReplyTooLong } from './errors.ts';
import { type ReplyMeasure, replyMemoryBytes } from './reply-size.ts';

/** Above this size, a list is packed, so that it doesn't fill the heap. */
const OBJECT_BYTES_MAX = 16 * 1024;
/** A reply with more elements than this is packed from the start, which is faster than creating a string
 *  for each element. */
const OBJECT_ITEMS_MAX = 8;
/** A guess at the length of a packed item, for the first buffer. */
const PACKED_ITEM_BYTES = 24;
/** What an item costs besides its bytes (kv/work.ts). */
const ITEM_UNITS = 1 / 32;

/**
 * Builds the part of a reply whose length depends on the data. It is the one place that limits the size
 * of replies, counts their work, and keeps long ones off the heap (base/replies/packed-reply.ts).
 *
 * Each method that adds throws ReplyTooLong or TooMuchWork at a limit, which
 * `EntryScope.allOrNothing` turns into the reply.
 */
export class ReplyList {
  /** The number of items. Names and values of pairs count separately. */
  length = 0;
  /** The size of the items, by `measure`. */
  bytes = 0;
  /** Copies the texts of packed items. */
  readonly copier = new WordCopier();
  readonly measure: ReplyMeasure;
  private readonly state: CommandContext;
  private readonly kind: ListKind;
  private readonly bytesMax: number;
  private readonly items: Reply[] = [];
  private longestBytes = 0;
  /** What the list has counted against the entry's allowance. */
  private memoryBytes = 0;
  /** The buffer of the packed items; null while the items are still kept as objects. */
  private writer: ByteWriter | null = null;

  constructor(state: CommandContext, kind: ListKind, bytesMax = state.entry.replyBudget) {
    this.state = state;
    this.kind = kind;
    this.measure = state.rules.replyMeasure;
    this.bytesMax = Math.min(bytesMax, state.entry.replyBudget);
  }

  /** A list of the entries that a read finds in one stream. It is limited at every feature level, unlike
   *  the other lists of such a read (earlier/replies.ts). */
  static ofStreamEntries(state: CommandContext): ReplyList {
    return new ReplyList(state, 'array', state.limits.replyBytesMax);
  }

  /** The first item; null if there is none. It is meant for lists of at most one item. */
  get first(): Reply {
    return this.items[0] ?? NULL;
  }

  get isPacked(): boolean {
    return this.writer !== null;
  }

  add(item: Reply): void {
    const writer = this.makeRoom(this.measure.reply(item));
    if (writer === null) this.items.push(item);
    else writeReply(writer, item);
  }

  addName({ bytes, nameFrom, valueFrom }: Element): void {
    this.addBulk(bytes, nameFrom, valueFrom);
  }

  addValue({ bytes, valueFrom, to }: Element): void {
    this.addBulk(bytes, valueFrom, to);
  }

  /** Adds bytes[from, to) as a bulk string. */
  addBulk(bytes: Uint8Array, from: number, to: number): void {
    const writer = this.makeRoom(this.measure.bulk(to - from));
    if (writer === null) this.items.push(bulk(byteString(bytes, from, to)));
    else writeBulk(writer, bytes, from, to, this.copier);
  }

  addDouble(value: number): void {
    const writer = this.makeRoom(this.measure.double(value));
    if (writer === null) this.items.push(double(value));
    else writeScore(writer, value);
  }

  /** Counts an item that the caller writes as packed bytes.
   *  @param itemBytes its size, by `measure` */
  addPacked(itemBytes: number): ByteWriter {
    return this.makeRoom(itemBytes) ?? this.pack(OBJECT_BYTES_MAX);
  }

  /**
   * Switches to the packed form in advance if many entries are about to be added. It doesn't for a
   * script, which needs a string for each item anyway.
   * @returns whether the list is packed
   */
  prepareFor(entries: Iterable<Element>, itemsEach: number): boolean {
    const count = entries instanceof ElementRange ? entries.remaining : 0;
    if (this.writer === null && count > OBJECT_ITEMS_MAX && !this.state.entry.runsScript)
      this.pack(Math.min(count * itemsEach * PACKED_ITEM_BYTES, 4 * OBJECT_BYTES_MAX));
    return this.writer !== null;
  }

  /** Adds each element as `show` returns it. */
  addAll<T>(elements: Iterable<T>, show: (element: T) => Reply): this {
    for (const element of elements) this.add(show(element));
    return this;
  }

  addNames(entries: Iterable<Element>): this {
    this.prepareFor(entries, 1);
    for (const entry of entries) this.addName(entry);
    return this;
  }

  /** Fails at once if this many more strings can't fit, however short they are. */
  expect(items: number): void {
    this.check(this.bytes + items * this.measure.bulk(0));
  }

  /** Counts items that the reply leaves out (`ReplyMeasure.absentItem`). */
  addAbsent(items: number): void {
    this.bytes += items * this.measure.absentItem;
  }

  /** @throws ReplyTooLong if the list as a whole is too long */
  finish(): Reply {
    const { kind, writer } = this;
    if (writer === null) return listOf(kind, this.items);
    const bytes = writer.view();
    writer.clear();
    writeHead(writer, kind, this.length / widthOf(kind));
    const reply: Reply = { kind: 'packed', bytes };
    if (this.state.entry.mayFail && this.state.entry.isTooLong(reply)) throw this.tooLong();
    return reply;
  }

  /**
   * Counts an item of this size against the limits.
   * @returns the writer if the list is packed, or null if the item is to be kept as an object
   */
  private makeRoom(itemBytes: number): ByteWriter | null {
    if (this.writer === null && this.length > 0 && this.bytes > OBJECT_BYTES_MAX)
      this.pack(4 * OBJECT_BYTES_MAX);
    this.length++;
    this.bytes += itemBytes;
    this.check(this.bytes);
    this.state.work.measureBytes(itemBytes, ITEM_UNITS);
    if (this.bytes > OBJECT_BYTES_MAX) this.takeMemory(itemBytes);
    return this.writer;
  }

  private takeMemory(itemBytes: number): void {
    const before = this.memoryBytes;
    if (itemBytes > this.longestBytes) this.longestBytes = itemBytes;
    this.memoryBytes = replyMemoryBytes(this.bytes, this.longestBytes);
    if (!this.state.work.memory.tryToTake(this.memoryBytes - before))
      throw new ReplyTooLong(this.bytes - itemBytes, noMemoryForReply);
  }

  private check(bytes: number): void {
    if (bytes > this.bytesMax && this.state.entry.mayFail) throw this.tooLong();
  }

  private tooLong(): ReplyTooLong {
    return new ReplyTooLong(Math.max(this.bytesMax, this.state.limits.replyBytesMax));
  }

  private pack(capacity: number): ByteWriter {
    const writer = new ByteWriter(shortLived(capacity));
    writeHead(writer, this.kind, 0);
    for (const item of this.items) writeReply(writer, item);
    if (this.items.length > 1) this.items.length = 1;
    this.writer = writer;
    return writer;
  }
}
