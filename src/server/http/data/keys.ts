import type { Bytes, KeyFacts, KeysPage, KeysQuery, KeyType } from '../../../page/data/messages.ts';
import { dataLimits } from './limits.ts';
import { type NodeReader, numberOrNull } from './node-reader.ts';

/** One step of a scan: in byte order if the pattern has a prefix and the user's rules allow it, and
 *  otherwise from the newest key. The node leaves out the keys that the user may not read. */
export async function scanKeys(
  reader: NodeReader,
  { cursor: from, pattern, type }: KeysQuery,
): Promise<KeysPage> {
  const options = ['MATCH', pattern, 'COUNT', String(dataLimits.scanCount)];
  if (type !== '') options.push('TYPE', type);
  const scan = (...order: string[]) =>
    reader.read<[string, Bytes[]]>('SCAN', from, ...options, ...order);
  const isSorted = from === '0' ? /^[^*?[]/.test(pattern) : from.includes('-');
  const [[cursor, keys], total] = await Promise.all([
    isSorted ? scan('SORTED') : scan(),
    reader.optional('DBSIZE'),
  ]);
  return { keys, cursor, total: numberOrNull(total) };
}

/**
 * Reads the type, size and TTL of a key.
 * @returns null if the key doesn't exist
 * @throws ReplyError if the user may not see it
 */
export async function factsOf(reader: NodeReader, key: Bytes): Promise<KeyFacts | null> {
  const [type, ttl, bytes] = await Promise.all([
    reader.read<KeyType | 'none'>('TYPE', key),
    reader.optional('PTTL', key),
    reader.optional('MEMORY', 'USAGE', key),
  ]);
  if (type === 'none') return null;
  const ttlMs = ttl === null || Number(ttl) < 0 ? null : Number(ttl);
  return { type, ttlMs, bytes: numberOrNull(bytes) };
}
