import { join } from 'node:path';
import { usageError } from '../../src/nodejs/exit.ts';
import { localTls } from '../../src/nodejs/tls/local-certificates.ts';
import { fill, type LoadOrder, runClean, VALUE_BYTES } from '../load/load.ts';
import type { LoadAccess } from '../load/open-socket.ts';
import { costOf, cpuMs } from '../measure/processes.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, flag, text } from '../runner/benchmark.ts';
import { ms, perSecond, type Report, roundsOf, table } from '../runner/report.ts';
import { checkOut, here } from '../servers/checkout.ts';
import { BenchCluster, USER } from '../servers/cluster.ts';
import { startGateway } from '../servers/gateway.ts';
import { SlowRelay } from '../servers/slow-relay.ts';
import { connectAndSet } from './programs.ts';

export const KEYS = 10_000;
/** The gateways listen this far above the first node. Behind a relay, so do the nodes twice. */
const PORTS_APART = 10;
const MEGABITS_PER_SECOND = 1000;
const LONG = { keys: 4, valueBytes: 4 * 2 ** 20 };

/** Null stands for `connectAndSet`. */
const LOADS: Readonly<Record<string, Partial<LoadOrder> | null>> = {
  'SET, 64 clients': { connections: 64 },
  'GET, 64 clients': { connections: 64, getPercent: 100 },
  'GET at index, 64 clients': {
    connections: 64,
    getPercent: 100,
    firstCommand: ['READS', 'index'],
  },
  'SET, 1,000 clients': { connections: 1000 },
  'SET, a new connection each': null,
  'SET, one client': {},
  'SET, one client with 50 in flight': { pipeline: 50 },
  'SET, pipelines of 1,000': { pipeline: 1000 },
  'SET of 4 MiB, one client': LONG,
  'SET of 4 MiB, 4 clients': { ...LONG, connections: 4 },
};

export const gatewayRates: Benchmark = {
  name: 'gateway rates',
  summary: "What does a gateway cost beside the leader's port, also with TLS or at a distance?",
  options: [
    text('only', 'PATTERN', 'only the loads whose titles match this regular expression'),
    count('rounds', 'N', 'measurements of each load', 3),
    count('seconds', 'S', 'duration of a measurement', 2),
    flag('secure', 'the nodes require TLS, and the clients log in'),
    count('distance', 'MS', 'the round trip to the nodes', 0),
    count('loss', 'N', 'lost packets in a thousand', 0),
    text('against', 'COMMIT', "also measure this commit's gateway, with the same nodes"),
  ],
  quick: { rounds: '1', seconds: '1' },
  examples: [
    '--against c839ed0',
    '--secure --against c839ed0',
    '--distance 80 --loss 10 --seconds 10 --against c839ed0',
  ],
  run,
};

/** A port through which a load reaches the leader. */
export interface Way {
  readonly title: string;
  readonly port: number;
  readonly access: LoadAccess;
  /** The processes whose time counts. */
  readonly pids: readonly number[];
}

interface Sample {
  readonly perSecond: number;
  readonly p99Ms: number;
  /** The processor time for one command, in µs. */
  readonly leaderUs: number;
  readonly gatewayUs: number;
}

async function run(context: BenchContext): Promise<Report> {
  const { settings } = context;
  const titles = chosenLoads(context);
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const { cluster, relay, term, ways } = await prepare(context);
  const roundTripMs = settings.count('distance', 0, 1000);
  relay.lossChance = settings.count('loss', 0, 500) / 1000;
  if (isShaped(context)) relay.shape = { megabitsPerSecond: MEGABITS_PER_SECOND, roundTripMs };
  const samples: Record<string, Sample[][]> = {};
  for (const title of titles) {
    context.progress(title);
    const ofWays = ways.map((): Sample[] => []);
    samples[title] = ofWays;
    for (const way of ways) await measure(context, way, title, 1);
    for (let round = 0; round < rounds; round++) {
      for (const way of round % 2 === 0 ? ways : ways.toReversed())
        ofWays[ways.indexOf(way)]!.push(await measure(context, way, title, seconds));
    }
  }
  const hasElected = (await cluster.steady()).term !== term;
  const head = ['load', 'through', 'per second', 'share', 'p99 ms', 'leader µs', 'gateway µs'];
  return {
    lines: [
      `Three nodes; each gateway is a process. Medians of ${roundsOf(rounds, seconds)}, by turns.`,
      ...(settings.flag('secure') ? ['TLS to the nodes, and a login.'] : []),
      ...(isShaped(context)
        ? [`A relay models TCP: round trip ${roundTripMs} ms, ${100 * relay.lossChance} % loss.`]
        : []),
      '',
      ...table(
        head,
        Object.entries(samples).flatMap(([title, ofWays]) => rowsOf(title, ways, ofWays)),
      ),
    ],
    results: { ways: ways.map(({ title }) => title), samples },
    failures: hasElected ? ['an election has disturbed the run'] : [],
  };
}

