import { createConnection } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { UnavailableError, UnknownOutcomeError } from '../../src/client/errors.ts';
import { runClean, targetAt, VALUE_BYTES } from '../load/load.ts';
import { processStats } from '../measure/processes.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { growing } from '../runner/lists.ts';
import { perSecond, type Report, spread, table } from '../runner/report.ts';
import { inScope } from '../runner/undo.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { ended, missingRedisTools, type RedisProcess, spawnRedis } from '../servers/redis.ts';

const PIPELINE = 500;
const FIRST_WRITE_MS = 60_000;
const REDIS_START_MS = 120_000;

export const restart: Benchmark = {
  name: 'restart data',
  summary: 'How long do a node, the whole cluster and Redis take to restart with much data?',
  options: [
    text('writes', 'N,N,…', 'SETs before the restart, increasing', '1000000'),
    text(
      'values',
      'N,N,…',
      'lengths of the values, each measured with a new cluster',
      `${VALUE_BYTES}`,
    ),
    count('keys', 'N', 'number of different keys; 0 for a new key with each SET', 0),
    count('rounds', 'N', 'restarts', 3),
  ],
  quick: { writes: '50000', rounds: '1' },
  examples: ['--writes 10000,100000,1000000 --values 16,256', '--keys 1000'],
  async run(context) {
    const parts: Report[] = [];
    for (const valueBytes of growing(context.settings.text('values'), '--values')) {
      const part = (inner: BenchContext) => measureValues(inner, valueBytes);
      parts.push(await inScope(context, `values-${valueBytes}`, part));
    }
    return {
      lines: parts.flatMap(({ lines }, i) => (i === 0 ? lines : ['', ...lines])),
      results: { values: parts.map(({ results }) => results) },
      failures: [],
    };
  },
};

interface Size {
  readonly writes: number;
  readonly nodes: readonly NodeRestart[];
  readonly clusters: readonly ClusterRestart[];
  /** Seconds until Redis answers; empty if it isn't installed. */
  readonly redisS: readonly number[];
}

interface NodeRestart {
  /** From the start of the process until it prints `ready`. */
  readonly readyS: number;
  /** From the start of the process until it has applied everything committed by then. */
  readonly caughtUpS: number;
  /** Processor time of all its threads until then. */
  readonly processorS: number;
  readonly residentMib: number;
}

interface ClusterRestart {
  readonly readyS: number;
  /** Until the first acknowledged write. */
  readonly firstWriteS: number;
}

async function measureValues(context: BenchContext, valueBytes: number): Promise<Report> {
  const { settings, progress } = context;
  const rounds = settings.count('rounds', 1, 100);
  const sizes = growing(settings.text('writes'), '--writes');
  const keys = settings.count('keys', 0, 1e9) || sizes.at(-1)!;
  const cluster = await BenchCluster.start(context);
  const redisPort = context.port + 50;
  const hasRedis = (await missingRedisTools(['redis-server'])) === null;
  const redis = hasRedis ? await spawnRedis(context, redisPort) : null;
  const found: Size[] = [];
  let firstKey = 0;
  for (const writes of sizes) {
    const order = { keyOrder: 'scattered', firstKey, writes, keys, valueBytes } as const;
    const shape = { pipeline: PIPELINE, connections: 2, seconds: Number.POSITIVE_INFINITY };
    for (const target of redis === null ? [cluster] : [cluster, targetAt(redisPort)]) {
      await target.run((port) => runClean(context, { port, ...order, ...shape }));
    }
    firstKey = writes;
    const nodes: NodeRestart[] = [];
    const clusters: ClusterRestart[] = [];
    const redisS: number[] = [];
    for (let round = 0; round < rounds; round++) {
      nodes.push(await restartOne(cluster));
      clusters.push(await restartAll(cluster, round));
      if (redis !== null) redisS.push(await restartRedis(redis, redisPort));
      progress(
        `${perSecond(writes)} writes: caught up after ${nodes.at(-1)!.caughtUpS.toFixed(2)} s`,
      );
    }
    found.push({ writes, nodes, clusters, redisS });
  }
  return report(found, { rounds, valueBytes, keys });
}

