import { Pipe } from '../load/pipe.ts';
import { peakResidentBytes, residentBytes } from '../measure/processes.ts';
import { type BenchContext, type Benchmark, count } from '../runner/benchmark.ts';
import { perSecond, type Report, table } from '../runner/report.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { dataBytesOf, guideBytes, mib, sendAll } from './one-node.ts';

const SIZES = 10;
const GROWTH = 1.4;

export interface Drift {
  /** How much is written of each size. */
  readonly megabytes: number;
  readonly firstBytes: number;
  /** One in so many values stays. */
  readonly keep: number;
}

export const USUAL_DRIFT: Drift = { megabytes: 100, firstBytes: 1000, keep: 100 };

export const drift: Benchmark = {
  name: 'memory drift',
  summary: 'Does a node stay within the memory of the guide while the sizes of values change?',
  options: [
    count('megabytes', 'MB', 'data that is written of each size', USUAL_DRIFT.megabytes),
    count('value', 'BYTES', 'first size of the values', USUAL_DRIFT.firstBytes),
    count('keep', 'N', 'all but every Nth value is deleted', USUAL_DRIFT.keep),
  ],
  quick: { megabytes: '2' },
  examples: ['--value 40000', '--keep 3'],
  run: (context) =>
    measureDrift(context, {
      megabytes: context.settings.count('megabytes', 1, 10_000),
      firstBytes: context.settings.count('value', 1, 200_000),
      keep: context.settings.count('keep', 1, 1_000_000),
    }),
};

export async function measureDrift(
  context: BenchContext,
  { firstBytes, keep, megabytes }: Drift,
): Promise<Report> {
  const cluster = await BenchCluster.start(context, { nodes: 1 });
  const { name } = await cluster.steady();
  const pid = cluster.pidOf(name);
  const pipe = await Pipe.open(cluster.portOf(name));
  context.onEnd(() => Promise.resolve(pipe.close()));
  const rounds = [];
  for (let round = 0; round < SIZES; round++) {
    const valueBytes = Math.round(firstBytes * GROWTH ** round);
    const keys = Math.ceil((megabytes * 1e6) / valueBytes);
    const value = 'v'.repeat(valueBytes);
    await sendAll(pipe, keys, (i) => `SET ${round}:${i} ${value}`);
    const filledBytes = await dataBytesOf(cluster);
    await sendAll(pipe, keys, (i) => (i % keep === 0 ? null : `DEL ${round}:${i}`));
    const keptBytes = await dataBytesOf(cluster);
    rounds.push({ valueBytes, filledBytes, keptBytes, residentBytes: residentBytes(pid) });
    context.progress(`values of ${valueBytes} bytes: measured`);
  }
  const peakBytes = peakResidentBytes(pid);
  const allowedBytes = guideBytes(Math.max(...rounds.map(({ filledBytes }) => filledBytes)));
  const verdict = `at most ${mib(peakBytes)} MiB resident; the guide asks for ${mib(allowedBytes)}`;
  const rows = rounds.map((one) => [
    perSecond(one.valueBytes),
    ...[one.filledBytes, one.keptBytes, one.residentBytes].map(mib),
  ]);
  return {
    lines: [
      `one node: ${megabytes} MB of each size are written, and all but one in ${keep} values deleted`,
      '',
      ...table(['value, bytes', 'data, MiB', 'after deleting', 'resident'], rows),
      '',
      verdict,
    ],
    results: { rounds, peakBytes, allowedBytes },
    failures: peakBytes > allowedBytes ? [verdict] : [],
  };
}
