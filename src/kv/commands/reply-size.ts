import { error, type Reply } from '../../base/reply.ts';
import type { State } from '../state.ts';
import { ReplyTooLong } from './errors.ts';

/** Commands that can return many values stop here, because each node keeps the whole reply in memory. */
export const REPLY_BYTES_MAX = 16 * 1024 * 1024;
export const REPLY_TOO_LONG = error(
  `ERR the values together are longer than ${REPLY_BYTES_MAX} bytes: request fewer keys at once`,
);
/** What an item takes besides its text. */
export const ITEM_BYTES = 8;

/** Nodes disconnect a client with more unread replies (`Limits.clientOutputBytesMax`), so none could get a
 *  longer one. And each node keeps a reply in memory, in several times its length. */
const WHOLE_REPLY_BYTES_MAX = 60 * 1024 * 1024;

/** Makes the items of a reply. @param show what the reply has for an element @throws ReplyTooLong */
export function itemsFor<E, Item extends Reply | readonly Reply[]>(
  elements: Iterable<E>,
  show: (element: E) => Item,
): Item[] {
  const items: Item[] = [];
  let bytes = 0;
  for (const element of elements) {
    const item = show(element);
    bytes += sizeOf(item);
    if (bytes > WHOLE_REPLY_BYTES_MAX) throw new ReplyTooLong(WHOLE_REPLY_BYTES_MAX);
    items.push(item);
  }
  return items;
}

function sizeOf(item: Reply | readonly Reply[]): number {
  if (!('kind' in item)) return item.reduce((sum, part) => sum + sizeOf(part), 0);
  return item.kind === 'bulk' ? ITEM_BYTES + item.bytes.length : replyBytes(item);
}

/** The texts in a reply, without those in maps. */
export function textBytes(reply: Reply): number {
  if (reply.kind === 'bulk') return reply.bytes.length;
  return reply.kind === 'array' ? reply.items.reduce((sum, item) => sum + textBytes(item), 0) : 0;
}

export const REPEATS_TOO_MUCH = error(
  `ERR the reply has elements several times, and more than ${REPLY_BYTES_MAX} bytes: request fewer at once`,
);

/**
 * Whether a command that can return the same element many times has returned too much of a key. Each
 * element once may be longer.
 * @param bytes the texts so far
 * @throws ReplyTooLong
 */
export function repeatsTooMuch({ keyspace }: State, key: Uint8Array, bytes: number): boolean {
  if (bytes <= REPLY_BYTES_MAX) return false;
  if (bytes > (keyspace.get(key)?.valueLength ?? 0)) return true;
  if (bytes > WHOLE_REPLY_BYTES_MAX) throw new ReplyTooLong(WHOLE_REPLY_BYTES_MAX);
  return false;
}

/** About how many bytes a reply takes. */
export function replyBytes(reply: Reply): number {
  let bytes = ITEM_BYTES;
  if ('bytes' in reply) bytes += reply.bytes.length;
  else if ('text' in reply) bytes += reply.text.length;
  else if ('items' in reply) for (const item of reply.items) bytes += replyBytes(item);
  else if ('entries' in reply) {
    for (const [name, value] of reply.entries) bytes += replyBytes(name) + replyBytes(value);
  }
  return bytes;
}