/** Kills a follower and starts it again. */
async function restartOne(cluster: BenchCluster): Promise<NodeRestart> {
  const leader = await cluster.steady();
  const name = cluster.names.find((known) => known !== leader.name)!;
  await cluster.supervisor.kill(name);
  const begunAtMs = performance.now();
  await cluster.supervisor.start(name);
  const readyS = (performance.now() - begunAtMs) / 1000;
  const { commitIndex } = (await cluster.status(leader.name)) ?? leader;
  await cluster.caughtUpWith(name, commitIndex!);
  const caughtUpS = (performance.now() - begunAtMs) / 1000;
  const { userMs, systemMs } = processStats(cluster.pidOf(name));
  const residentMib = cluster.residentMib(name) ?? Number.NaN;
  return { readyS, caughtUpS, processorS: (userMs + systemMs) / 1000, residentMib };
}

/** Kills all nodes at once and starts them again. */
async function restartAll(cluster: BenchCluster, round: number): Promise<ClusterRestart> {
  await cluster.supervisor.killAll();
  const begunAtMs = performance.now();
  const ready = cluster.supervisor.startAll().then(() => performance.now());
  const written = firstWrite(cluster, round).then(() => performance.now());
  const [readyAtMs, writtenAtMs] = await Promise.all([ready, written]);
  await cluster.steady();
  return {
    readyS: (readyAtMs - begunAtMs) / 1000,
    firstWriteS: (writtenAtMs - begunAtMs) / 1000,
  };
}

/** Tries until one write is acknowledged. */
async function firstWrite(cluster: BenchCluster, round: number): Promise<void> {
  const giveUpAtMs = performance.now() + FIRST_WRITE_MS;
  for (let n = 0; performance.now() < giveUpAtMs; n++) {
    try {
      await cluster.client.command(['SET', `restart:${round}:${n}`, 'back']);
      return;
    } catch (error) {
      const isExpected = error instanceof UnavailableError || error instanceof UnknownOutcomeError;
      if (!isExpected) throw error;
    }
  }
  throw new Error(`no write in ${FIRST_WRITE_MS} ms`);
}

/** @returns seconds from the start of the process until it has loaded its log and answers. */
async function restartRedis(redis: RedisProcess, port: number): Promise<number> {
  await ended(redis.child);
  const begunAtMs = performance.now();
  redis.restart();
  while (performance.now() - begunAtMs < REDIS_START_MS) {
    if (await isLoaded(port)) return (performance.now() - begunAtMs) / 1000;
    await sleep(5);
  }
  throw new Error(`redis-server did not answer in ${REDIS_START_MS} ms`);
}

/** Redis answers with -LOADING while it reads its log. */
function isLoaded(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createConnection({ host: '127.0.0.1', port });
    socket.on('connect', () => socket.write('PING\r\n'));
    socket.on('data', (chunk) => {
      resolve(chunk[0] === 0x2b);
      socket.destroy();
    });
    socket.on('error', () => resolve(false)).on('close', () => resolve(false));
  });
}

interface Conditions {
  readonly rounds: number;
  readonly valueBytes: number;
  readonly keys: number;
}

function report(sizes: readonly Size[], conditions: Conditions): Report {
  const { rounds, valueBytes, keys } = conditions;
  const seconds = (values: readonly number[]) =>
    values.length === 0 ? '' : spread(values, (value) => value.toFixed(2));
  const rows = sizes.map(({ writes, nodes, clusters, redisS }) => {
    const of = (field: keyof NodeRestart) => nodes.map((node) => node[field]);
    return [
      perSecond(writes),
      seconds(of('readyS')),
      seconds(of('caughtUpS')),
      seconds(of('processorS')),
      spread(of('residentMib'), (value) => value.toFixed(0)),
      seconds(clusters.map(({ readyS }) => readyS)),
      seconds(clusters.map(({ firstWriteS }) => firstWriteS)),
      seconds(redisS),
    ];
  });
  const head = ['SETs', 'node ready', 'caught up', 'CPU', 'MiB', 'all ready', 'first write'];
  return {
    lines: [
      `values of ${valueBytes} bytes, up to ${perSecond(keys)} keys in random order; restarted ` +
        `from the log after kill -9, rounds: ${rounds}`,
      'seconds since the start of the process: median (min-max)',
      '',
      ...table([...head, 'Redis answers'], rows),
    ],
    results: { ...conditions, sizes },
    failures: [],
  };
}
