import { Queue } from '../../base/queue.ts';
import { TransferWindow } from '../../base/transfer-window.ts';
import type { Line } from '../../client/nodes/line.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import {
  BLOCK_HEADER_BYTES,
  chunkEnd,
  decodeSnapshotHeader,
  type SnapshotShape,
} from '../../storage/snapshot/snapshot-file.ts';
import { type Announced, bytesIn, NodeFailed } from './node-replies.ts';
import type { SnapshotStream } from './snapshot-stream.ts';

/** How long a node may be silent while it owes a chunk of its snapshot. */
export const READ_MS = 10_000;
const FIRST_WINDOW_BYTES = 1024 * 1024;
const WINDOW_BYTES_MAX = 16 * 1024 * 1024;

/** Yields the file of a snapshot that the node keeps for this session, as `stream` verifies it. */
export async function* snapshotChunks(
  session: Line,
  { id, bytes }: Announced,
  stream: SnapshotStream,
): AsyncGenerator<Uint8Array> {
  const requests = new ChunkRequests(session, id, bytes);
  while (!stream.isWhole) {
    const chunk = bytesIn(await requests.next(stream.offset));
    if (stream.take(chunk) !== chunk.length) throw new NodeFailed('it sent half a chunk');
    yield chunk;
  }
}

/**
 * Pipelines the BACKUP READ commands for one snapshot. A node answers each with one block, so the offsets
 * of all follow from the header. Only `next` sends commands, so a slow consumer slows the transfer down.
 */
class ChunkRequests {
  private readonly session: Line;
  private readonly id: number;
  private readonly bytes: number;
  private readonly pending = new Queue<{ offset: number; reply: Promise<RespValue> }>();
  private shape: SnapshotShape | null = null;
  private window: TransferWindow | null = null;

  /** @param bytes the length of the snapshot */
  constructor(session: Line, id: number, bytes: number) {
    this.session = session;
    this.id = id;
    this.bytes = bytes;
  }

  /** The node's reply for this offset, which is where the last one ended. @throws as `Line.ask` */
  async next(offset: number): Promise<RespValue> {
    const { pending, shape } = this;
    if (shape !== null) this.fillWindow(shape, offset);
    // A node may send several chunks in one reply, which makes the requests for the others needless.
    while (pending.length > 0 && pending.peek()!.offset < offset) pending.shift();
    const reply = await (pending.peek()?.offset === offset
      ? pending.shift()!.reply
      : this.ask(offset));
    if (offset === 0 && reply.kind === 'bulk') {
      const header = decodeSnapshotHeader(reply.bytes, 0, reply.bytes.length);
      if (typeof header !== 'string') this.shape = { ...header, bytes: this.bytes, fileCrc: 0 };
    }
    return reply;
  }

  private fillWindow(shape: SnapshotShape, takenOffset: number): void {
    const { roundTripMs } = this.session;
    this.window ??= new TransferWindow(
      takenOffset,
      roundTripMs,
      FIRST_WINDOW_BYTES,
      WINDOW_BYTES_MAX,
    );
    const { window } = this;
    const nowMs = this.session.clock.now();
    window.acknowledged(nowMs, takenOffset);
    while (window.hasRoom) {
      const offset = window.sentOffset;
      const end = chunkEnd(shape, offset, BLOCK_HEADER_BYTES + shape.blockBytes);
      if (end === 0) return;
      const reply = this.ask(offset);
      // A lost connection fails all pending requests, and only the first is awaited.
      reply.catch(() => {});
      this.pending.push({ offset, reply });
      window.sent(nowMs, end);
    }
  }

  private ask(offset: number): Promise<RespValue> {
    return this.session.ask(['BACKUP', 'READ', `${this.id}`, `${offset}`], READ_MS);
  }
}
