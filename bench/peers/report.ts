import { median, summarize } from '../measure/statistics.ts';
import { ms, perSecond, type Report, roundsOf, spread, table } from '../runner/report.ts';
import type { Contender } from './contenders.ts';
import type { LoadCost } from './load-cost.ts';
import type { Heat, Row, Run } from './speed.ts';

const MIB = 2 ** 20;

/** What was measured of one contender besides its speed. */
export interface Outcome {
  readonly contender: Contender;
  /** Resident memory of each process with the data, before any other load and after all. */
  readonly filledBytes: readonly number[];
  readonly usedBytes: readonly number[];
  /** While the speed was measured; null if it has none. */
  readonly elections: number | null;
  /** Time without an acknowledged write after each kill. */
  readonly gapsMs: number[];
}

interface Settings {
  readonly rounds: number;
  readonly seconds: number;
  readonly clients: readonly number[];
  readonly keys: number;
  readonly valueBytes: number;
}

interface Measured {
  readonly heats: readonly Heat[];
  readonly outcomes: readonly Outcome[];
  readonly loadCosts: readonly LoadCost[];
  /** Why a contender is missing. */
  readonly missed: readonly string[];
  readonly failures: readonly string[];
}

export function reportOf(settings: Settings, measured: Measured): Report {
  const { heats, outcomes, loadCosts, missed, failures } = measured;
  const { rounds, seconds, clients, keys, valueBytes } = settings;
  return {
    lines: [
      `three servers each, all on this machine; ${perSecond(keys)} keys, values of ${valueBytes} bytes`,
      `${roundsOf(rounds, seconds)}, by turns: median (min-max), ratio of each round`,
      'A client has one command in flight, and a connection to the leader or to `dkvs gateway`.',
      'A row with TLS is compared with etcd with TLS.',
      'What a reply promises:',
      ...outcomes.map(({ contender: { title, promise } }) => `- ${title}: ${promise}`),
      ...missed.map((reason) => `- not measured: ${reason}`),
      '',
      ...heats.flatMap((heat) => [...speedTable(heat), '']),
      ...loadTable(loadCosts, clients),
      '',
      ...memoryTable(outcomes),
      '',
      ...failoverTable(outcomes),
      '',
      `elections during the rounds: ${electionsOf(outcomes)}`,
      failures.length === 0 ? 'all keys were there after the rounds' : 'KEYS ARE MISSING',
    ],
    results: {
      speed: heats.map(({ title, rows }) => {
        return { title, rows: rows.map((row) => ({ title: row.title, runs: row.runs })) };
      }),
      loadCosts,
      servers: outcomes.map(({ contender, ...figures }) => ({
        title: contender.title,
        ...figures,
      })),
    },
    failures,
  };
}

const electionsOf = (outcomes: readonly Outcome[]): string =>
  outcomes
    .filter(({ elections }) => elections !== null)
    .map(({ contender, elections }) => `${contender.title} ${elections}`)
    .join(', ');

const of = (runs: readonly Run[], field: keyof Run): readonly number[] =>
  runs.map((run) => run[field]);

function speedTable({ title, rows }: Heat): readonly string[] {
  const etcds = rows.filter((row) => row.title.startsWith('etcd'));
  const ratio = ({ contender, runs }: Row): string[] => {
    const etcd = etcds.find((row) => row.contender.hasTls === contender.hasTls);
    if (etcd === undefined) return [];
    const ratios = runs.map((run, i) => run.perSecond / etcd.runs[i]!.perSecond);
    return [spread(ratios, (value) => value.toFixed(2))];
  };
  return table(
    [
      title,
      'per second',
      ...(etcds.length === 0 ? [] : ['of etcd']),
      'p50 ms',
      'p99 ms',
      'load µs',
    ],
    rows.map((row) => [
      row.title,
      spread(of(row.runs, 'perSecond'), perSecond),
      ...ratio(row),
      ms(median(of(row.runs, 'p50Ms'))),
      ms(median(of(row.runs, 'p99Ms'))),
      median(of(row.runs, 'loadUs')).toFixed(0),
    ]),
  );
}

function loadTable(costs: readonly LoadCost[], clients: readonly number[]): readonly string[] {
  return [
    'Load µs is the processor time of the load generator for each command. It is higher when replies',
    'arrive one by one instead of together. Against a server that does nothing, the load generator',
    'reaches, in commands per second and load µs:',
    '',
    ...table(
      ['', ...clients.flatMap((each) => [`-c ${each}`, 'µs'])],
      costs.map(({ title, runs }) => [
        title,
        ...runs.flatMap((all) => [
          perSecond(median(of(all, 'perSecond'))),
          median(of(all, 'loadUs')).toFixed(0),
        ]),
      ]),
    ),
  ];
}

function memoryTable(outcomes: readonly Outcome[]): readonly string[] {
  const mib = (values: readonly number[]) => spread(values, (value) => (value / MIB).toFixed(0));
  return table(
    ['resident MiB of a process', 'with the data', 'after all rounds'],
    outcomes.map(({ contender, filledBytes, usedBytes }) => [
      contender.title,
      mib(filledBytes),
      mib(usedBytes),
    ]),
  );
}

function failoverTable(outcomes: readonly Outcome[]): readonly string[] {
  return [
    'kill -9 of the leader: ms from the signal to the first acknowledged write that began after it',
    '',
    ...table(
      ['', 'kills', 'p50', 'p90', 'max'],
      outcomes.map(({ contender, gapsMs }) => {
        if (gapsMs.length === 0)
          return [contender.title, '', 'no failover without Sentinel', '', ''];
        const { count, p50, p90, max } = summarize(gapsMs);
        return [contender.title, `${count}`, ms(p50), ms(p90), ms(max)];
      }),
    ),
  ];
}
