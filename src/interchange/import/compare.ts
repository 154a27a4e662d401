import { byteString, bytesEqual } from '../../base/bytes/bytes.ts';
import type { Argument } from '../../client/client.ts';
import type { RespValue } from '../../protocol/resp/reply-reader.ts';
import type { Collection, Content } from '../json-lines.ts';
import { COMMANDS, type Length, lengthAfter, partsOf } from './add-elements.ts';

type Read = (args: readonly Argument[]) => Promise<RespValue>;

/**
 * Whether an existing key has the content of a line. TTLs and a stream's groups aren't compared.
 * @param before the length of the collection in the key's earlier lines
 * @throws what `read` throws, such as WRONGTYPE
 */
export async function hasContent(
  read: Read,
  key: Uint8Array,
  content: Content,
  before: Length,
): Promise<boolean> {
  if (content.type === 'string') return areEqual(await read(['GET', key]), [content.value]);
  let length = before;
  for (const part of partsOf(content)) {
    if (part.elements.length > 0 && !(await hasElements(read, key, part, length.most)))
      return false;
    length = lengthAfter(length, part);
  }
  if (content.hasMore) return true;
  const count = await read([COMMANDS[content.type][1], key]);
  // An empty stream is exported as an XADD that trims its own entry.
  const expected = content.type === 'stream' ? length.least : length.most;
  return count.kind === 'integer' && Number(count.value) === expected;
}

async function hasElements(
  read: Read,
  key: Uint8Array,
  { type, elements }: Collection,
  offset: number,
): Promise<boolean> {
  const names = elements.map(([name]) => name!);
  const values = elements.map(([, value]) => value!);
  switch (type) {
    case 'hash':
      return areEqual(await read(['HMGET', key, ...names]), values);
    case 'list':
      return areEqual(
        await read(['LRANGE', key, `${offset}`, `${offset + names.length - 1}`]),
        names,
      );
    case 'set':
      return leavesOf(await read(['SMISMEMBER', key, ...names])).every(
        (item) => item.kind === 'integer' && Number(item.value) === 1,
      );
    case 'zset':
      return leavesOf(await read(['ZMSCORE', key, ...names])).every(
        (item, i) => item.kind === 'bulk' && scoreOf(item.bytes) === scoreOf(values[i]!),
      );
    case 'stream': {
      const entries = elements
        .filter(([name, id]) => byteString(name!) === 'XADD' && /^\d/.test(byteString(id ?? name!)))
        .map((words) => words.slice(1));
      if (entries.length === 0) return true;
      const range = [entries[0]![0]!, '+', 'COUNT', `${entries.length}`];
      return areEqual(await read(['XRANGE', key, ...range]), entries.flat());
    }
  }
}

const scoreOf = (text: Uint8Array): number => Number(byteString(text).replace(/inf$/i, 'Infinity'));

const leavesOf = (reply: RespValue): readonly RespValue[] =>
  reply.kind === 'array' ? reply.items.flatMap(leavesOf) : [reply];

function areEqual(reply: RespValue, texts: readonly Uint8Array[]): boolean {
  const leaves = leavesOf(reply);
  return (
    leaves.length === texts.length &&
    leaves.every((item, i) => item.kind === 'bulk' && bytesEqual(item.bytes, texts[i]!))
  );
}
