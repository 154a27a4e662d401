import { usageError } from '../src/nodejs/exit.ts';
import { fill, runClean, targetAt } from './load/load.ts';
import { warmUp } from './load/warm-up.ts';
import { median } from './measure/statistics.ts';
import { type BenchContext, type Benchmark, count, flag, text } from './runner/benchmark.ts';
import { bytes, ms, perSecond, type Report, roundsOf, spread, table } from './runner/report.ts';
import { inScope } from './runner/undo.ts';
import { BenchCluster } from './servers/cluster.ts';
import {
  calibrate,
  type Measurement,
  measure,
  missingRedisTools,
  REDIS_FLAGS,
  startRedis,
} from './servers/redis.ts';

type Command = 'set' | 'get' | 'incr' | 'mixed';

export interface Case {
  readonly command: Command;
  readonly clients: number;
  readonly pipeline: number;
  readonly valueBytes: number;
}

const CLIENTS = [1, 8, 64, 256, 1024];
const PIPELINES = [16, 64];
const VALUES = [256, 16, 4096, 65_536];
const GETS_OF_MIXED = 90;
/** All values together: 100,000 keys with small values, fewer with large ones. */
const KEYSPACE_BYTES = 64 * 2 ** 20;
const KEYS_MAX = 100_000;

const INCREMENTS: Case = { command: 'incr', clients: 64, pipeline: 1, valueBytes: 256 };

/** Every load with every value size, and one case of INCR, which has no value. */
function fullMatrix(): readonly Case[] {
  const shapes = [
    ...CLIENTS.map((clients) => ({ clients, pipeline: 1 })),
    ...PIPELINES.map((pipeline) => ({ clients: 64, pipeline })),
  ];
  const cases: Case[] = VALUES.flatMap((valueBytes) =>
    (['set', 'get', 'mixed'] as const).flatMap((command) =>
      shapes.map((shape) => ({ command, valueBytes, ...shape })),
    ),
  );
  return [...cases, INCREMENTS];
}

/** SET with 256 bytes for every number of clients, and a few of the others. */
function isEssential({ command, clients, pipeline, valueBytes }: Case): boolean {
  if (command === 'incr') return true;
  if (command === 'set' && valueBytes === 256) return true;
  if (valueBytes !== 256) return clients === 64 && pipeline === 1 && command === 'set';
  if (command === 'get') return clients === 1 || (clients === 64 && pipeline !== 64);
  return clients === 64 && pipeline !== 64;
}

export const titleOf = ({ command, clients, pipeline }: Case): string =>
  `${command.toUpperCase()} -c ${clients}${pipeline === 1 ? '' : ` -P ${pipeline}`}`;

/** @param only texts like `set -c 64 -d 256`, separated by commas; empty for all cases. */
export function casesOf(isFull: boolean, only: string): readonly Case[] {
  const wanted = only.split(',').map((text) => ` ${text.toLowerCase()} `.replace(/\s+/g, ' '));
  return fullMatrix()
    .filter((one) => isFull || isEssential(one))
    .filter((one) => {
      const name = ` ${titleOf(one)} -d ${one.valueBytes} `.toLowerCase();
      return wanted.some((text) => name.includes(text));
    });
}

export const throughput: Benchmark = {
  name: 'throughput',
  summary: 'How many commands per second, compared with one Redis that syncs every write?',
  options: [
    count('rounds', 'N', 'measurements of each case', 5),
    count('seconds', 'S', 'approximate duration of a measurement', 3),
    flag('full', 'all 85 combinations of command, clients and value size instead of 16'),
    text('only', 'TEXT,…', 'only cases that contain TEXT, like "set -c 64 -p 16 -d 256"', ''),
  ],
  quick: { rounds: '1', seconds: '1' },
  examples: ['--full', '--only "set -c 64"', '--full --only "mixed" --rounds 3'],
  async run(context) {
    const { settings } = context;
    const cases = casesOf(settings.flag('full'), settings.text('only'));
    if (cases.length === 0) throw usageError(`no case contains ${settings.text('only')}`);
    const missing = await missingRedisTools(['redis-server', 'redis-benchmark']);
    if (missing !== null) {
      return { lines: [`skipped: ${missing}`], results: { skipped: missing }, failures: [] };
    }
    return await compare(context, cases);
  },
};

type System = 'dkvs' | 'redis';
const SYSTEMS = ['dkvs', 'redis'] as const;

/** `busy` is the utilization of the load's thread, 0 for redis-benchmark. */
interface Run extends Measurement {
  readonly busy: number;
}

interface Compared extends Case {
  /** Round by round. */
  readonly runs: Readonly<Record<System, Run[]>>;
  /** The error of the server that refused the load, else empty. */
  refused: string;
}

async function compare(context: BenchContext, cases: readonly Case[]): Promise<Report> {
  const compared: Compared[] = [];
  let elections = 0;
  for (const valueBytes of VALUES) {
    const group = cases.filter((one) => one.valueBytes === valueBytes);
    if (group.length === 0) continue;
    // Fresh servers for each size, with an empty log and empty memory.
    await inScope(context, `values-${valueBytes}`, async (inner) => {
      elections += await compareGroup(inner, group, compared);
    });
  }
  return report(context, compared, elections);
}

