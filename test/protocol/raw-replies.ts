// How tests read replies from bytes. A test that needs values gets them from the product's `RespReader`.
// A test that compares bytes splits them with `replyEnd`, because the reader doesn't tell where a reply
// ends, and reads different bytes as the same value, such as `$-1` and `*-1`.

import assert from 'node:assert/strict';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { RespReader, type RespValue } from '../../src/protocol/resp/reply-reader.ts';

/** @returns a function that takes the chunks of one stream, and throws if they aren't valid RESP */
export function readReplies(onReply: (reply: RespValue) => void): (chunk: Uint8Array) => void {
  const reader = new RespReader();
  return (chunk) => {
    reader.feed(chunk);
    for (let next = reader.next(); next !== 'more'; next = reader.next()) {
      if ('protocolError' in next) throw new Error(next.protocolError);
      onReply(next);
    }
  };
}

/** The values of all complete replies. */
export function valuesIn(bytes: Uint8Array): RespValue[] {
  const values: RespValue[] = [];
  readReplies((value) => values.push(value))(bytes);
  return values;
}

/** The value of a single reply. */
export function valueIn(reply: Uint8Array): RespValue {
  const values = valuesIn(reply);
  assert.equal(values.length, 1);
  return values[0]!;
}

/** A reply that is a bulk string, with one character for each byte. */
export function bulkIn(reply: Uint8Array): string {
  const value = valueIn(reply);
  assert.ok(value.kind === 'bulk', byteString(reply));
  return byteString(value.bytes);
}

/** The end of the reply that starts at `at`; -1 if it is incomplete. It includes any attribute. */
export function replyEnd(bytes: Buffer, at: number): number {
  const line = bytes.indexOf('\r\n', at);
  if (line < 0) return -1;
  const type = String.fromCharCode(bytes[at]!);
  const length = Number(bytes.toString('latin1', at + 1, line));
  let end = line + 2;
  if ('$=!'.includes(type) && length >= 0) end += length + 2;
  for (let left = elementCount(type, length); left > 0 && end >= 0; left--)
    end = replyEnd(bytes, end);
  return end > bytes.length ? -1 : end;
}

/** How many replies follow a first line, and belong to it. */
function elementCount(type: string, length: number): number {
  if ('*~>'.includes(type)) return length;
  if (type === '%') return 2 * length;
  return type === '|' ? 2 * length + 1 : 0;
}

/** The bytes of each complete reply. */
export function splitReplies(bytes: Buffer): Buffer[] {
  const replies: Buffer[] = [];
  for (let at = 0, end = replyEnd(bytes, 0); end >= 0; at = end, end = replyEnd(bytes, at))
    replies.push(bytes.subarray(at, end));
  return replies;
}

/** The bytes of each element of an array reply. */
export function itemsOf(reply: Buffer): Buffer[] {
  const elements = reply.subarray(reply.indexOf('\n') + 1);
  const items = splitReplies(elements);
  assert.equal(Buffer.concat(items).length, elements.length, 'the last element is incomplete');
  return items;
}
