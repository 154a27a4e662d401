import { join } from 'node:path';
import { localTls } from '../src/nodejs/tls/local-certificates.ts';
import { fill, type LoadResult, runClean, VALUE_BYTES } from './load/load.ts';
import type { LoadAccess } from './load/open-socket.ts';
import { warmUp } from './load/warm-up.ts';
import { costOf, cpuMs } from './measure/processes.ts';
import { type BenchContext, type Benchmark, count } from './runner/benchmark.ts';
import { ms, perSecond, type Report, roundsOf, spread, table } from './runner/report.ts';
import { BenchCluster } from './servers/cluster.ts';

const KEYS = 100_000;
const PORTS_APART = 50;
const USER = ['app', 'the password of app'] as const;
const RULES = ['on', `>${USER[1]}`, '~key:*', '+@all', '-@admin', '-@dangerous'];

export const security: Benchmark = {
  name: 'security',
  summary: 'What do a login, limited permissions and TLS cost?',
  options: [
    count('rounds', 'N', 'measurements of each case', 5),
    count('seconds', 'S', 'duration of a measurement', 4),
    count('clients', 'N', 'connections', 64),
  ],
  quick: { rounds: '1', seconds: '1' },
  examples: ['--clients 1'],
  run: measure,
};

interface Case {
  readonly title: string;
  readonly cluster: BenchCluster;
  readonly access: LoadAccess;
  readonly rates: number[];
  readonly p50Ms: number[];
  /** Processor time of the leader for a SET, in µs. */
  readonly leaderUs: number[];
}

async function measure(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const connections = settings.count('clients', 1, 5000);
  const cases = await prepare(context);
  const load = { connections, keys: KEYS, valueBytes: VALUE_BYTES };
  for (const one of cases) {
    await one.cluster.run((port) => warmUp(context, { port, access: one.access, ...load }));
    await run(context, one, { ...load, seconds: 1 });
  }
  for (let round = 0; round < rounds; round++) {
    for (const one of round % 2 === 0 ? cases : cases.toReversed()) {
      const { result, leaderMs } = await run(context, one, { ...load, seconds });
      one.rates.push(result.perSecond);
      one.p50Ms.push(result.latency.percentileMs(50));
      one.leaderUs.push((leaderMs * 1000) / result.requests);
      context.progress(`${one.title}: ${perSecond(result.perSecond)} / s`);
    }
  }
  return report(cases, `${connections} clients, ${roundsOf(rounds, seconds)}, by turns`);
}

/** One cluster without TLS, and one with it. */
async function prepare(context: BenchContext): Promise<readonly Case[]> {
  const { directory, port } = context;
  const open = { ca: null, login: null };
  const tls = localTls(join(directory, 'certificates'));
  const plain = await BenchCluster.start({ ...context, directory: join(directory, 'plain') });
  const secured = await BenchCluster.start(
    { ...context, directory: join(directory, 'tls'), port: port + PORTS_APART },
    { flags: () => tls.flags, tls: tls.client },
  );
  await plain.client.command(['ACL', 'SETUSER', USER[0], ...RULES], { deadlineMs: 20_000 });
  await plain.run((at) => fill(context, at, KEYS, VALUE_BYTES));
  const { ca = null } = tls.client === false ? {} : (tls.client as { readonly ca: string });
  const of = (title: string, cluster: BenchCluster, access: LoadAccess): Case => {
    return { title, cluster, access, rates: [], p50Ms: [], leaderUs: [] };
  };
  return [
    of('no login', plain, open),
    of('a user who may use one prefix', plain, { ca: null, login: USER }),
    of('TLS', secured, { ca, login: null }),
  ];
}

async function run(
  context: BenchContext,
  { access, cluster }: Case,
  load: { connections: number; keys: number; valueBytes: number; seconds: number },
): Promise<{ readonly result: LoadResult; readonly leaderMs: number }> {
  const leader = await cluster.steady();
  const port = cluster.portOf(leader.name);
  const task = () => runClean(context, { port, access, ...load });
  const { result, costs } = await costOf([cluster.pidOf(leader.name)], task);
  return { result, leaderMs: cpuMs(costs[0]!) };
}

function report(cases: readonly Case[], how: string): Report {
  const [base] = cases as [Case, ...Case[]];
  const rows = cases.map((one) => [
    one.title,
    spread(one.rates, perSecond),
    spread(
      one.rates.map((rate, i) => rate / base.rates[i]!),
      (ratio) => ratio.toFixed(2),
    ),
    spread(one.p50Ms, ms),
    spread(one.leaderUs, (us) => us.toFixed(0)),
  ]);
  return {
    lines: [
      how,
      `SETs of ${VALUE_BYTES} bytes; medians (min-max), ratio of each round`,
      '',
      ...table(['', 'SETs / s', 'ratio', 'p50 ms', 'leader, µs per SET'], rows),
    ],
    results: { cases: cases.map(({ access, cluster, ...figures }) => figures) },
    failures: [],
  };
}
