import { shortLived } from '../../base/arena.ts';
import { ByteWriter, byteString, WordCopier } from '../../base/bytes.ts';
import { LEVEL_WITH } from '../../base/feature-level.ts';
import {
  type ListKind,
  listOf,
  widthOf,
  writeBulk,
  writeHead,
  writeReply,
  writeScore,
} from '../../base/packed-reply.ts';
import { bulk, double, NULL, type Reply } from '../../base/reply.ts';
import type { Entry } from '../collections/entry.ts';
import { EntryRange } from '../collections/entry-range.ts';
import type { CommandContext } from '../command-context.ts';
import { BYTES_PER_UNIT } from '../work.ts';
import { ReplyTooLong } from './errors.ts';
import { ITEM_BYTES, replyBytes } from './reply-size.ts';

/** Above this size, a list is packed, so that it doesn't fill the heap. */
const OBJECT_BYTES_MAX = 16 * 1024;
/** A reply with more elements than this is packed from the start, which is faster than creating a string
 *  for each element. */
const OBJECT_ITEMS_MAX = 8;
/** A guess at the length of a packed item, for the first buffer. */
const PACKED_ITEM_BYTES = 24;
/** What an item costs besides its bytes (kv/work.ts). */
const ITEM_UNITS = 1 / 32;

/** The size limit for replies that older builds don't limit. No build could hold a longer reply
 *  anyway. */
const UNLIMITED_BYTES = 2 ** 31;

/**
 * Builds the part of a reply whose length depends on the data. It is the one place that limits the size
 * of replies, counts their work, and keeps long ones off the heap (base/packed-reply.ts).
 *
 * Each method that adds throws ReplyTooLong or TooMuchWork at a limit, which
 * `CommandContext.allOrNothing` turns into the reply.
 */
export class ReplyList {
  /** The number of items. Names and values of pairs count separately. */
  length = 0;
  /** The size of the items, as `replyBytes` counts it. */
  bytes = 0;
  /** Copies the texts of packed items. */
  readonly copier = new WordCopier();
  private readonly state: CommandContext;
  private readonly kind: ListKind;
  private readonly bytesMax: number;
  private readonly items: Reply[] = [];
  /** The buffer of the packed items; null while the items are still kept as objects. */
  private writer: ByteWriter | null = null;

  constructor(state: CommandContext, kind: ListKind, bytesMax = state.replyRoom) {
    this.state = state;
    this.kind = kind;
    this.bytesMax = bytesMax;
  }

  /** Creates a list whose size older builds don't limit. All nodes must reply alike, so the limit applies
   *  only from feature level 8 on. */
  static limitedFromLevel8(state: CommandContext, kind: ListKind): ReplyList {
    const isLimited = state.featureLevel >= LEVEL_WITH.limitOnAllReplies;
    return new ReplyList(state, kind, isLimited ? undefined : UNLIMITED_BYTES);
  }

  /** The total length of the items' texts. It is valid only for a list without nested lists. */
  get textBytes(): number {
    return this.bytes - ITEM_BYTES * this.length;
  }

  /** The first item; null if there is none. It is meant for lists of at most one item. */
  get first(): Reply {
    return this.items[0] ?? NULL;
  }

  add(item: Reply): void {
    const writer = this.makeRoom(replyBytes(item));
    if (writer === null) this.items.push(item);
    else writeReply(writer, item);
  }

  addName({ bytes, nameFrom, valueFrom }: Entry): void {
    this.addBulk(bytes, nameFrom, valueFrom);
  }

  addValue({ bytes, valueFrom, to }: Entry): void {
    this.addBulk(bytes, valueFrom, to);
  }

  /** Adds bytes[from, to) as a bulk string. */
  addBulk(bytes: Uint8Array, from: number, to: number): void {
    const writer = this.makeRoom(ITEM_BYTES + to - from);
    if (writer === null) this.items.push(bulk(byteString(bytes, from, to)));
    else writeBulk(writer, bytes, from, to, this.copier);
  }

  addDouble(value: number): void {
    const writer = this.makeRoom(ITEM_BYTES);
    if (writer === null) this.items.push(double(value));
    else writeScore(writer, value);
  }

  /** Counts an item that the caller writes as packed bytes.
   *  @param itemBytes its size, as `replyBytes` counts it */
  addPacked(itemBytes: number): ByteWriter {
    return this.makeRoom(itemBytes) ?? this.pack(OBJECT_BYTES_MAX);
  }

  /**
   * Switches to the packed form in advance if many entries are about to be added. It doesn't for a
   * script, which needs a string for each item anyway.
   * @returns whether the list is packed
   */
  prepareFor(entries: Iterable<Entry>, itemsEach: number): boolean {
    const count = entries instanceof EntryRange ? entries.remaining : 0;
    if (this.writer === null && count > OBJECT_ITEMS_MAX && !this.state.runsScript)
      this.pack(Math.min(count * itemsEach * PACKED_ITEM_BYTES, 4 * OBJECT_BYTES_MAX));
    return this.writer !== null;
  }

  /** Adds each element as `show` returns it. */
  addAll<T>(elements: Iterable<T>, show: (element: T) => Reply): this {
    for (const element of elements) this.add(show(element));
    return this;
  }

  addNames(entries: Iterable<Entry>): this {
    this.prepareFor(entries, 1);
    for (const entry of entries) this.addName(entry);
    return this;
  }

  /** Fails at once if this many more items can't fit, however short they are. */
  expect(items: number): void {
    this.check(this.bytes + items * ITEM_BYTES);
  }

  /** Counts these bytes against the limit, although no item has them. */
  charge(bytes: number): void {
    this.bytes += bytes;
  }

  /** @throws ReplyTooLong if the list is too long in RESP, where numbers take more than ITEM_BYTES */
  finish(): Reply {
    const { kind, writer } = this;
    if (writer === null) return listOf(kind, this.items);
    const bytes = writer.view();
    writer.clear();
    writeHead(writer, kind, this.length / widthOf(kind));
    const reply: Reply = { kind: 'packed', bytes };
    if (this.state.mayFail && this.state.isTooLong(reply)) throw this.tooLong();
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
    this.state.work.measure(ITEM_UNITS + itemBytes / BYTES_PER_UNIT);
    return this.writer;
  }

  private check(bytes: number): void {
    if (bytes > this.bytesMax && this.state.mayFail) throw this.tooLong();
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
