import { join } from 'node:path';
import { CliError, ExitCode, usageError } from '../../src/nodejs/exit.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { growing } from '../runner/lists.ts';
import { perSecond, type Report, table } from '../runner/report.ts';
import { type Checkout, checkOut, here } from '../servers/checkout.ts';
import { BenchCluster, STEADY_NODE } from '../servers/cluster.ts';
import { missingRedisTools, startRedis } from '../servers/redis.ts';
import { type Family, families, ratios, removal, stalls, unrelated } from './cases.ts';
import { type Costs, causesOfGrowth, GROWTH_MAX } from './growth.ts';
import {
  type Effort,
  measure,
  measureSeries,
  type Requests,
  requestsOf,
  unlessUnknown,
} from './measure.ts';
import { MeteredServer } from './metered-server.ts';
import { measureStalls } from './stalls.ts';

/** For the first size. V8 compiles the code of a command only once, so later sizes need no long
 *  warm-up. */
const COLD: Effort = { warmUpMs: 150, roundMs: 20, rounds: 4, requestsMax: 4096 };
const WARM: Effort = { warmUpMs: 20, roundMs: 15, rounds: 3, requestsMax: 1024 };
/** The warm-up includes the CPU time of the compiler, which needs seconds for the Lua interpreter. */
const RATIO: Effort = { warmUpMs: 4000, roundMs: 60, rounds: 7, requestsMax: 65_536 };

export const complexity: Benchmark = {
  name: 'complexity',
  summary:
    "Which commands need more CPU time than in Redis, and which costs grow faster than Redis's?",
  options: [
    text(
      'only',
      'TEXT',
      'only cases whose table, family or commands match this regular expression',
    ),
    text('sizes', 'LIST', 'numbers of elements', '1000,10000,100000'),
    count('unrelated', 'N', 'hashes of 1 KiB beside the smallest size', 70_000),
    count('stall-size', 'N', 'elements for the table of stalls', 200_000),
    text('against', 'COMMIT', 'also measure this commit'),
  ],
  quick: { sizes: '100,1000,10000', unrelated: '5000', 'stall-size': '20000' },
  examples: ['--only ratios --against HEAD~5', '--only stalls', "--only 'LREM|SETBIT'"],
  run,
};

/** This tree, Redis, and the other commit if there is one. */
type Servers = readonly MeteredServer[];

type Part = Pick<Report, 'lines' | 'results'>;

async function run(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const only = new RegExp(settings.has('only') ? settings.text('only') : '', 'i');
  const sizes = growing(settings.text('sizes'), '--sizes');
  const compared = ratios.filter(({ family, commands }) =>
    only.test(`ratios ${family.name} ${commands}`),
  );
  const cases = families
    .flatMap(casesOf)
    .filter(({ family, title }) => only.test(`growth ${family.name} ${title}`));
  const stalling = stalls.filter(({ title, commands }) => only.test(`stalls ${title ?? commands}`));
  if (compared.length + stalling.length + cases.length === 0)
    throw usageError(`no case matches ${only.source}`);
  const missing = await missingRedisTools(['redis-server']);
  if (missing !== null) throw new CliError(ExitCode.Other, missing);
  const against = settings.has('against')
    ? await checkOut(context, settings.text('against'))
    : null;
  const servers = await startServers(context, against);
  const parts: Part[] = [];
  if (compared.length > 0) parts.push(await measureRatios(context, servers, compared));
  const stallSize = settings.count('stall-size', 2, 10_000_000);
  if (stalling.length > 0) parts.push(await measureStalls(context, servers, stalling, stallSize));
  if (cases.length > 0) parts.push(await measureGrowth(context, servers, cases, sizes));
  return {
    lines: [
      'µs of CPU time per request, in a pipeline unless it has workers. One node and one Redis take turns; both sync their logs.',
      ...(against === null ? [] : [`before: ${against.title}`]),
      ...parts.flatMap(({ lines }) => ['', ...lines]),
    ],
    results: Object.assign({}, ...parts.map(({ results }) => results)),
    failures: [],
  };
}

async function startServers(context: BenchContext, against: Checkout | null): Promise<Servers> {
  const startNode = async (name: string, { dkvs }: Checkout, port: number) => {
    const place = { ...context, directory: join(context.directory, name), port };
    const cluster = await BenchCluster.start(place, {
      nodes: 1,
      program: [...STEADY_NODE, dkvs],
    });
    await cluster.steady();
    return await MeteredServer.open(context, name, { port, pid: cluster.pids[0]! });
  };
  const { port } = context;
  return [
    await startNode('DKVS', here, port),
    await MeteredServer.open(context, 'Redis', await startRedis(context, port + 10)),
    ...(against === null ? [] : [await startNode('before', against, port + 20)]),
  ];
}

/** Runs `action` while all servers have the data of a family. */
async function withData<T>(
  servers: Servers,
  family: Family,
  size: number,
  action: () => Promise<T>,
): Promise<T> {
  const commands = family.fill(size);
  for (const server of servers) await server.run(commands).catch(unlessUnknown);
  const result = await action();
  for (const server of servers) await server.run(removal(family, size));
  return result;
}

const microseconds = (value: number | null): string =>
  value === null ? '-' : value < 100 ? value.toFixed(1) : perSecond(value);

