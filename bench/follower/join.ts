import { Histogram } from '../load/histogram.ts';
import { fill, runLoad } from '../load/load.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count } from '../runner/benchmark.ts';
import { ms, perSecond, type Report, spread, table } from '../runner/report.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { NewNode } from '../servers/new-node.ts';

const CLIENTS = 16;
const VALUE_BYTES = 64 * 1024;
/** A join is measured in pieces of this length, as long as it takes. */
const PIECE_S = 5;

export const join: Benchmark = {
  name: 'follower join',
  summary: 'What do clients notice when a new node joins and copies all data?',
  options: [
    count('megabytes', 'N', 'data in the cluster', 1000),
    count('rounds', 'N', 'nodes that join, one after the other', 3),
    count('rate', 'N', 'SETs per second', 200),
    count('seconds', 'S', 'duration of each measurement before and after', 20),
  ],
  quick: { megabytes: '100', rounds: '1', seconds: '5' },
  examples: ['--megabytes 4000 --rounds 1'],
  run: measure,
};

interface Joined {
  /** From the start of the process until it has a vote. */
  readonly seconds: number;
  /** Before the node joins, while it copies the data, and after it has left again. */
  readonly p99Ms: readonly [number, number, number];
}

async function measure(context: BenchContext): Promise<Report> {
  const { progress, settings } = context;
  const megabytes = settings.count('megabytes', 1, 100_000);
  const rounds = settings.count('rounds', 1, 100);
  const order = {
    connections: CLIENTS,
    ratePerSecond: settings.count('rate', 1, 100_000),
    keys: 1000,
    firstKey: 0,
  };
  const seconds = settings.count('seconds', 1, 3600);
  const cluster = await BenchCluster.start(context);
  const keys = Math.ceil((megabytes * 1e6) / VALUE_BYTES);
  await cluster.run((port) => fill(context, port, keys, VALUE_BYTES));
  // The load has keys of its own, so that the data keeps its size.
  const load = async (seconds: number) => {
    const { name } = await cluster.steady();
    return (await runLoad(context, { ...order, port: cluster.portOf(name), seconds })).latency;
  };
  await load(3);
  const found: Joined[] = [];
  let before = await load(seconds);
  for (let round = 1; round <= rounds; round++) {
    const node = new NewNode(context, cluster, round);
    const begunAtMs = performance.now();
    await node.start();
    const during = new Histogram();
    while (!(await node.isVoter())) during.add((await load(PIECE_S)).data);
    const joinedS = (performance.now() - begunAtMs) / 1000;
    await node.leave();
    const after = await load(seconds);
    const p99Ms = [before, during, after].map((latency) => latency.percentileMs(99));
    found.push({ seconds: joinedS, p99Ms: p99Ms as [number, number, number] });
    progress(
      `${round}/${rounds}: joined in ${joinedS.toFixed(0)} s; p99 ${p99Ms.map(ms).join(', ')} ms`,
    );
    before = after;
  }
  return report(found, megabytes, order.ratePerSecond);
}

function report(found: readonly Joined[], megabytes: number, rate: number): Report {
  const ratios = found.map(({ p99Ms: [before, during, after] }) => (2 * during) / (before + after));
  const ratio = median(ratios);
  const of = (at: 0 | 1 | 2) =>
    spread(
      found.map(({ p99Ms }) => p99Ms[at]),
      ms,
    );
  return {
    lines: [
      `three nodes with ${perSecond(megabytes)} MB in values of ${VALUE_BYTES / 1024} KiB, and ${perSecond(rate)} SETs`,
      'per second; a new node joins on the same machine, and leaves again',
      'p99 in ms since a SET was due; the ratio is to the mean of before and after: median (min-max)',
      '',
      ...table(
        ['nodes that joined', 'seconds', 'before', 'while it copies', 'after', 'ratio'],
        [
          [
            `${found.length}`,
            spread(
              found.map(({ seconds }) => seconds),
              (value) => value.toFixed(0),
            ),
            of(0),
            of(1),
            of(2),
            spread(ratios, (value) => value.toFixed(2)),
          ],
        ],
      ),
    ],
    results: { joined: found, ratio },
    failures: [],
  };
}
