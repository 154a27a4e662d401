import { setTimeout as sleep } from 'node:timers/promises';
import { usageError } from '../src/host/exit.ts';
import { type LoadOrder, runClean, type Target, targetAt } from './load/load.ts';
import { costOf, cpuMs } from './measure/processes.ts';
import { median } from './measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from './runner/benchmark.ts';
import { growing } from './runner/lists.ts';
import { ms, perSecond, type Report, roundsOf, spread, table } from './runner/report.ts';
import { inScope } from './runner/undo.ts';
import { measureDisk, startAnswering, startLogging } from './servers/baselines.ts';
import { BenchCluster } from './servers/cluster.ts';
import { missingRedisTools, startRedis, startReplicatedRedis } from './servers/redis.ts';

const REPLICAS = 2;
/** With the Redis that was asked, a majority of three. */
const REPLICAS_AWAITED = 1;
const WARM_UP_SECONDS = 1;

interface Load {
  readonly clients: number;
  readonly valueBytes: number;
  readonly seconds: number;
}

interface Run {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** Processor time of all processes of the server, per command. NaN if it wasn't measured. */
  readonly cpuUs: number;
}

type Measure = (load: Load) => Promise<Run>;

/** Something that handles SETs. It is started for each round and stopped before the next server. */
interface Server {
  readonly title: string;
  readonly start: (context: BenchContext, valueBytes: number) => Promise<Measure>;
}

/** The load on a server that has one or more processes. */
const loaded =
  (
    context: BenchContext,
    target: Target,
    pids: readonly number[],
    order: Partial<LoadOrder> = {},
  ): Measure =>
  async ({ clients, valueBytes, seconds }) => {
    const shape = { connections: clients, valueBytes, seconds, ...order };
    const { result, costs } = await target.run((port) =>
      costOf(pids, () => runClean(context, { port, ...shape })),
    );
    return {
      perSecond: result.perSecond,
      p50Ms: result.latency.percentileMs(50),
      p99Ms: result.latency.percentileMs(99),
      p999Ms: result.latency.percentileMs(99.9),
      cpuUs: (costs.reduce((sum, cost) => sum + cpuMs(cost), 0) * 1000) / result.requests,
    };
  };

const answering = (title: string, network: 'answer' | 'answer-net'): Server => ({
  title,
  async start(context) {
    const { port, pid } = await startAnswering(context, context.port + 60, network);
    return loaded(context, targetAt(port), [pid]);
  },
});

const nodes = (size: number): Server => ({
  title: size === 1 ? 'DKVS, 1 node' : `DKVS, ${size} nodes`,
  async start(context) {
    const cluster = await BenchCluster.start(context, { nodes: size });
    await cluster.steady();
    return loaded(context, cluster, cluster.pids);
  },
});

const replicatedRedis = (title: string, order: Partial<LoadOrder>): Server => ({
  title,
  async start(context) {
    const redis = await startReplicatedRedis(context, context.port + 50, REPLICAS);
    const measure = loaded(context, targetAt(redis.port), redis.pids, order);
    return async (load) => {
      const run = await measure(load);
      // The replicas' remaining work must not slow down the next measurement.
      while ((await redis.lagBytes()) > 0) await sleep(50);
      return run;
    };
  },
});

const servers: Readonly<Record<string, Server>> = {
  disk: {
    title: 'disk: write and sync one batch',
    start: async (context) => async (load) => {
      const { clients: batch, valueBytes, seconds } = load;
      const { perSecond: batches, ...latency } = await measureDisk(
        context,
        batch,
        valueBytes,
        seconds,
      );
      return { ...latency, perSecond: batches * batch, cpuUs: Number.NaN };
    },
  },
  net: answering('+OK from node:net', 'answer-net'),
  sockets: answering('+OK from the sockets of DKVS', 'answer'),
  log: {
    title: '+OK after syncing one log',
    async start(context, valueBytes) {
      const { port, pid } = await startLogging(context, context.port + 60, valueBytes);
      return loaded(context, targetAt(port), [pid]);
    },
  },
  '1': nodes(1),
  '3': nodes(3),
  '5': nodes(5),
  '7': nodes(7),
  redis: {
    title: 'one Redis',
    async start(context) {
      const { port, pid } = await startRedis(context, context.port + 50);
      return loaded(context, targetAt(port), [pid]);
    },
  },
  replicas: replicatedRedis('Redis, two replicas', {}),
  wait: replicatedRedis('Redis, two replicas, WAIT 1', { replicas: REPLICAS_AWAITED }),
};

