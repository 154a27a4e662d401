import { unreachable } from '../../base/assert.ts';
import { utf8Decode } from '../../base/bytes/utf8.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import { ReplyError } from '../errors.ts';

/**
 * A reply as `db.call` returns it. An integer beyond 2^53 is a bigint. An error can only be in a list.
 */
export type PlainReply = string | number | bigint | null | ReplyError | PlainReply[];

export function plainReply(reply: RespValue): PlainReply {
  switch (reply.kind) {
    case 'simple':
      return reply.text;
    case 'error':
      return new ReplyError(reply.text);
    case 'bulk':
    case 'verbatim':
      return utf8Decode(reply.bytes);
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
      return reply.items.map(plainReply);
    case 'map':
      return reply.entries.flat().map(plainReply);
    default:
      return unreachable(reply);
  }
}
