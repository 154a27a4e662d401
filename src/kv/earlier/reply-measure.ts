import { ReplyCursor } from '../../base/replies/packed-reply.ts';
import type { PackedReply, Reply } from '../../base/replies/reply.ts';
import type { ReplyMeasure } from '../commands/reply-size.ts';

export const ITEM_BYTES = 8;

/** Below feature level 9, each item of a list counts its text and a fixed overhead. */
export const ITEM_MEASURE: ReplyMeasure = {
  reply: itemBytes,
  bulk: (length) => ITEM_BYTES + length,
  double: () => ITEM_BYTES,
  array: () => ITEM_BYTES,
  absentItem: ITEM_BYTES,
};

function itemBytes(reply: Reply): number {
  if (reply.kind === 'packed') return packedBytes(reply);
  let bytes = ITEM_BYTES;
  if ('bytes' in reply) bytes += reply.bytes.length;
  else if ('text' in reply) bytes += reply.text.length;
  else if ('items' in reply) for (const item of reply.items) bytes += itemBytes(item);
  else if ('entries' in reply) {
    for (const [name, value] of reply.entries) bytes += itemBytes(name) + itemBytes(value);
  }
  return bytes;
}

function packedBytes(reply: PackedReply): number {
  let bytes = 0;
  for (const cursor = ReplyCursor.of(reply); !cursor.isAtEnd;) {
    cursor.next();
    bytes += ITEM_BYTES + cursor.to - cursor.from;
  }
  return bytes;
}

/** The length of the texts in a reply, not counting maps. For a packed reply, all of its bytes. */
export function textBytes(reply: Reply): number {
  if (reply.kind === 'bulk' || reply.kind === 'packed') return reply.bytes.length;
  return reply.kind === 'array' ? reply.items.reduce((sum, item) => sum + textBytes(item), 0) : 0;
}
