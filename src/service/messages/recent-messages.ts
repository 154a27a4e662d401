import { ByteReader, ByteWriter, byteString } from '../../base/bytes.ts';
import { Queue } from '../../base/queue.ts';
import type { Publication } from '../../kv/changes/publications.ts';
import type { Position } from '../../protocol/deliveries.ts';

const CHUNK_BYTES = 64 * 1024;
/** An entry begins with its index and its length. */
const ENTRY_HEAD_BYTES = 8 + 4;
/** A message begins with its kind, and the lengths of its channel and its text. */
const MESSAGE_HEAD_BYTES = 1 + 4 + 4;

/** Whole entries, with the position of the last one. */
interface Chunk {
  readonly out: ByteWriter;
  index: number;
  clockMs: number;
}

/**
 * The messages of the latest entries, for subscribers that arrive from a different node. They aren't part
 * of the replicated state: after a start, a node has those of the entries that it has replayed. They are
 * kept as bytes, so that the garbage collector needn't visit them.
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
    for (const { channel, text } of messages)
      length += MESSAGE_HEAD_BYTES + channel.length + text.length;
    const chunk = this.chunkWithRoom(ENTRY_HEAD_BYTES + length);
    if (chunk === null) {
      this.restartAt({ index, clockMs });
      return;
    }
    const { out } = chunk;
    out.u64(index).u32(length);
    for (const { channel, isSharded, text } of messages)
      out.u8(Number(isSharded)).u32(channel.length).u32(text.length).rawText(channel).rawText(text);
    chunk.index = index;
    chunk.clockMs = clockMs;
  }

  /** @returns null if so many bytes can't be remembered */
  private chunkWithRoom(length: number): Chunk | null {
    const { newest } = this;
    if (newest !== null && newest.out.length + length <= newest.out.bytes.length) return newest;
    // A chunk takes at least four entries of this length, or exactly one, so little of it is wasted.
    const size = length > CHUNK_BYTES / 4 ? length : CHUNK_BYTES;
    const othersMax = this.bytesMax() - size;
    if (othersMax < 0) return null;
    const freed = this.shrinkTo(othersMax);
    const out = new ByteWriter(freed?.length === size ? freed : size);
    this.newest = { out, index: 0, clockMs: 0 };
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
      freed = oldest.out.bytes;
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
      if (chunk.index <= index) continue;
      const reader = new ByteReader(chunk.out.bytes, 0, chunk.out.length);
      while (reader.remaining > 0) {
        const entry = reader.u64();
        const length = reader.u32();
        if (entry <= index) reader.skip(length);
        else yield [entry, readMessages(reader, reader.at + length)];
      }
    }
  }
}

function readMessages(reader: ByteReader, end: number): Publication[] {
  const messages: Publication[] = [];
  while (reader.at < end) {
    const isSharded = reader.u8() === 1;
    const channelLength = reader.u32();
    const textLength = reader.u32();
    const { at, bytes } = reader;
    const channel = byteString(bytes, at, at + channelLength);
    const text = byteString(bytes, at + channelLength, at + channelLength + textLength);
    reader.skip(channelLength + textLength);
    messages.push({ isSharded, channel, text });
  }
  return messages;
}
