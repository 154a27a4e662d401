import { byteString, viewOf } from '../../base/bytes.ts';
import { native } from '../../base/native.ts';
import { Queue } from '../../base/queue.ts';
import type { Publication } from '../../kv/changes/publications.ts';
import type { Position } from '../../protocol/deliveries.ts';

const CHUNK_BYTES = 64 * 1024;
/** A message's head has the index of its entry, and the lengths of its channel and its text. The first
 *  length is negative for a shard channel. */
const HEAD_BYTES = 8 + 4 + 4;

/** The messages of whole entries. Texts fill a buffer from its start, and heads from its end. */
class Chunk {
  readonly bytes: Uint8Array;
  /** The position of the last entry. */
  index = 0;
  clockMs = 0;
  private readonly view: DataView;
  private textsEnd = 0;
  private headsStart: number;
  /** The texts that are still to be copied to `copiedEnd`. Copying them together is far faster than one
   *  by one. */
  private uncopied: string[] = [];
  private copiedEnd = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = viewOf(bytes);
    this.headsStart = bytes.length;
  }

  get room(): number {
    return this.headsStart - this.textsEnd;
  }

  add(index: number, { channel, isSharded, text }: Publication): void {
    const { view } = this;
    const at = (this.headsStart -= HEAD_BYTES);
    view.setFloat64(at, index, true);
    view.setInt32(at + 8, isSharded ? ~channel.length : channel.length, true);
    view.setInt32(at + 12, text.length, true);
    this.uncopied.push(channel, text);
    this.textsEnd += channel.length + text.length;
  }

  copyTexts(): void {
    if (this.uncopied.length === 0) return;
    native.writeByteString(this.bytes, this.copiedEnd, this.uncopied.join(''));
    this.uncopied = [];
    this.copiedEnd = this.textsEnd;
  }

  /** The entries after this index, each with its messages. */
  entriesAfter(index: number): Map<number, Publication[]> {
    const { bytes, view } = this;
    const entries = new Map<number, Publication[]>();
    this.copyTexts();
    for (let at = bytes.length - HEAD_BYTES, to = 0; at >= this.headsStart; at -= HEAD_BYTES) {
      const entry = view.getFloat64(at, true);
      const marked = view.getInt32(at + 8, true);
      const from = to;
      const middle = from + (marked < 0 ? ~marked : marked);
      to = middle + view.getInt32(at + 12, true);
      if (entry <= index) continue;
      const [channel, text] = [byteString(bytes, from, middle), byteString(bytes, middle, to)];
      const messages = entries.get(entry) ?? [];
      if (messages.push({ isSharded: marked < 0, channel, text }) === 1)
        entries.set(entry, messages);
    }
    return entries;
  }
}

/**
 * The messages of the latest entries, for subscribers that arrive from a different node. They aren't part
 * of the replicated state: after a start, a node has those of the entries that it has replayed. They are
 * kept in reused buffers, so that they cause no work for the garbage collector.
 */
export class RecentMessages {
  /** The messages of all entries after this one are here. */
  since: Position = { index: 0, clockMs: 0 };
  /** The memory that they take. */
  bytes = 0;
  private readonly chunks = new Queue<Chunk>();
  private newest: Chunk | null = null;
  private readonly bytesMax: () => number;

  constructor(bytesMax: () => number) {
    this.bytesMax = bytesMax;
  }

  /** Remembers an entry's messages, and forgets the oldest ones to make room. */
  add(index: number, clockMs: number, messages: readonly Publication[]): void {
    let length = 0;
    for (const { channel, text } of messages) length += HEAD_BYTES + channel.length + text.length;
    const { newest } = this;
    const chunk = newest !== null && newest.room >= length ? newest : this.newChunk(length);
    if (chunk === null) {
      this.restartAt({ index, clockMs });
      return;
    }
    for (const message of messages) chunk.add(index, message);
    chunk.index = index;
    chunk.clockMs = clockMs;
    if (chunk.room === 0) chunk.copyTexts();
  }

  /** @returns null if an entry of this length exceeds the memory limit */
  private newChunk(length: number): Chunk | null {
    this.newest?.copyTexts();
    // A chunk takes at least four entries of this length, or exactly one, so little of it is wasted.
    const size = length > CHUNK_BYTES / 4 ? length : CHUNK_BYTES;
    const othersMax = this.bytesMax() - size;
    if (othersMax < 0) return null;
    const freed = this.shrinkTo(othersMax);
    this.newest = new Chunk(freed?.length === size ? freed : new Uint8Array(size));
    this.chunks.push(this.newest);
    this.bytes += size;
    return this.newest;
  }

  /** Forgets the oldest messages. @returns the last buffer that was freed; null if none was */
  shrinkTo(bytesMax: number): Uint8Array | null {
    let freed: Uint8Array | null = null;
    while (this.bytes > Math.max(0, bytesMax)) {
      const oldest = this.chunks.shift()!;
      if (oldest === this.newest) this.newest = null;
      freed = oldest.bytes;
      this.bytes -= freed.length;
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
    for (let at = 0; at < this.chunks.length; at++) {
      const chunk = this.chunks.at(at);
      if (chunk.index > index) yield* chunk.entriesAfter(index);
    }
  }
}
