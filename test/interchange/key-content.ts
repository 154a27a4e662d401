import { byteString } from '../../src/base/bytes/bytes.ts';
import { plain, type TestMachine } from '../kv/test-machine.ts';

/** The command that reads a value of each type. */
const READING: Readonly<Record<string, (key: string) => readonly string[]>> = {
  string: (key) => ['GET', key],
  hash: (key) => ['HGETALL', key],
  set: (key) => ['SMEMBERS', key],
  zset: (key) => ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  list: (key) => ['LRANGE', key, '0', '-1'],
};

export interface KeyContent {
  readonly type: string;
  readonly value: unknown;
  readonly expiresAtMs: unknown;
}

/** All keys with type, value and times, as text. Hashes and sets have no order. */
export function contentOf(kv: TestMachine): ReadonlyMap<string, KeyContent> {
  const ask = (...words: readonly string[]): unknown => textsIn(plain(kv.runWords(words)));
  const readStream = (key: string) => [
    ask('XRANGE', key, '-', '+'),
    ask('XINFO', 'STREAM', key),
    ask('XINFO', 'GROUPS', key),
    ask('XINFO', 'CONSUMERS', key, 'group'),
    ask('XPENDING', key, 'group', '-', '+', '10'),
  ];
  const content = new Map<string, KeyContent>();
  for (const key of (ask('KEYS', '*') as string[]).sort()) {
    const type = String(ask('TYPE', key));
    const value = type === 'stream' ? readStream(key) : ask(...READING[type]!(key));
    const isSorted = type === 'set';
    const fields = type === 'hash' ? (value as string[]).filter((_, i) => i % 2 === 0).sort() : [];
    const values = fields.map((field) => [
      field,
      ask('HGET', key, field),
      ask('HPEXPIRETIME', key, 'FIELDS', '1', field),
    ]);
    const shown = type === 'hash' ? values : isSorted ? (value as string[]).sort() : value;
    content.set(key, { type, value: shown, expiresAtMs: ask('PEXPIRETIME', key) });
  }
  return content;
}

function textsIn(value: unknown): unknown {
  if (value instanceof Uint8Array) return byteString(value);
  return Array.isArray(value) ? value.map(textsIn) : value;
}
