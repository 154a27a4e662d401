import { ByteReader, ByteWriter, bytesOf } from '../../base/bytes/bytes.ts';
import { ReplyCursor, readReply, unpack, writeReply } from '../../base/replies/packed-reply.ts';
import type { Reply } from '../../base/replies/reply.ts';
import { roughReplyBytes } from '../commands/reply-size.ts';

/** A reply as a session keeps it. A list is packed in a byte string, because as objects the replies of
 *  all sessions could fill the heap. A reply of megabytes is packed in bytes, outside the heap. */
export type KeptReply = Reply | string | Uint8Array;

/** A list with more items stays packed when it is repeated. No transaction has more commands. */
const OBJECT_ITEMS_MAX = 65_536;
/** Room for the difference between `roughReplyBytes` and the packed length of most replies. */
const SLACK_BYTES = 1024 * 1024;

/** The packed form of a long reply. It isn't copied if it is packed already. */
export function packedBytes(reply: Reply): Uint8Array {
  if (reply.kind === 'packed') return reply.bytes;
  const bytes = roughReplyBytes(reply);
  const writer = new ByteWriter(bytes + Math.min(bytes, SLACK_BYTES));
  writeReply(writer, reply);
  return writer.view();
}

export function replyIn(kept: KeptReply): Reply {
  if (typeof kept === 'string') return readReply(new ByteReader(bytesOf(kept)));
  if (!(kept instanceof Uint8Array)) return kept;
  const packed: Reply = { kind: 'packed', bytes: kept };
  const head = ReplyCursor.of(packed);
  head.next();
  return head.itemCount > OBJECT_ITEMS_MAX ? packed : unpack(packed);
}

export function writeKept(writer: ByteWriter, kept: KeptReply): void {
  if (typeof kept === 'string') writer.rawText(kept);
  else if (kept instanceof Uint8Array) writer.raw(kept);
  else writeReply(writer, kept);
}
