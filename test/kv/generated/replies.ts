import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { ByteWriter } from '../../../src/base/bytes/bytes.ts';
import { unpack, writeReply } from '../../../src/base/replies/packed-reply.ts';
import type { Reply } from '../../../src/base/replies/reply.ts';

/** The same for a packed reply and one of objects, and with or without the mark on an error. */
function bytesOf(reply: Reply): Uint8Array {
  const writer = new ByteWriter();
  writeReply(writer, reply.kind === 'error' ? { kind: 'error', text: reply.text } : reply);
  return writer.view();
}

const shown = (reply: Reply): string =>
  inspect(unpack(reply), { depth: 5, maxArrayLength: 8, maxStringLength: 200, breakLength: 400 });

export function assertSameReply(one: Reply, other: Reply, fault: string): void {
  if (Buffer.compare(bytesOf(one), bytesOf(other)) === 0) return;
  assert.fail(`${fault}\n${shown(one)}\n${shown(other)}`);
}

export function objectsIn(reply: Reply): number {
  const items = 'items' in reply ? reply.items : 'entries' in reply ? reply.entries.flat() : [];
  return items.reduce((sum, item) => sum + objectsIn(item), 1);
}
