import type { Reply } from '../../src/base/replies/reply.ts';
import { RespWriter } from '../../src/protocol/resp/reply-writer.ts';

/** The bytes of a reply in RESP2. The writer returns a long one in several parts. */
export function respOf(reply: Reply): Buffer {
  const writer = new RespWriter();
  writer.write(reply);
  const parts: Uint8Array[] = [];
  while (writer.length > 0) parts.push(writer.take());
  return Buffer.concat(parts);
}