const NEED_REDIS = ['redis', 'replicas', 'wait'];

export const replication: Benchmark = {
  name: 'replication',
  summary: 'What do syncing and replicating a SET cost, step by step and beside Redis?',
  options: [
    text('servers', 'NAME,…', 'what is measured', Object.keys(servers).join(',')),
    text('clients', 'N,N,…', 'numbers of clients, increasing', '1,64'),
    count('rounds', 'N', 'measurements of each server', 3),
    count('seconds', 'S', 'duration of a measurement', 3),
    count('bytes', 'N', 'length of the values', 256),
  ],
  quick: { rounds: '1', seconds: '1' },
  examples: ['--servers 1,3,5,7 --clients 64', '--servers 3,redis,replicas,wait', '--bytes 4096'],
  run: measureAll,
};

async function measureAll(context: BenchContext): Promise<Report> {
  const { settings, progress } = context;
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const valueBytes = settings.count('bytes', 1, 2 ** 20);
  const clients = growing(settings.text('clients'), '--clients');
  const chosen = await chosenServers(context, settings.text('servers').split(','));
  const runs = new Map(
    clients.map((each) => [each, new Map(chosen.map((server) => [server, [] as Run[]]))]),
  );
  for (let round = 1; round <= rounds; round++) {
    for (const server of round % 2 === 1 ? chosen : chosen.toReversed()) {
      await inScope(context, 'server', async (inner) => {
        const measure = await server.start(inner, valueBytes);
        for (const [each, byServer] of runs) {
          await measure({ clients: each, valueBytes, seconds: WARM_UP_SECONDS });
          const run = await measure({ clients: each, valueBytes, seconds });
          byServer.get(server)!.push(run);
          progress(`round ${round}: ${server.title}, -c ${each}: ${perSecond(run.perSecond)} / s`);
        }
      });
    }
  }
  return report(runs, { rounds, seconds, valueBytes });
}

/** @throws CliError for an unknown name. */
async function chosenServers(
  { progress }: BenchContext,
  names: readonly string[],
): Promise<readonly Server[]> {
  const unknown = names.find((name) => !Object.hasOwn(servers, name));
  if (unknown !== undefined) {
    throw usageError(`unknown server ${unknown}`, `known: ${Object.keys(servers).join(', ')}`);
  }
  const missing = await missingRedisTools(['redis-server']);
  if (missing !== null) progress(`without Redis: ${missing}`);
  return names
    .filter((name) => missing === null || !NEED_REDIS.includes(name))
    .map((name) => servers[name]!);
}

type Runs = ReadonlyMap<Server, readonly Run[]>;

function report(
  runs: ReadonlyMap<number, Runs>,
  { rounds, seconds, valueBytes }: Record<'rounds' | 'seconds' | 'valueBytes', number>,
): Report {
  return {
    lines: [
      `SETs of ${valueBytes} bytes, ${roundsOf(rounds, seconds)}, servers taking turns: median (min-max)`,
      'all processes share this machine; CPU is that of all processes of a server, per SET',
      ...[...runs].flatMap(([clients, byServer]) => ['', ...tableOf(clients, byServer)]),
    ],
    results: Object.fromEntries(
      [...runs].map(([clients, byServer]) => [
        `c=${clients}`,
        Object.fromEntries([...byServer].map(([{ title }, all]) => [title, all])),
      ]),
    ),
    failures: [],
  };
}

function tableOf(clients: number, byServer: Runs): readonly string[] {
  const redis = byServer.get(servers['redis']!);
  const rows = [...byServer].map(([{ title }, all]) => {
    const of = (field: keyof Run) => all.map((run) => run[field]);
    const ratios = all.map((run, i) => run.perSecond / (redis?.[i]?.perSecond ?? Number.NaN));
    const cpuUs = median(of('cpuUs'));
    return [
      title,
      spread(of('perSecond'), perSecond),
      ...(redis === undefined ? [] : [median(ratios).toFixed(2)]),
      ms(median(of('p50Ms'))),
      ms(median(of('p99Ms'))),
      ms(median(of('p999Ms'))),
      Number.isNaN(cpuUs) ? '' : cpuUs.toFixed(1),
    ];
  });
  const ratio = redis === undefined ? [] : ['of one Redis'];
  const head = [`-c ${clients}`, 'SETs / s', ...ratio, 'p50 ms', 'p99', 'p99.9', 'CPU µs'];
  return table(head, rows);
}