async function measureRatios(
  { progress }: BenchContext,
  servers: Servers,
  compared: typeof ratios,
): Promise<Part> {
  const found = [];
  for (const { family, size, commands, title = commands, series, workers } of compared) {
    progress(`${title}, size ${size}`);
    const requests = requestsOf(commands, size);
    const rounds = await withData(servers, family, size, () =>
      series === undefined
        ? measure(servers, requests, RATIO, workers)
        : measureSeries(servers, requests, series),
    );
    const [own, redis, before] = rounds.map((costs) => costs && median(costs));
    found.push({ commands: title, size, us: own!, redisUs: redis!, beforeUs: before ?? null });
  }
  const hasBefore = servers.length > 2;
  const rows = found.map(({ commands, size, us, redisUs, beforeUs }) => {
    const cells = (cost: number | null) => [
      microseconds(cost),
      cost === null ? '-' : (cost / redisUs).toFixed(1),
    ];
    const before = hasBefore ? cells(beforeUs) : [];
    return [commands, perSecond(size), microseconds(redisUs), ...cells(us), ...before];
  });
  const head = ['ratios: medians', 'size', 'Redis', 'DKVS', '/ Redis'];
  return {
    lines: table([...head, ...(hasBefore ? ['before', '/ Redis'] : [])], rows),
    results: { ratios: found },
  };
}

interface Case {
  readonly family: Family;
  readonly title: string;
  requests(size: number): Requests;
}

const casesOf = (family: Family): readonly Case[] => [
  ...family.cases.map((title) => ({
    family,
    title,
    requests: (size: number) => requestsOf(title, size),
  })),
  ...Object.entries(family.growing ?? {}).map(([title, commands]) => ({
    family,
    title,
    requests: (size: number) => () => commands(size),
  })),
];

async function measureGrowth(
  { progress, settings }: BenchContext,
  servers: Servers,
  cases: readonly Case[],
  sizes: readonly number[],
): Promise<Part> {
  /** For each case and server, the costs in the order of the columns. */
  const columns = new Map(cases.map((one) => [one, servers.map((): number[] => [])]));
  const measureAll = async (size: number, effort: Effort) => {
    for (const family of new Set(cases.map((one) => one.family))) {
      progress(`${family.name}, size ${size}`);
      await withData(servers, family, size, async () => {
        for (const one of cases.filter((each) => each.family === family)) {
          const earlier = columns.get(one)!;
          let costs = await lowestCosts(servers, one.requests(size), effort);
          // A snapshot can take longer than all rounds, so a mark needs a second measurement.
          if (isSuspect(earlier, costs))
            costs = await lowestCosts(servers, one.requests(size), COLD);
          for (const [i, cost] of costs.entries()) if (cost !== null) earlier[i]!.push(cost);
        }
      });
    }
  };
  for (const size of sizes) await measureAll(size, size === sizes[0] ? COLD : WARM);
  const others = settings.count('unrelated', 0, 10_000_000);
  progress(`${others} unrelated hashes`);
  for (const server of servers) await server.run(unrelated(others));
  await measureAll(sizes[0]!, WARM);

  const found = [...columns].map(([{ family, title }, all]) => {
    const [own = null, redis = null, before = null] = all.map(costsIn);
    return { family: family.name, title, own, redis, before };
  });
  const rows = found.flatMap(({ title, own, redis, before }) => {
    const cells = (costs: Costs | null) =>
      [...sizes.map((_, i) => costs?.bySize[i]), costs?.beside].map((us) =>
        microseconds(us ?? null),
      );
    const row = (name: string, costs: Costs | null) => {
      const causes = costs === null ? [] : causesOfGrowth(costs, redis);
      const mark = causes.length === 0 ? '' : `GROWS with ${causes.join(' and ')}`;
      return [name, ...cells(costs), ...cells(redis), mark];
    };
    return [row(shortened(title), own), ...(servers.length > 2 ? [row('  before', before)] : [])];
  });
  const head = (name: string) =>
    [...sizes.map(perSecond), 'beside'].with(0, `${name} ${perSecond(sizes[0]!)}`);
  return {
    lines: [
      ...table(['growth: best rounds', ...head('DKVS'), ...head('Redis'), ''], rows),
      '',
      `beside: the smallest size, beside ${perSecond(others)} other hashes. A string has 10 bytes for each element.`,
      `GROWS: more than ${GROWTH_MAX} times as much as in Redis. -: the server doesn't have the command.`,
    ],
    results: { sizes, growth: found },
  };
}

/** The best round counts, because the compiler or a snapshot may have run during the others. */
const lowestCosts = async (servers: Servers, requests: Requests, effort: Effort) =>
  (await measure(servers, requests, effort)).map((costs) => costs && Math.min(...costs));

/** Whether these costs would mark a case. @param earlier the columns of each server so far */
function isSuspect(earlier: readonly number[][], costs: readonly (number | null)[]): boolean {
  const [own, redis] = earlier.map(([first], i) => {
    const cost = costs[i] ?? null;
    return first === undefined || cost === null ? null : { bySize: [first], beside: cost };
  });
  return own != null && causesOfGrowth(own, redis ?? null).length > 0;
}

const costsIn = (columns: readonly number[]): Costs | null =>
  columns.length === 0 ? null : { bySize: columns.slice(0, -1), beside: columns.at(-1)! };

const TITLE_MAX = 44;
const shortened = (title: string): string =>
  title.length > TITLE_MAX ? `${title.slice(0, TITLE_MAX - 1)}…` : title;
