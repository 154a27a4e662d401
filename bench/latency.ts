import { setTimeout as sleep } from 'node:timers/promises';
import { usageError } from '../src/nodejs/exit.ts';
import {
  fill,
  type LoadResult,
  runClean,
  runLoad,
  type Target,
  targetAt,
  VALUE_BYTES,
} from './load/load.ts';
import { warmUp } from './load/warm-up.ts';
import { median } from './measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from './runner/benchmark.ts';
import { ms, perSecond, type Report, roundsOf, spread, table } from './runner/report.ts';
import { startLogging } from './servers/baselines.ts';
import { BenchCluster } from './servers/cluster.ts';
import { missingRedisTools, startRedis } from './servers/redis.ts';

/** Rates, relative to the throughput of a closed loop. */
const SHARES = [0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1, 1.1];
/** A rate counts as served if at least this share of the commands is answered in time. */
const SERVED = 0.95;
const CONNECTIONS = 64;
const KEYS = 100_000;

export const latency: Benchmark = {
  name: 'latency',
  summary: 'How long does a SET take at a given rate, up to saturation?',
  options: [
    count('rounds', 'N', 'measurements of each rate', 3),
    count('seconds', 'S', 'duration of a measurement', 4),
    count('bytes', 'N', 'length of the values', VALUE_BYTES),
    text('rates', 'N,N,…', 'commands per second; default: 10 to 110 % of the highest throughput'),
  ],
  quick: { rounds: '1', seconds: '1' },
  examples: ['--rates 1000,2000,5000,10000', '--bytes 4096'],
  run: measureAll,
};

interface System extends Target {
  readonly title: string;
}

/** The runs of one system at one rate, by round. */
interface Measured {
  readonly rate: number;
  readonly system: System;
  readonly runs: LoadResult[];
}

interface Asked {
  readonly rounds: number;
  readonly seconds: number;
  readonly valueBytes: number;
}

async function measureAll(context: BenchContext): Promise<Report> {
  const { settings, progress } = context;
  const asked: Asked = {
    rounds: settings.count('rounds', 1, 1000),
    seconds: settings.count('seconds', 1, 600),
    valueBytes: settings.count('bytes', 1, 2 ** 20),
  };
  const given = settings.has('rates') ? ratesOf(settings.text('rates')) : null;
  const cluster = await BenchCluster.start(context);
  const systems = await startAll(context, cluster, asked);
  const closed = await prepare(context, systems, asked);
  progress(`256 clients in a closed loop reach ${perSecond(closed)} / s`);
  const rates = given ?? SHARES.map((share) => roundRate(share * closed));
  const before = await cluster.steady();
  const curve = await measureRates(context, systems, rates, asked);
  const saturation = saturationOf(curve.filter(({ system }) => system === systems[0]));
  const halves = saturation === null ? [] : [roundRate(saturation / 2)];
  const half = await measureRates(context, systems, halves, asked);
  const after = await cluster.steady();
  const elections = after.term! - before.term!;
  return reportOf({ systems, curve, half, saturation, closed, elections, asked });
}

/** @throws CliError */
export function ratesOf(list: string): readonly number[] {
  return list.split(',').map((word) => {
    const rate = Number(word);
    if (Number.isInteger(rate) && rate >= 1 && rate <= 1e6) return rate;
    throw usageError(
      `--rates must be whole numbers from 1 to 1000000, not ${JSON.stringify(word)}`,
    );
  });
}

/** Two significant digits. */
export const roundRate = (rate: number): number => Number(rate.toPrecision(2));

async function startAll(
  context: BenchContext,
  cluster: BenchCluster,
  { valueBytes }: Asked,
): Promise<readonly System[]> {
  const log = await startLogging(context, context.port + 60, valueBytes);
  const systems = [
    { title: 'DKVS x 3', run: cluster.run },
    { title: 'baseline', ...targetAt(log.port) },
  ];
  if ((await missingRedisTools(['redis-server'])) !== null) return systems;
  const redis = await startRedis(context, context.port + 50);
  return [...systems, { title: 'Redis x 1', ...targetAt(redis.port) }];
}

/** Fills and warms up every system. @returns the throughput of DKVS in a closed loop. */
async function prepare(
  context: BenchContext,
  systems: readonly System[],
  { valueBytes, seconds }: Asked,
): Promise<number> {
  const shape = { connections: 256, valueBytes, keys: KEYS };
  for (const { run } of systems) {
    await run((port) => fill(context, port, KEYS, valueBytes));
    await run((port) => warmUp(context, { port, ...shape }));
    await run((port) => runClean(context, { port, ...shape, seconds: 2 }));
  }
  const measured = systems[0]!.run((port) => runClean(context, { port, ...shape, seconds }));
  return (await measured).perSecond;
}

