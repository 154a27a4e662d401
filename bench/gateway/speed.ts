import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { CliError, ExitCode, usageError } from '../../src/nodejs/exit.ts';
import { fill, type LoadOrder, runClean, VALUE_BYTES } from '../load/load.ts';
import { LEAD_IN_SECONDS, warmUp } from '../load/warm-up.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { ms, perSecond, type Report, roundsOf, spread, table } from '../runner/report.ts';
import { checkOut, here } from '../servers/checkout.ts';
import { LocalCluster } from '../servers/local-cluster.ts';
import { PROGRAMS } from './programs.ts';
import { waitsAt } from './waits.ts';

/** Distance between the ports of the two clusters. */
const AGAINST_PORTS = 20;
/** The pause before each sample, in which the nodes finish the work of the previous one. */
const PAUSE_MS = 10;

const LOADS: Readonly<Record<string, Partial<LoadOrder>>> = {
  'SET, one client': {},
  'GET, one client': { getPercent: 100 },
  'SET, pipelines of 1,000': { pipeline: 1000 },
  'SET, 50 clients': { connections: 50 },
  'SET, 64 clients': { connections: 64 },
  'GET, 64 clients': { connections: 64, getPercent: 100 },
};

export const gatewaySpeed: Benchmark = {
  name: 'gateway speed',
  summary: "How fast is the gateway of `dkvs cluster`, beside the leader's own port?",
  options: [
    text('only', 'waits|rates', 'only the waits of an idle cluster, or only the rates under load'),
    count('samples', 'N', 'measurements of each wait', 40),
    count('rounds', 'N', 'measurements of each load', 3),
    count('seconds', 'S', 'duration of a measurement', 2),
    count('keys', 'N', 'number of keys', 100_000),
    text('against', 'COMMIT', 'also measure this commit, which takes as long again'),
  ],
  quick: { samples: '5', rounds: '1', seconds: '1', keys: '1000' },
  examples: ['--only waits --against HEAD~5', '--only rates --rounds 9'],
  run,
};

/** A port of one of the clusters. */
interface Column {
  readonly title: string;
  readonly port: number;
  readonly isRelayed: boolean;
}

/** By the title of a row, the measurements in each column. */
type Rows = Record<string, number[][]>;

type Part = Pick<Report, 'lines' | 'results'>;

async function run(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const only = settings.has('only') ? settings.text('only') : null;
  if (only !== null && only !== 'waits' && only !== 'rates')
    throw usageError(`--only must be waits or rates, not ${only}`);
  const against = settings.has('against')
    ? await checkOut(context, settings.text('against'))
    : null;
  const columns: Column[] = [];
  const terms = new Map<LocalCluster, number>();
  for (const [i, checkout] of (against === null ? [here] : [here, against]).entries()) {
    const directory = join(context.directory, `cluster-${i}`);
    const cluster = new LocalCluster(
      { ...context, directory, port: context.port + i * AGAINST_PORTS },
      checkout,
    );
    const { port, term } = await cluster.leader();
    const prefix = checkout === here ? '' : 'before: ';
    terms.set(cluster, term);
    columns.push(
      { title: `${prefix}leader's port`, port, isRelayed: false },
      { title: `${prefix}gateway`, port: cluster.gatewayPort, isRelayed: true },
    );
  }
  const parts: Part[] = [];
  try {
    await warmUpNodes(context, columns);
    if (only !== 'rates') parts.push(await measureWaits(context, columns));
    if (only !== 'waits') parts.push(await measureRates(context, columns));
  } finally {
    await refuseElections(terms);
  }
  return {
    lines: [
      '`dkvs cluster` with three nodes. The columns take turns. Medians, with the lowest and highest value.',
      ...(against === null ? [] : [`before: ${against.title}`]),
      ...parts.flatMap(({ lines }) => ['', ...lines]),
    ],
    results: Object.assign(
      { columns: columns.map(({ title }) => title) },
      ...parts.map(({ results }) => results),
    ),
    failures: [],
  };
}

/** After an election, the columns may not be what their titles say. @throws CliError */
async function refuseElections(terms: ReadonlyMap<LocalCluster, number>): Promise<void> {
  for (const [cluster, term] of terms) {
    if ((await cluster.leader()).term === term) continue;
    throw new CliError(
      ExitCode.Other,
      'an election has disturbed the run',
      'the machine may be too busy',
    );
  }
}

