import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fill, runClean, type Target, targetAt, VALUE_BYTES } from '../load/load.ts';
import { residentBytes } from '../measure/processes.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { growing } from '../runner/lists.ts';
import { perSecond, type Report, roundsOf, spread, table } from '../runner/report.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { missingRedisTools, redisUsedBytes, startRedis } from '../servers/redis.ts';
import { measureDrift, USUAL_DRIFT } from './drift.ts';

const CLIENTS = 64;
/** After the start of a process, before its memory is measured. */
const REST_MS = 3000;
const MIB = 2 ** 20;

interface System extends Target {
  readonly title: string;
  /** The leader first. */
  readonly pids: readonly number[];
  /** What the server reports as allocated; null if it doesn't. */
  readonly usedBytes: () => Promise<number | null>;
  readonly emptyBytes: readonly number[];
}

interface Size {
  readonly keys: number;
  readonly systems: readonly {
    readonly title: string;
    /** Resident memory of each process, less that of the empty process, per key: directly after
     *  filling, and after the pause. */
    readonly filledPerKey: readonly number[];
    readonly bytesPerKey: readonly number[];
    /** Resident memory of each process after the pause. */
    readonly residentBytes: readonly number[];
    readonly usedPerKey: number | null;
    readonly set: number[];
    readonly get: number[];
  }[];
}

export const memory: Benchmark = {
  name: 'memory keys',
  summary: 'How much memory does a key take, and do many keys slow down commands?',
  options: [
    text('keys', 'N,N,…', 'numbers of keys, increasing', '1000,10000,100000,1000000'),
    count('settle', 'S', 'pause before memory is measured, for garbage collection', 100),
    count('rounds', 'N', 'measurements of the speed', 3),
    count('seconds', 'S', 'duration of a measurement', 3),
    count(
      'drift',
      'MB',
      'data of each size for `memory drift`, which runs last',
      USUAL_DRIFT.megabytes,
    ),
  ],
  quick: { drift: '1', rounds: '1', seconds: '1', settle: '2', keys: '1000,20000' },
  examples: ['--keys 1000000', '--keys 100000,3000000 --rounds 1'],
  async run(context) {
    const sizes: Size[] = [];
    const keyCounts = growing(context.settings.text('keys'), '--keys');
    const systems = await startAll(context);
    let before = 0;
    for (const keys of keyCounts) {
      const from = before;
      for (const { run } of systems) {
        await run((port) => fill(context, port, keys, VALUE_BYTES, from));
      }
      before = keys;
      const filled = systems.map(({ pids }) => pids.map(residentBytes));
      context.progress(`${perSecond(keys)} keys: waiting for garbage collection`);
      await sleep(1000 * context.settings.count('settle', 1, 3600));
      sizes.push(await measure(context, systems, keys, filled));
      context.progress(`${perSecond(keys)} keys: measured`);
    }
    const drifting = await measureDrift(
      { ...context, port: context.port + 10, directory: join(context.directory, 'drift') },
      { ...USUAL_DRIFT, megabytes: context.settings.count('drift', 1, 10_000) },
    );
    return report(context, sizes, drifting);
  },
};

async function startAll(context: BenchContext): Promise<readonly System[]> {
  const cluster = await BenchCluster.start(context);
  const { name: leader } = await cluster.steady();
  const names = [leader, ...cluster.names.filter((name) => name !== leader)];
  const pids = names.map((name) => cluster.pidOf(name));
  const usedBytes = (): Promise<number | null> => Promise.resolve(null);
  const started = [{ title: 'DKVS', run: cluster.run, pids, usedBytes }];
  if ((await missingRedisTools(['redis-server'])) === null) {
    const { port, pid } = await startRedis(context, context.port + 50);
    const used = () => redisUsedBytes(port);
    started.push({ title: 'Redis', ...targetAt(port), pids: [pid], usedBytes: used });
  }
  await sleep(REST_MS);
  return started.map((one) => ({ ...one, emptyBytes: one.pids.map(residentBytes) }));
}

async function measure(
  context: BenchContext,
  systems: readonly System[],
  keys: number,
  filled: readonly (readonly number[])[],
): Promise<Size> {
  const rounds = context.settings.count('rounds', 1, 1000);
  const seconds = context.settings.count('seconds', 1, 600);
  // Before the load, which leaves garbage.
  const memories = systems.map(async ({ title, pids, emptyBytes, usedBytes }, system) => {
    const resident = pids.map(residentBytes);
    const used = await usedBytes();
    const perKey = (bytes: readonly number[]) =>
      bytes.map((each, i) => (each - emptyBytes[i]!) / keys);
    return {
      title,
      filledPerKey: perKey(filled[system]!),
      bytesPerKey: perKey(resident),
      residentBytes: resident,
      usedPerKey: used === null ? null : used / keys,
      set: [] as number[],
      get: [] as number[],
    };
  });
  const found = await Promise.all(memories);
  for (let round = 0; round < rounds; round++) {
    for (const [i, { run }] of systems.entries()) {
      const order = { connections: CLIENTS, keys, valueBytes: VALUE_BYTES, seconds };
      for (const [command, getPercent] of [
        ['set', 0],
        ['get', 100],
      ] as const) {
        const measured = run((port) => runClean(context, { port, ...order, getPercent }));
        found[i]![command].push((await measured).perSecond);
      }
    }
  }
  return { keys, systems: found };
}

function report({ settings }: BenchContext, sizes: readonly Size[], drifting: Report): Report {
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const settle = settings.count('settle', 1, 3600);
  return {
    lines: [
      `keys of 16 bytes, values of ${VALUE_BYTES}. Resident bytes per key, without those of the empty`,
      `process: median of three nodes (min-max), directly after filling and ${settle} s later ("settled").`,
      'With few keys, caches and buffers outweigh them.',
      '',
      ...memoryTable(sizes),
      '',
      `${CLIENTS} clients on random keys, ${roundsOf(rounds, seconds)}, taking turns with Redis`,
      '',
      ...speedTable(sizes),
      '',
      ...drifting.lines,
    ],
    results: { sizes, drift: drifting.results },
    failures: drifting.failures,
  };
}

function memoryTable(sizes: readonly Size[]): readonly string[] {
  const bytes = (values: readonly number[]) => spread(values, (n) => n.toFixed(0));
  const mib = (values: readonly number[]) => (median(values) / MIB).toFixed(0);
  const titles = ['keys', 'DKVS filled', 'settled', 'Redis', 'used_memory', 'DKVS / Redis'];
  const rows = sizes.map(({ keys, systems: [dkvs, redis] }) => [
    perSecond(keys),
    bytes(dkvs!.filledPerKey),
    bytes(dkvs!.bytesPerKey),
    ...(redis === undefined
      ? ['', '', '', mib(dkvs!.residentBytes)]
      : [
          bytes(redis.bytesPerKey),
          redis.usedPerKey!.toFixed(0),
          (median(dkvs!.bytesPerKey) / redis.bytesPerKey[0]!).toFixed(2),
          `${mib(dkvs!.residentBytes)} / ${mib(redis.residentBytes)}`,
        ]),
  ]);
  return table([...titles, 'process, MiB'], rows);
}

function speedTable(sizes: readonly Size[]): readonly string[] {
  const rows = sizes.map(({ keys, systems: [dkvs, redis] }) => [
    perSecond(keys),
    spread(dkvs!.set, perSecond),
    spread(dkvs!.get, perSecond),
    redis === undefined ? '' : (median(dkvs!.set) / median(redis.set)).toFixed(2),
  ]);
  return table(['keys', 'SET / s', 'GET / s', 'SETs of Redis'], rows);
}
