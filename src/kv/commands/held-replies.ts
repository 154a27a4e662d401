import { ByteReader, ByteWriter, bytesOf } from '../../base/bytes/bytes.ts';
import { pack, readReply, writeReply } from '../../base/replies/packed-reply.ts';
import { array, blob, type Reply } from '../../base/replies/reply.ts';

/** The replies up to this total length stay as they are. */
const HEAP_BYTES_MAX = 256 * 1024;
/** A shorter text takes less heap than the Uint8Array that would replace it. */
const SHORT_TEXT_BYTES = 256;

/** Holds the replies of a transaction outside the heap, which its later scripts may need. */
export class HeldReplies {
  private readonly replies: Reply[] = [];
  /** The encoded errors, statuses and verbatim texts, by their places. They have no form of bytes. */
  private readonly encoded: [number, Uint8Array][] = [];

  get length(): number {
    return this.replies.length;
  }

  /** @param totalBytes the length of all replies so far, with this one */
  add(reply: Reply, totalBytes: number): void {
    this.replies.push(totalBytes > HEAP_BYTES_MAX ? this.offHeap(reply) : reply);
  }

  finish(): Reply {
    for (const [at, bytes] of this.encoded) this.replies[at] = readReply(new ByteReader(bytes));
    return array(this.replies);
  }

  private offHeap(reply: Reply): Reply {
    const text = 'text' in reply ? reply.text : 'bytes' in reply ? reply.bytes : '';
    if (typeof text !== 'string' || text.length < SHORT_TEXT_BYTES) return pack(reply);
    if (reply.kind === 'bulk') return blob(bytesOf(text));
    const writer = new ByteWriter();
    writeReply(writer, reply);
    this.encoded.push([this.length, writer.view()]);
    return blob(writer.view());
  }
}
