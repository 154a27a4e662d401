import { unreachable } from '../../base/assert.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { ReplyError } from '../errors.ts';

/**
 * A reply as `db.call` returns it. An integer beyond 2^53 is a bigint, and a string that isn't UTF-8
 * is bytes. An error can only be in a list.
 */
export type PlainReply = string | Uint8Array | number | bigint | null | ReplyError | PlainReply[];

export function plainReply(
  reply: RespValue,
  decode: (bytes: Uint8Array) => string | Uint8Array = utf8Decode,
): PlainReply {
  switch (reply.kind) {
    case 'simple':
      return reply.text;
    case 'error':
      return new ReplyError(reply.text);
    case 'bulk':
    case 'verbatim':
      return decode(reply.bytes);
    case 'integer':
    case 'double':
    case 'bigNumber':
      return reply.value;
    case 'boolean':
      return Number(reply.value);
    case 'null':
      return null;
    case 'array':
    case 'set':
    case 'push':
      return reply.items.map((item) => plainReply(item, decode));
    case 'map':
      return reply.entries.flat().map((item) => plainReply(item, decode));
    default:
      return unreachable(reply);
  }
}