/** The systems take turns at each rate. */
async function measureRates(
  context: BenchContext,
  systems: readonly System[],
  rates: readonly number[],
  { rounds, seconds, valueBytes }: Asked,
): Promise<readonly Measured[]> {
  const measured: Measured[] = [];
  for (const ratePerSecond of rates) {
    const all = systems.map((system) => ({
      rate: ratePerSecond,
      system,
      runs: [] as LoadResult[],
    }));
    for (let round = 0; round < rounds; round++) {
      for (const { system, runs } of round % 2 === 0 ? all : all.toReversed()) {
        const shape = { connections: CONNECTIONS, valueBytes, keys: KEYS };
        const run = await system.run((port) =>
          runLoad(context, { port, ...shape, ratePerSecond, seconds }),
        );
        runs.push(run);
        const p999 = ms(run.latency.percentileMs(99.9));
        context.progress(`${perSecond(ratePerSecond)} / s, ${system.title}: p99.9 ${p999} ms`);
        // Unanswered commands are still in flight.
        if (run.abandoned > 0) await sleep(1000);
      }
    }
    measured.push(...all);
  }
  return measured;
}

const middle = (runs: readonly LoadResult[], of: (run: LoadResult) => number): number =>
  median(runs.map(of));

/** Whether the server kept up with the rate. */
function isServed({ rate, runs }: Pick<Measured, 'rate' | 'runs'>): boolean {
  const refusals = runs.reduce((sum, { errors, abandoned }) => sum + errors + abandoned, 0);
  return refusals === 0 && middle(runs, ({ perSecond: rateServed }) => rateServed) >= SERVED * rate;
}

/** The highest rate before the first that wasn't served; null if none was served. */
export function saturationOf(curve: readonly Pick<Measured, 'rate' | 'runs'>[]): number | null {
  const sorted = curve.toSorted((a, b) => a.rate - b.rate);
  const failed = sorted.findIndex((one) => !isServed(one));
  return sorted.slice(0, failed < 0 ? undefined : failed).at(-1)?.rate ?? null;
}

interface Findings {
  readonly systems: readonly System[];
  readonly curve: readonly Measured[];
  readonly half: readonly Measured[];
  readonly saturation: number | null;
  readonly closed: number;
  readonly elections: number;
  readonly asked: Asked;
}

function reportOf(findings: Findings): Report {
  const { systems, curve, half, saturation, closed, elections, asked } = findings;
  const isWhole = saturation !== Math.max(...curve.map(({ rate }) => rate));
  return {
    lines: [
      `SETs of ${asked.valueBytes} bytes at even intervals on ${CONNECTIONS} connections, ` +
        `${roundsOf(asked.rounds, asked.seconds)}, servers taking turns`,
      'p50/p99/p99.9 in ms since each SET was due, medians of the rounds; ! could not keep up',
      'baseline: one process that writes and syncs the same bytes before it answers',
      '',
      ...rateTable(systems, curve),
      '',
      `256 clients in a closed loop: ${perSecond(closed)} / s; elections: ${elections}`,
      saturation === null
        ? 'saturation: below the lowest rate'
        : `saturation: ${perSecond(saturation)} / s${isWhole ? '' : ' or more'}`,
      ...(half.length === 0 ? [] : ['', ...halfTable(half)]),
    ],
    results: {
      curve: curve.map(resultsOf),
      half: half.map(resultsOf),
      saturation,
      closed,
      elections,
    },
    failures: [],
  };
}

const PERCENTILES = [50, 99, 99.9];

function rateTable(systems: readonly System[], curve: readonly Measured[]): readonly string[] {
  const rates = [...new Set(curve.map(({ rate }) => rate))];
  const rows = rates.map((rate) => {
    const all = systems.map(
      (system) => curve.find((one) => one.rate === rate && one.system === system)!,
    );
    const lateness = all.flatMap(({ runs }) => runs.map((run) => run.lateness.percentileMs(99)));
    return [
      perSecond(rate),
      ...all.map((one) => {
        const values = PERCENTILES.map((percent) =>
          ms(middle(one.runs, ({ latency }) => latency.percentileMs(percent))),
        );
        return values.join('/') + (isServed(one) ? '' : ' !');
      }),
      ms(median(lateness)),
    ];
  });
  return table(['/ s', ...systems.map(({ title }) => title), 'sent late, p99 ms'], rows);
}

/** The tail at half of the saturation. */
function halfTable(half: readonly Measured[]): readonly string[] {
  const tails = ({ runs }: Measured) => runs.map(({ latency }) => latency.percentileMs(99.9));
  const baseline = tails(half[1]!);
  const ratios = (one: Measured) => tails(one).map((tail, i) => tail / baseline[i]!);
  const rows = half.map((one) => [
    one.system.title,
    spread(tails(one), ms),
    one === half[1] ? '' : spread(ratios(one), (ratio) => ratio.toFixed(2)),
  ]);
  return table(
    [`at half of that, ${perSecond(half[0]!.rate)} / s`, 'p99.9 ms', 'to baseline'],
    rows,
  );
}

const resultsOf = ({ rate, system, runs }: Measured) => ({
  rate,
  system: system.title,
  runs: runs.map(({ latency, lateness, ...run }) => ({
    ...run,
    latencyMs: PERCENTILES.map((percent) => latency.percentileMs(percent)),
    latenessP99Ms: lateness.percentileMs(99),
  })),
});
