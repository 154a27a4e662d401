import { join } from 'node:path';
import process from 'node:process';
import { localTls } from '../../src/nodejs/tls/local-certificates.ts';
import { fill, VALUE_BYTES } from '../load/load.ts';
import { warmUp } from '../load/warm-up.ts';
import { medianInterval } from '../measure/confidence.ts';
import { cpuMs } from '../measure/processes.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { perSecond, type Report, roundsOf, table } from '../runner/report.ts';
import { type Checkout, checkOut, here } from '../servers/checkout.ts';
import { BenchCluster, USER } from '../servers/cluster.ts';
import { startGateway } from '../servers/gateway.ts';
import { chosenLoads, KEYS, runLoad, type Way } from './rates.ts';

const CLUSTER_PORTS = 20;
const GATEWAY_OFFSET = 10;
const CONFIDENCE = 0.9;
const WARM_UP_SECONDS = 2;

export const builds: Benchmark = {
  name: 'gateway builds',
  summary: "With TLS and a login, are the nodes and the gateway slower than another commit's?",
  options: [
    text('against', 'COMMIT', 'the other commit; by default, the last one'),
    text('only', 'PATTERN', 'only the loads whose titles match this regular expression'),
    text('through', 'PATTERN', "only the gateway, or only the leader's port"),
    count('rounds', 'N', 'pairs of measurements of each load', 9),
    count('seconds', 'S', 'duration of a measurement', 1),
  ],
  quick: { rounds: '1' },
  examples: ["--against c839ed0 --only '^SET, (one|64|pipe)'"],
  run,
};

interface Sample {
  readonly perSecond: number;
  /** The processor time of all nodes and the gateway for one command, in µs. */
  readonly cpuUs: number;
}

/** The samples of one round. */
type Pair = Readonly<Record<'before' | 'now', Sample>>;

async function run(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const titles = chosenLoads(context);
  const through = new RegExp(settings.has('through') ? settings.text('through') : '');
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const other = await checkOut(
    context,
    settings.has('against') ? settings.text('against') : 'HEAD',
  );
  const [before, now] = [await start(context, other, 0), await start(context, here, 1)];
  const sample = async (way: Way, title: string, time: number): Promise<Sample> => {
    const { costs, result } = await runLoad(context, way, title, time);
    const totalMs = costs.reduce((sum, cost) => sum + cpuMs(cost), 0);
    return { perSecond: result.perSecond, cpuUs: (1000 * totalMs) / result.requests };
  };
  const pairs: Record<string, Pair[]> = {};
  for (const title of titles) {
    for (const [at, way] of now.ways.entries()) {
      if (!through.test(way.title)) continue;
      const name = `${title}, ${way.title}`;
      const both = [before.ways[at]!, way];
      context.progress(name);
      for (const one of both) await sample(one, title, WARM_UP_SECONDS);
      pairs[name] = [];
      for (let round = 0; round < rounds; round++) {
        const samples = new Map<Way, Sample>();
        for (const one of round % 2 === 0 ? both : both.toReversed())
          samples.set(one, await sample(one, title, seconds));
        pairs[name].push({ before: samples.get(both[0]!)!, now: samples.get(way)! });
      }
    }
  }
  const hasElected = (await before.hasElected()) || (await now.hasElected());
  const head = ['load', 'per second before', 'now', 'ratio', 'CPU µs before', 'now', 'ratio'];
  const rows = Object.entries(pairs).map(([name, ofLoad]) => [
    name,
    ...cellsOf(ofLoad, 'perSecond'),
    ...cellsOf(ofLoad, 'cpuUs'),
  ]);
  return {
    lines: [
      `Each build has three nodes and a gateway. Medians of ${roundsOf(rounds, seconds)}, by turns.`,
      `Each ratio has its ${100 * CONFIDENCE} % confidence interval. The CPU time is that of all four processes.`,
      `before: ${other.title}`,
      '',
      ...table(head, rows),
    ],
    results: { pairs },
    failures: hasElected ? ['an election has disturbed the run'] : [],
  };
}

/** Starts the nodes and the gateway of one build. */
async function start(all: BenchContext, checkout: Checkout, number: number) {
  const directory = join(all.directory, `cluster-${number}`);
  const context = { ...all, directory, port: all.port + number * CLUSTER_PORTS };
  const tls = localTls(join(all.directory, 'certificates'));
  const cluster = await BenchCluster.start(context, {
    // The loads may take all processors.
    flags: () => ['--election-timeout=3s', ...tls.flags],
    program: () => [process.execPath, checkout.dkvs],
    tls: tls.client,
  });
  const { name, term } = await cluster.steady();
  await cluster.addUser();
  const port = context.port + GATEWAY_OFFSET;
  const flags = [`--tls-ca=${tls.authority}`];
  const gateway = await startGateway(context, port, cluster.supervisor.addresses, flags, checkout);
  await fill(context, port, KEYS, VALUE_BYTES);
  await warmUp(context, { port, access: { ca: null, login: USER }, keys: KEYS });
  const { ca } = tls.client as { readonly ca: string };
  const pids = [...cluster.pids, gateway];
  const ways: readonly Way[] = [
    { title: 'gateway', port, access: { ca: null, login: USER }, pids },
    { title: "leader's port", port: cluster.portOf(name), access: { ca, login: USER }, pids },
  ];
  return { ways, hasElected: async () => (await cluster.steady()).term !== term };
}

function cellsOf(pairs: readonly Pair[], figure: keyof Sample): string[] {
  const of = (build: keyof Pair) => median(pairs.map((pair) => pair[build][figure]));
  const show = (value: number) => (value < 100 ? value.toPrecision(3) : perSecond(value));
  const ratios = pairs.map(({ before, now }) => now[figure] / before[figure]);
  const { median: ratio, low, high } = medianInterval(ratios, CONFIDENCE);
  return [
    show(of('before')),
    show(of('now')),
    `${ratio.toFixed(2)} (${low.toFixed(2)} to ${high.toFixed(2)})`,
  ];
}
