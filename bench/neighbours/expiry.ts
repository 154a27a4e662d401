import { setTimeout as sleep } from 'node:timers/promises';
import { fill, type LoadResult, runClean, VALUE_BYTES } from '../load/load.ts';
import { type BenchContext, type Benchmark, count } from '../runner/benchmark.ts';
import { ms, type Report, table } from '../runner/report.ts';
import { BenchCluster } from '../servers/cluster.ts';

const CLIENTS = 64;
/** The keys that the load writes. They don't expire. */
const KEYS = 100_000;
/** The slowest speed at which keys are expected to be set before their expiry time. */
const FILL_PER_SECOND = 12_000;
const POLL_MS = 100;

export const expiry: Benchmark = {
  name: 'neighbours expiry',
  summary: 'Do many keys that expire at the same moment slow down writes?',
  options: [
    count('keys', 'N', 'keys that expire in the same millisecond', 1_000_000),
    count('rate', 'N', 'SETs per second', 5000),
    count('seconds', 'S', 'duration of the load before, and from the expiry time', 10),
  ],
  quick: { keys: '100000', seconds: '3' },
  examples: ['--keys 3000000 --rate 1000'],
  run: measure,
};

async function measure(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const keys = settings.count('keys', 1, 1e8);
  const ratePerSecond = settings.count('rate', 1, 1e6);
  const seconds = settings.count('seconds', 1, 3600);
  const cluster = await BenchCluster.start(context);
  const port = cluster.portOf((await cluster.steady()).name);
  const load = { port, connections: CLIENTS, keys: KEYS, ratePerSecond, seconds };
  await runClean(context, { ...load, seconds: 1 });
  const expiresAtMs = Date.now() + 1000 * (keys / FILL_PER_SECOND + seconds + 2);
  await fill(context, port, KEYS + keys, VALUE_BYTES, KEYS, expiresAtMs);
  const beforeMs = expiresAtMs - 1000 * (seconds + 1) - Date.now();
  if (beforeMs < 0) throw new Error('the keys took too long to set: try again with fewer --keys');
  context.progress(`${keys} keys expire in ${ms(expiresAtMs - Date.now())} ms`);
  await sleep(beforeMs);
  const before = await runClean(context, load);
  await sleep(expiresAtMs - Date.now());
  const [during, removedMs] = await Promise.all([
    runClean(context, load),
    allRemoved(cluster, keys, expiresAtMs),
  ]);
  return report(before, during, removedMs, keys);
}

/** @returns how long after the expiry time the last key was removed. */
async function allRemoved(
  { client }: BenchCluster,
  keys: number,
  expiresAtMs: number,
): Promise<number> {
  for (;;) {
    const reply = await client.command(['INFO', 'stats']);
    const text = 'bytes' in reply ? Buffer.from(reply.bytes).toString() : '';
    if (Number(/expired_keys:(\d+)/.exec(text)?.[1]) >= keys) return Date.now() - expiresAtMs;
    await sleep(POLL_MS);
  }
}

function report(before: LoadResult, during: LoadResult, removedMs: number, keys: number): Report {
  const percents = [50, 99, 99.9];
  const row = (title: string, { latency }: LoadResult) => [
    title,
    ...percents.map((percent) => ms(latency.percentileMs(percent))),
    ms(latency.maxMs),
  ];
  const ratio = during.latency.percentileMs(99) / before.latency.percentileMs(99);
  return {
    lines: [
      ...table(
        ['latency of a SET, ms', 'p50', 'p99', 'p99.9', 'max'],
        [row('before', before), row('from the expiry time', during)],
      ),
      '',
      `${keys} keys were removed within ${(removedMs / 1000).toFixed(1)} s`,
    ],
    results: { ratio, removedMs },
    failures: [],
  };
}