const dataOf = ({ settings }: BenchContext): Pick<LoadOrder, 'keys' | 'valueBytes'> => ({
  keys: settings.count('keys', 1, 1e8),
  valueBytes: VALUE_BYTES,
});

async function warmUpNodes(context: BenchContext, columns: readonly Column[]): Promise<void> {
  const data = dataOf(context);
  context.progress('warming up');
  for (const { isRelayed, port } of columns) {
    // Forwarded commands also warm up the leader.
    if (isRelayed) await warmUp(context, { ...data, port });
    else await fill(context, port, data.keys, data.valueBytes);
  }
}

async function measureWaits(context: BenchContext, columns: readonly Column[]): Promise<Part> {
  const samples = context.settings.count('samples', 1, 100_000);
  context.progress('measuring the waits');
  const waits = await Promise.all(columns.map(({ port }) => waitsAt(context, port)));
  const titles = Object.keys(waits[0]!);
  let calls = 0;
  const sample = async (title: string, column: number) => {
    await sleep(PAUSE_MS);
    return await waits[column]![title]!(`${calls++}`.padEnd(VALUE_BYTES, 'x'));
  };
  // The first calls open connections and sessions.
  await byTurns(titles, columns, 1, sample);
  const rows = await byTurns(titles, columns, samples, sample);
  return {
    lines: [
      ...tableOf('ms', columns, rows, ms),
      '',
      `${samples} samples, each after a pause of ${PAUSE_MS} ms. The library is given the column's address.`,
    ],
    results: { waitsMs: rows },
  };
}

async function measureRates(context: BenchContext, columns: readonly Column[]): Promise<Part> {
  const { progress, settings } = context;
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const data = dataOf(context);
  const rate = async (title: string, column: number, time: Partial<LoadOrder>) =>
    (await PROGRAMS[title]?.(columns[column]!.port, time.seconds!)) ??
    (await runClean(context, { ...data, ...LOADS[title], ...time, port: columns[column]!.port }))
      .perSecond;
  const titles = Object.keys({ ...LOADS, ...PROGRAMS });
  progress('measuring the rates');
  await byTurns(titles, columns, 1, (title, column) => rate(title, column, { seconds: 1 }));
  const time = { seconds, leadInSeconds: LEAD_IN_SECONDS };
  const rows = await byTurns(titles, columns, rounds, (title, column) => rate(title, column, time));
  const shares = Object.entries(rows).map(([title, [direct, relayed, , before]]) => {
    const share = (other: readonly number[]) =>
      Math.round(100 * median(relayed!.map((value, round) => value / other[round]!)));
    const ofBefore = before === undefined ? '' : `, and ${share(before)} % of its rate before`;
    return `${title}: the gateway reaches ${share(direct!)} % of the leader's rate${ofBefore}.`;
  });
  return {
    lines: [
      ...tableOf('per second', columns, rows, perSecond),
      '',
      `${roundsOf(rounds, seconds)}; ${perSecond(data.keys)} keys with values of ${VALUE_BYTES} bytes.`,
      ...shares,
    ],
    results: { perSecond: rows },
  };
}

/** Measures each row in each column. Every other round takes the columns in the opposite order. */
async function byTurns(
  titles: readonly string[],
  columns: readonly Column[],
  rounds: number,
  measure: (title: string, column: number) => Promise<number>,
): Promise<Rows> {
  const rows: Rows = Object.fromEntries(titles.map((title) => [title, columns.map(() => [])]));
  const order = [...columns.keys()];
  for (let round = 0; round < rounds; round++) {
    for (const title of titles) {
      for (const column of order) rows[title]![column]!.push(await measure(title, column));
    }
    order.reverse();
  }
  return rows;
}

const tableOf = (
  unit: string,
  columns: readonly Column[],
  rows: Rows,
  format: (value: number) => string,
) =>
  table(
    [unit, ...columns.map(({ title }) => title)],
    Object.entries(rows).map(([title, cells]) => [
      title,
      ...cells.map((values) => spread(values, format)),
    ]),
  );