/** The titles of the loads that `--only` selects. @throws CliError */
export function chosenLoads({ settings }: BenchContext): string[] {
  const only = new RegExp(settings.has('only') ? settings.text('only') : '');
  const titles = Object.keys(LOADS).filter((title) => only.test(title));
  if (titles.length === 0)
    throw usageError(`--only matches none of: ${Object.keys(LOADS).join('; ')}`);
  return titles;
}

const isShaped = ({ settings }: BenchContext): boolean =>
  settings.count('distance', 0, 1000) + settings.count('loss', 0, 500) > 0;

async function prepare(context: BenchContext) {
  const { directory, onEnd, port, settings } = context;
  const against = settings.has('against')
    ? [await checkOut(context, settings.text('against'))]
    : [];
  const tls = settings.flag('secure') ? localTls(join(directory, 'certificates')) : null;
  const relay = new SlowRelay();
  onEnd(async () => relay.close());
  const behindRelay = (at: number) => at + 2 * PORTS_APART;
  if (isShaped(context))
    for (const at of [port, port + 1, port + 2]) await relay.forward(at, behindRelay(at));
  const cluster = await BenchCluster.start(context, {
    flags: (member) => [
      // The loads may take all processors.
      '--election-timeout=3s',
      ...(tls?.flags ?? []),
      ...(isShaped(context)
        ? [`--listen=127.0.0.1:${behindRelay(member.port)}@${member.peerPort}`]
        : []),
    ],
    tls: tls?.client ?? false,
  });
  const { name, term } = await cluster.steady();
  if (tls !== null) await cluster.addUser();
  const login = tls === null ? null : USER;
  const ca = tls === null ? null : (tls.client as { readonly ca: string }).ca;
  const leader = cluster.pidOf(name);
  const ways: Way[] = [
    { title: "leader's port", port: cluster.portOf(name), access: { ca, login }, pids: [leader] },
  ];
  for (const checkout of [here, ...against]) {
    const at = port + PORTS_APART + ways.length;
    const flags = tls === null ? [] : [`--tls-ca=${tls.authority}`];
    const pid = await startGateway(context, at, cluster.supervisor.addresses, flags, checkout);
    const title = checkout === here ? 'gateway' : `gateway of ${checkout.title.split(' ')[0]}`;
    ways.push({ title, port: at, access: { ca: null, login }, pids: [leader, pid] });
  }
  await fill(context, ways[1]!.port, KEYS, VALUE_BYTES);
  return { cluster, relay, term, ways };
}

/** Runs a load, and measures what it costs each process of the way. */
export function runLoad(
  context: BenchContext,
  { access, pids, port }: Way,
  title: string,
  seconds: number,
) {
  const order = LOADS[title] ?? null;
  return costOf(pids, () =>
    order === null
      ? connectAndSet(port, access, seconds)
      : runClean(context, { access, keys: KEYS, port, seconds, ...order }),
  );
}

async function measure(
  context: BenchContext,
  way: Way,
  title: string,
  seconds: number,
): Promise<Sample> {
  const { costs, result } = await runLoad(context, way, title, seconds);
  const [leaderUs = 0, gatewayUs = 0] = costs.map((cost) => (1000 * cpuMs(cost)) / result.requests);
  return {
    perSecond: result.perSecond,
    p99Ms: result.latency.percentileMs(99),
    leaderUs,
    gatewayUs,
  };
}

function rowsOf(title: string, ways: readonly Way[], ofWays: readonly Sample[][]): string[][] {
  return ofWays.map((samples, at) => {
    const of = (figure: keyof Sample) => median(samples.map((sample) => sample[figure]));
    const shares = samples.map((sample, round) => sample.perSecond / ofWays[0]![round]!.perSecond);
    const rate = of('perSecond');
    return [
      at === 0 ? title : '',
      ways[at]!.title,
      rate < 100 ? rate.toPrecision(2) : perSecond(rate),
      median(shares).toFixed(2),
      ms(of('p99Ms')),
      of('leaderUs').toFixed(1),
      at === 0 ? '' : of('gatewayUs').toFixed(1),
    ];
  });
}
