import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { Fields } from '../../src/kv/collections/fields.ts';
import { List } from '../../src/kv/collections/list.ts';
import { SortedSet } from '../../src/kv/collections/sorted-set.ts';
import { TreeContext } from '../../src/kv/collections/tree-context.ts';
import { installNodeNative } from '../../src/nodejs/native.ts';
import { Pipe } from '../load/pipe.ts';
import { type BenchContext, type Benchmark, count } from '../runner/benchmark.ts';
import { perSecond, table } from '../runner/report.ts';
import { missingRedisTools, redisUsedBytes, startRedis } from '../servers/redis.ts';

const NAME_BYTES = 20;
/** Half of the bytes are the name of a field, half its value. */
const HALF = NAME_BYTES / 2;

interface Filled {
  add(name: Uint8Array, i: number): void;
  find(name: Uint8Array, i: number): void;
}

interface Figures {
  readonly type: string;
  readonly bytes: number;
  readonly addUs: number;
}

const types: Readonly<Record<string, (treeContext: TreeContext) => Filled>> = {
  hash(treeContext) {
    const hash = new Fields(treeContext);
    return {
      add: (name) => hash.set(name.subarray(HALF), name.subarray(0, HALF)),
      find: (name) => hash.get(name.subarray(HALF)),
    };
  },
  set(treeContext) {
    const set = new Fields(treeContext);
    return { add: (name) => set.set(name), find: (name) => set.get(name) };
  },
  'sorted set'(treeContext) {
    const set = new SortedSet(treeContext);
    return { add: (name, i) => set.set(name, (i * 7919) % 1e6), find: (name) => set.rankOf(name) };
  },
  list(treeContext) {
    const list = new List(treeContext);
    return { add: (name) => list.insert(list.count, name), find: (_name, i) => list.at(i) };
  },
};

/** How Redis gets the same elements. */
const inRedis: Readonly<Record<string, (name: string, i: number) => readonly string[]>> = {
  'HSET hash': (name) => [name.slice(HALF), name.slice(0, HALF)],
  'SADD set': (name) => [name],
  'ZADD sorted-set': (name, i) => [String((i * 7919) % 1e6), name],
  'RPUSH list': (name) => [name],
};

/** @returns the bytes of each element, by type; null without Redis */
async function redisBytes(
  context: BenchContext,
  elements: number,
): Promise<readonly number[] | null> {
  if ((await missingRedisTools(['redis-server'])) !== null) return null;
  const { port } = await startRedis(context, context.port);
  const client = await Pipe.open(port);
  context.onEnd(() => Promise.resolve(client.close()));
  const bytes: number[] = [];
  for (const [command, words] of Object.entries(inRedis)) {
    const before = await redisUsedBytes(port);
    await client.fill(command, elements, (i) => words(byteString(nameOf(i)), i));
    bytes.push(((await redisUsedBytes(port)) - before) / elements);
    context.progress(`Redis: ${command}`);
  }
  return bytes;
}

function nameOf(i: number): Uint8Array {
  const name = new Uint8Array(NAME_BYTES).fill(0x78);
  for (let at = NAME_BYTES - 1, rest = i; rest > 0; at--, rest = Math.floor(rest / 10)) {
    name[at] = 0x30 + (rest % 10);
  }
  return name;
}

/** In microseconds of processor time. */
function costOf(elements: number, action: (name: Uint8Array, i: number) => void): number {
  const before = process.cpuUsage();
  for (let i = 0; i < elements; i++) action(nameOf(i), i);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / elements;
}

export const collections: Benchmark = {
  name: 'memory elements',
  summary: 'How much memory and time does an element of a large hash, set or list take?',
  options: [count('elements', 'N', 'elements of each collection', 1_000_000)],
  quick: { elements: '20000' },
  examples: ['--elements 100000'],
  async run(context) {
    const { settings, progress } = context;
    installNodeNative();
    setFlagsFromString('--expose-gc');
    const collectGarbage = runInNewContext('gc') as () => void;
    const usedBytes = async () => {
      // The memory of arrays is freed a moment later.
      for (let i = 0; i < 3; i++) {
        collectGarbage();
        await sleep(200);
      }
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      return heapUsed + arrayBuffers;
    };
    const elements = settings.count('elements', 1, 10_000_000);
    // All stay in memory until the end, because what is freed late would count for the next one.
    const all: (Figures & { readonly filled: Filled })[] = [];
    for (const [type, create] of Object.entries(types)) {
      const before = await usedBytes();
      const filled = create(new TreeContext());
      const addUs = costOf(elements, filled.add);
      const bytes = ((await usedBytes()) - before) / elements;
      all.push({ type, filled, bytes, addUs });
      progress(`${type}: filled`);
    }
    const results = all.map(({ filled, ...figures }) => ({
      ...figures,
      findUs: costOf(elements, filled.find),
    }));
    const redis = await redisBytes(context, elements);
    const rows = results.map(({ type, bytes, addUs, findUs }, i) => [
      type,
      bytes.toFixed(0),
      redis?.[i]?.toFixed(0) ?? '-',
      addUs.toFixed(1),
      findUs.toFixed(1),
    ]);
    return {
      lines: [
        `${perSecond(elements)} elements of ${NAME_BYTES} bytes, in one process without a server`,
        '',
        ...table(['', 'bytes each', 'in Redis', 'add, µs', 'find, µs'], rows),
      ],
      results: { elements, results, redis },
      failures: [],
    };
  },
};
