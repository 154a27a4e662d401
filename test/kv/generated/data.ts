import type { CommandGroup } from '../../../src/kv/commands/command-info.ts';

/* The keys that generated commands find: each type in several shapes. A key is named `type:shape`. */

/** An `hll` is a string that holds a HyperLogLog. */
export const TYPES = ['string', 'hash', 'set', 'zset', 'list', 'stream', 'hll'] as const;
export type Type = (typeof TYPES)[number];

/** `small` and `expiring` fit into a cell, and `many` takes several blocks. `fat` has long elements.
 *  `huge` has more elements than a command may keep as objects (checks.ts). */
const COUNTS = { small: 3, expiring: 5, many: 300, fat: 8, huge: 4400 } as const;
export type Shape = keyof typeof COUNTS;
export const SHAPES = Object.keys(COUNTS) as readonly Shape[];

/** An entry of a stream is several records, and several objects in a reply. */
const STREAM_LENGTH_MAX = 1100;

export const FAT_BYTES = 20_000;
export const START_MS = 1_800_000_000_000;
export const GROUP = 'workers';
export const CONSUMERS = ['anna', 'ben'] as const;

export const TYPE_OF_GROUP: { readonly [Group in CommandGroup]?: Type } = {
  string: 'string',
  bitmap: 'string',
  hash: 'hash',
  set: 'set',
  'sorted-set': 'zset',
  geo: 'zset',
  hyperloglog: 'hll',
  list: 'list',
  stream: 'stream',
};

/** Elements are numbers, so that they can be sorted and incremented. */
export const element = (i: number, isFat = false): string =>
  isFat ? String(i).padStart(FAT_BYTES, '0') : String(i);

const STRINGS: Readonly<Record<Shape, string>> = {
  small: '7',
  expiring: '1.5',
  many: 'some text, \xff\0'.repeat(40),
  fat: element(1, true),
  huge: '9223372036854775807',
};

/** The requests that create a key. */
export function requestsFor(type: Type, shape: Shape): string[][] {
  const key = `${type}:${shape}`;
  const requests = type === 'string' ? [['SET', key, STRINGS[shape]]] : fill(type, key, shape);
  if (shape !== 'expiring') return requests;
  const fields = type === 'hash' ? [['HPEXPIRE', key, '300', 'FIELDS', '2', '1', '2']] : [];
  return [...requests, ...fields, ['PEXPIRE', key, '2000']];
}

function fill(type: Exclude<Type, 'string'>, key: string, shape: Shape): string[][] {
  const isFat = shape === 'fat';
  const numbers = Array.from({ length: COUNTS[shape] }, (_, i) => i + 1);
  if (type === 'stream') return stream(key, Math.min(numbers.length, STREAM_LENGTH_MAX), isFat);
  const [name, wordsOf] = {
    hash: ['HSET', (i: number) => [element(i, isFat && i % 2 === 0), element(i, isFat)]] as const,
    set: ['SADD', (i: number) => [element(i, isFat)]] as const,
    hll: ['PFADD', (i: number) => [element(i, isFat)]] as const,
    zset: ['ZADD', (i: number) => [String(Math.floor(i / 2)), element(i, isFat)]] as const,
    list: ['RPUSH', (i: number) => [element(i % 200, isFat)]] as const,
  }[type];
  const size = isFat ? 1 : 250;
  return Array.from({ length: Math.ceil(numbers.length / size) }, (_, i) => [
    name,
    key,
    ...numbers.slice(i * size, (i + 1) * size).flatMap(wordsOf),
  ]);
}

/** Most entries are pending for one of two consumers, and one of those is deleted. */
function stream(key: string, count: number, isFat: boolean): string[][] {
  const add = (i: number) => ['XADD', key, `${i}-0`, 'field', element(i, isFat)];
  const size = isFat ? 1 : 100;
  const additions = Array.from({ length: Math.ceil(count / size) }, (_, chunk) => {
    const length = Math.min(size, count - chunk * size);
    const adds = Array.from({ length }, (_, i) => add(chunk * size + i + 1));
    return ['TRANSACTION', ...adds.flatMap((words) => [String(words.length), ...words])];
  });
  // Each reply has to fit the smallest limit.
  const readSize = Math.min(size, Math.ceil(count / 3));
  const reads = Array.from({ length: Math.floor((0.8 * count) / readSize) }, (_, i) => [
    ...['XREADGROUP', 'GROUP', GROUP, CONSUMERS[i % 2]!],
    ...['COUNT', String(readSize), 'STREAMS', key, '>'],
  ]);
  return [...additions, ['XGROUP', 'CREATE', key, GROUP, '0'], ...reads, ['XDEL', key, '2-0']];
}