/** @returns the number of elections during the measurements. */
async function compareGroup(
  context: BenchContext,
  group: readonly Case[],
  compared: Compared[],
): Promise<number> {
  const { valueBytes } = group[0]!;
  const keys = keysOf(valueBytes);
  const cluster = await BenchCluster.start(context);
  const { port: redisPort } = await startRedis(context, context.port + 50);
  const before = await cluster.steady();
  for (const target of [cluster, targetAt(redisPort)]) {
    await target.run((port) => fill(context, port, keys, valueBytes));
    await target.run((port) => warmUp(context, { port, keys, valueBytes }));
  }
  context.progress(`${perSecond(keys)} keys with ${valueBytes} bytes each are set`);
  for (const one of group) {
    // The last case may have caused an election.
    const { name: leader } = await cluster.steady();
    const ports = { dkvs: cluster.portOf(leader), redis: redisPort };
    const entry: Compared = { ...one, runs: { dkvs: [], redis: [] }, refused: '' };
    compared.push(entry);
    try {
      await measureRounds(context, entry, ports);
    } catch (error) {
      entry.refused = (error as Error).message.trim().split('\n')[0]!;
      context.progress(`${titleOf(one)}: ${entry.refused}`);
    }
  }
  const after = await cluster.steady();
  return after.term! - before.term!;
}

const keysOf = (valueBytes: number): number =>
  Math.min(KEYS_MAX, Math.floor(KEYSPACE_BYTES / valueBytes));

/** The servers take turns, so that other load on the machine affects both. */
async function measureRounds(
  context: BenchContext,
  entry: Compared,
  ports: Readonly<Record<System, number>>,
): Promise<void> {
  const { settings, progress } = context;
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const measurers = {
    dkvs: await measurer(context, entry, ports.dkvs, seconds),
    redis: await measurer(context, entry, ports.redis, seconds),
  };
  for (let round = 0; round < rounds; round++) {
    for (const system of round % 2 === 0 ? SYSTEMS : SYSTEMS.toReversed()) {
      const run = await measurers[system]();
      entry.runs[system].push(run);
      const title = `${titleOf(entry)} -d ${entry.valueBytes}`;
      progress(`${title} ${system} ${perSecond(run.perSecond)} / s`);
    }
  }
}

/** Warms up the server. @returns a function that measures it once. */
async function measurer(
  context: BenchContext,
  { command, clients, pipeline, valueBytes }: Case,
  port: number,
  seconds: number,
): Promise<() => Promise<Run>> {
  const keys = keysOf(valueBytes);
  // The group's warm-up has sent only SETs.
  if (clients === 1 && command !== 'set') {
    await warmUp(context, { port, keys, valueBytes, getPercent: 100 });
  }
  if (command !== 'mixed') {
    const workload = { command, clients, pipeline, valueBytes, keys };
    const requests = await calibrate(port, workload, seconds);
    return async () => ({ ...(await measure(port, workload, requests)), busy: 0 });
  }
  const shape = { connections: clients, pipeline, valueBytes, keys, getPercent: GETS_OF_MIXED };
  await runClean(context, { port, ...shape, seconds: 1 });
  return async () => {
    const result = await runClean(context, { port, ...shape, seconds });
    return {
      perSecond: result.perSecond,
      p50Ms: result.latency.percentileMs(50),
      p99Ms: result.latency.percentileMs(99),
      p999Ms: result.latency.percentileMs(99.9),
      maxMs: result.latency.maxMs,
      busy: result.busy,
    };
  };
}

/** Above this, the load's own thread may limit the result. */
const BUSY_MAX = 0.9;

function report(context: BenchContext, all: readonly Compared[], elections: number): Report {
  const rounds = context.settings.count('rounds', 1, 1000);
  const seconds = context.settings.count('seconds', 1, 600);
  const rows = all.map((entry) => row(entry));
  const head = ['', 'bytes', 'DKVS x 3, / s', 'Redis x 1, / s', 'DKVS / Redis'];
  const isBusy = all.some(isLoadBusy);
  return {
    lines: [
      `${roundsOf(rounds, seconds)}, servers taking turns: median (min-max), ratio of each round`,
      'latency in ms: p50/p99/p99.9',
      `SET, GET and INCR by redis-benchmark; MIXED (${GETS_OF_MIXED} % GET) by bench/load/`,
      `redis-server ${REDIS_FLAGS.map((one) => (one === '' ? "''" : one)).join(' ')}`,
      '',
      ...table([...head, 'DKVS ms', 'Redis ms'], rows),
      '',
      ...(isBusy
        ? [`* the load generator was busy more than ${BUSY_MAX * 100} % of the time`]
        : []),
      ...all
        .filter(({ refused }) => refused !== '')
        .map((one) => `${titleOf(one)}: ${one.refused}`),
      `elections: ${elections}`,
    ],
    results: { cases: all, elections },
    failures: [],
  };
}

const isLoadBusy = ({ runs }: Compared): boolean =>
  [...runs.dkvs, ...runs.redis].some(({ busy }) => busy > BUSY_MAX);

function row(entry: Compared): readonly string[] {
  const { runs, refused, valueBytes } = entry;
  const title = titleOf(entry) + (isLoadBusy(entry) ? ' *' : '');
  const names = [title, bytes(valueBytes)];
  if (refused !== '' || runs.redis.length === 0) return [...names, 'refused', '', '', '', ''];
  const speeds = (system: System) => runs[system].map((run) => run.perSecond);
  const latency = (system: System) =>
    (['p50Ms', 'p99Ms', 'p999Ms'] as const)
      .map((percentile) => ms(median(runs[system].map((run) => run[percentile]))))
      .join('/');
  const ratios = runs.dkvs.map((run, i) => run.perSecond / runs.redis[i]!.perSecond);
  return [
    ...names,
    spread(speeds('dkvs'), perSecond),
    spread(speeds('redis'), perSecond),
    spread(ratios, (ratio) => ratio.toFixed(2)),
    latency('dkvs'),
    latency('redis'),
  ];
}
