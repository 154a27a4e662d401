import { type LoadOrder, type LoadResult, runClean } from '../load/load.ts';
import { LEAD_IN_SECONDS, warmUp } from '../load/warm-up.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import type { Contender, Variant } from './contenders.ts';

export interface Run {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Processor time of the load generator for each command. */
  readonly loadUs: number;
}

export const runOf = ({ perSecond, latency, cpuMs, requests }: LoadResult): Run => ({
  perSecond,
  p50Ms: latency.percentileMs(50),
  p99Ms: latency.percentileMs(99),
  loadUs: (cpuMs * 1000) / requests,
});

/** One contender under one load. */
export interface Row {
  readonly title: string;
  readonly contender: Contender;
  readonly order: Partial<LoadOrder>;
  readonly runs: Run[];
}

/** The contenders with the same load, which take turns. */
export interface Heat {
  readonly title: string;
  readonly rows: readonly Row[];
}

/** Writes and reads with each number of clients. */
export function heatsOf(
  contenders: readonly Contender[],
  clients: readonly number[],
  data: Partial<LoadOrder>,
): readonly Heat[] {
  const heat = (
    command: string,
    connections: number,
    rows: readonly Omit<Row, 'runs'>[],
  ): Heat => ({
    title: `${command}, ${connections} client${connections === 1 ? '' : 's'}`,
    rows: rows.map((row) => ({
      ...row,
      order: { ...data, connections, ...row.contender.order, ...row.order },
      runs: [],
    })),
  });
  const atEachEntrance = (contender: Contender, { suffix, order }: Variant) =>
    contender.entrances.map((entrance) => ({
      title: contender.title + entrance.suffix + suffix,
      contender,
      order: { ...entrance.order, ...order },
    }));
  const writes = contenders.flatMap((contender) =>
    atEachEntrance(contender, { suffix: '', order: contender.writes }),
  );
  const reads = contenders.flatMap((contender) =>
    contender.reads.flatMap(({ suffix, order }) =>
      atEachEntrance(contender, { suffix, order: { ...order, getPercent: 100 } }),
    ),
  );
  return [
    ...clients.map((each) => heat('SET', each, writes)),
    ...clients.map((each) => heat('GET', each, reads)),
  ];
}

/** Measures every row once. The next round takes the opposite order. */
export async function measureRound(
  context: BenchContext,
  heats: readonly Heat[],
  round: number,
  seconds: number,
): Promise<void> {
  for (const { rows } of heats) {
    for (const row of round % 2 === 0 ? rows : rows.toReversed()) {
      row.runs.push(await measure(context, row, seconds));
    }
  }
}

/** Before the first round, so that V8 compiles the code and the disk's files have grown. */
export async function warmUpAll(
  context: BenchContext,
  heats: readonly Heat[],
  seconds: number,
): Promise<void> {
  const rows = heats.flatMap((heat) => heat.rows);
  // Each kind of command has one row for each number of clients, and needs only one warm-up.
  const { connections } = rows[0]!.order;
  for (const { contender, order } of rows.filter((row) => row.order.connections === connections)) {
    await contender.run((port) => warmUp(context, { port, ...order }));
  }
  for (const row of rows) await measure(context, row, seconds);
}

async function measure(context: BenchContext, row: Row, seconds: number): Promise<Run> {
  return await row.contender.run(async (port) =>
    runOf(await runClean(context, { port, ...row.order, seconds, leadInSeconds: LEAD_IN_SECONDS })),
  );
}
