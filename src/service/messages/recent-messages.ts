import { byteString, viewOf } from '../../base/bytes/bytes.ts';
import { native } from '../../base/bytes/native.ts';
import { Queue } from '../../base/queue.ts';
import type { Publication } from '../../kv/changes/publications.ts';
import type { Position } from '../../protocol/deliveries.ts';

const CHUNK_BYTES = 64 * 1024;
/** A message's head has the index of its entry, and the lengths of its channel and its text. The first
 *  length is negative for a shard channel. */
const HEAD_BYTES = 8 + 4 + 4;

/** Texts fill a buffer from its start, and heads from its end. A text may continue in the next chunks, so
 *  less than a head is ever wasted. */
class Chunk {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** The position of the last entry that has any bytes here. */
  index = 0;
  clockMs = 0;
  /** How many bytes continue a text of the previous chunk. */
  continuedBytes = 0;
  textsEnd = 0;
  headsStart = CHUNK_BYTES;
  /** The texts that are still to be copied to `copiedEnd`. Copying them together is far faster than one
   *  by one. */
  private uncopied: string[] = [];
  private copiedEnd = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = viewOf(bytes);
  }

  get room(): number {
    return this.headsStart - this.textsEnd;
  }

  addHead(index: number, { channel, isSharded, text }: Publication): void {
    const { view } = this;
    const at = (this.headsStart -= HEAD_BYTES);
    view.setFloat64(at, index, true);
    view.setInt32(at + 8, isSharded ? ~channel.length : channel.length, true);
    view.setInt32(at + 12, text.length, true);
  }

  addText(text: string): void {
    this.uncopied.push(text);
    this.textsEnd += text.length;
  }

  copyTexts(): void {
    if (this.uncopied.length === 0) return;
    native.writeByteString(this.bytes, this.copiedEnd, this.uncopied.join(''));
    this.uncopied = [];
    this.copiedEnd = this.textsEnd;
  }
}

/**
 * The messages of the latest entries, for subscribers that arrive from a different node. They aren't part
 * of the replicated state: after a start, a node has those of the entries that it has replayed. They are
 * kept in reused buffers, so that they cause no work for the garbage collector.
 *
 * Whatever their sizes, the latest entries are all here if they fit into the limit, counting a head for
 * each message. The oldest and the newest chunk can add to that limit.
 */
export class RecentMessages {
  /** The messages of all entries after this one are here. */
  since: Position = { index: 0, clockMs: 0 };
  /** The length of all messages and their heads since the start. */
  addedBytes = 0;
  readonly bytesMax: () => number;
  private readonly chunks = new Queue<Chunk>();
  private newest: Chunk | null = null;
  /** The length of the texts and heads in all chunks. */
  private usedBytes = 0;

  constructor(bytesMax: () => number) {
    this.bytesMax = bytesMax;
  }

  /** The memory that the messages take. */
  get bytes(): number {
    return this.chunks.length * CHUNK_BYTES;
  }

  /** Remembers an entry's messages, and forgets the oldest ones to make room. */
  add(index: number, clockMs: number, messages: readonly Publication[]): void {
    let length = 0;
    for (const { channel, text } of messages) length += HEAD_BYTES + channel.length + text.length;
    this.addedBytes += length;
    let chunk = this.newest;
    if (length > (chunk?.room ?? 0) && length > this.bytesMax()) {
      this.restartAt({ index, clockMs });
      return;
    }
    for (const message of messages) {
      if (chunk === null || chunk.room < HEAD_BYTES) chunk = this.newChunk(index, clockMs);
      chunk.index = index;
      chunk.clockMs = clockMs;
      chunk.addHead(index, message);
      const text = message.channel + message.text;
      this.usedBytes += HEAD_BYTES;
      if (text.length > chunk.room) chunk = this.addLongText(chunk, text);
      else {
        chunk.addText(text);
        this.usedBytes += text.length;
      }
    }
  }

  /** @returns the chunk in which the text ends */
  private addLongText(first: Chunk, text: string): Chunk {
    let chunk = first;
    for (let at = 0; ; chunk = this.newChunk(chunk.index, chunk.clockMs)) {
      const part = text.slice(at, at + chunk.room);
      chunk.addText(part);
      if (chunk !== first) chunk.continuedBytes = part.length;
      this.usedBytes += part.length;
      at += part.length;
      if (at === text.length) return chunk;
    }
  }

  private newChunk(index: number, clockMs: number): Chunk {
    this.newest?.copyTexts();
    const chunk = new Chunk(this.shrinkTo(this.bytesMax()) ?? new Uint8Array(CHUNK_BYTES));
    chunk.index = index;
    chunk.clockMs = clockMs;
    this.newest = chunk;
    this.chunks.push(chunk);
    return chunk;
  }

  /** Forgets the chunks that the latest `bytesMax` don't need. @returns a freed buffer, if there is one */
  shrinkTo(bytesMax: number): Uint8Array | null {
    const { chunks } = this;
    let freed: Uint8Array | null = null;
    for (let oldest = chunks.peek(); oldest !== undefined; oldest = chunks.peek()) {
      const laterBytes = this.usedBytes - (CHUNK_BYTES - oldest.room);
      if (laterBytes < bytesMax) break;
      chunks.shift();
      if (oldest === this.newest) this.newest = null;
      freed = oldest.bytes;
      this.usedBytes = laterBytes;
      this.since = { index: oldest.index, clockMs: oldest.clockMs };
    }
    return freed;
  }

  /** Forgets all messages, because those up to this position are missing. */
  restartAt(position: Position): void {
    this.shrinkTo(0);
    this.since = position;
  }

  /** The entries after this index that have messages, in order. Nothing may be added meanwhile. */
  *after(index: number): Generator<readonly [number, readonly Publication[]]> {
    const { chunks } = this;
    let entry = index;
    let messages: Publication[] = [];
    this.newest?.copyTexts();
    for (let place = 0; place < chunks.length; place++) {
      const { continuedBytes, headsStart, index: last, view } = chunks.at(place);
      if (last <= index) continue;
      let from = continuedBytes;
      for (let at = CHUNK_BYTES - HEAD_BYTES; at >= headsStart; at -= HEAD_BYTES) {
        const next = view.getFloat64(at, true);
        const marked = view.getInt32(at + 8, true);
        const middle = from + (marked < 0 ? ~marked : marked);
        const to = middle + view.getInt32(at + 12, true);
        if (next > entry) {
          if (messages.length > 0) yield [entry, messages];
          entry = next;
          messages = [];
        }
        if (next > index) {
          const [channel, text] = [this.text(place, from, middle), this.text(place, middle, to)];
          messages.push({ isSharded: marked < 0, channel, text });
        }
        from = to;
      }
    }
    if (messages.length > 0) yield [entry, messages];
  }

  /** The text between two offsets, which count from the start of the chunk at this place. */
  private text(place: number, from: number, to: number): string {
    let text = '';
    for (let at = place, start = 0; start < to; at++) {
      const { bytes, textsEnd } = this.chunks.at(at);
      if (from < start + textsEnd)
        text += byteString(bytes, Math.max(0, from - start), Math.min(textsEnd, to - start));
      start += textsEnd;
    }
    return text;
  }
}
