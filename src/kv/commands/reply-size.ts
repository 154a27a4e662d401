import { ReplyCursor } from '../../base/packed-reply.ts';
import { error, type PackedReply, type Reply } from '../../base/reply.ts';
import type { CommandContext } from '../command-context.ts';
import { ReplyTooLong } from './errors.ts';

/** MGET, XREAD and similar commands stop at this size, because the node holds the whole reply in
 *  memory. */
export const REPLY_BYTES_MAX = 16 * 1024 * 1024;
export const REPLY_TOO_LONG = error(
  `ERR the values together are longer than ${REPLY_BYTES_MAX} bytes: request fewer keys at once`,
);
/** The fixed overhead, in bytes, that is counted for each item of a reply. */
export const ITEM_BYTES = 8;

/** The length of the texts in a reply, not counting maps. For a packed reply, all of its bytes. */
export function textBytes(reply: Reply): number {
  if (reply.kind === 'bulk' || reply.kind === 'packed') return reply.bytes.length;
  return reply.kind === 'array' ? reply.items.reduce((sum, item) => sum + textBytes(item), 0) : 0;
}

export const REPEATS_TOO_MUCH = error(
  `ERR the reply has elements several times, and more than ${REPLY_BYTES_MAX} bytes: request fewer at once`,
);

/**
 * Some commands can return one element many times. Checks whether such a reply is too long: above
 * REPLY_BYTES_MAX, and longer than the whole collection.
 * @param bytes the length of the texts so far
 * @throws ReplyTooLong
 */
export function repeatsTooMuch(
  { keyspace, limits }: CommandContext,
  key: Uint8Array,
  bytes: number,
): boolean {
  if (bytes <= REPLY_BYTES_MAX) return false;
  if (bytes > (keyspace.get(key)?.valueLength ?? 0)) return true;
  if (bytes > limits.replyBytesMax) throw new ReplyTooLong(limits.replyBytesMax);
  return false;
}

/** About how many bytes a reply takes. */
export function replyBytes(reply: Reply): number {
  if (reply.kind === 'packed') return packedBytes(reply);
  let bytes = ITEM_BYTES;
  if ('bytes' in reply) bytes += reply.bytes.length;
  else if ('text' in reply) bytes += reply.text.length;
  else if ('items' in reply) for (const item of reply.items) bytes += replyBytes(item);
  else if ('entries' in reply) {
    for (const [name, value] of reply.entries) bytes += replyBytes(name) + replyBytes(value);
  }
  return bytes;
}

function packedBytes(reply: PackedReply): number {
  let bytes = 0;
  for (const cursor = ReplyCursor.of(reply); !cursor.isAtEnd; ) {
    cursor.next();
    bytes += ITEM_BYTES + cursor.to - cursor.from;
  }
  return bytes;
}
