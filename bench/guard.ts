import { execFileSync } from 'node:child_process';
import process from 'node:process';
import { usageError } from '../src/nodejs/exit.ts';
import { fill, type LoadOrder, runClean, VALUE_BYTES } from './load/load.ts';
import { warmUp } from './load/warm-up.ts';
import { changeOf, type Interval, medianInterval } from './measure/confidence.ts';
import { canCountInstructions, countInstructions } from './measure/instructions.ts';
import { costOf, cpuMs } from './measure/processes.ts';
import { median } from './measure/statistics.ts';
import { type BenchContext, type Benchmark, count, flag, text } from './runner/benchmark.ts';
import { ms, perSecond, type Report, roundsOf, table } from './runner/report.ts';
import { inScope } from './runner/undo.ts';
import { type Checkout, checkOut, here } from './servers/checkout.ts';
import { BenchCluster } from './servers/cluster.ts';
import { visit } from './servers/visitor.ts';

const KEYS = 100_000;
/** Before each measurement, so that V8 also optimizes the code that only this case runs. */
const WARM_UP_SECONDS = 1;
const CONFIDENCE = 0.95;
/** Distance between the ports of the two clusters. */
const AGAINST_PORTS = 20;
const HTTP_PORTS = 40;

interface Case extends Pick<LoadOrder, 'connections' | 'pipeline' | 'getPercent'> {
  readonly title: string;
  readonly firstCommand?: readonly string[];
}

const indexReads = { pipeline: 1, getPercent: 100, firstCommand: ['READS', 'index'] };

const CASES: readonly Case[] = [
  { title: 'SET -c 1', connections: 1, pipeline: 1, getPercent: 0 },
  { title: 'SET -c 64', connections: 64, pipeline: 1, getPercent: 0 },
  { title: 'SET -c 64 -P 16', connections: 64, pipeline: 16, getPercent: 0 },
  { title: 'GET -c 64', connections: 64, pipeline: 1, getPercent: 100 },
  { title: 'GET index -c 64', connections: 64, ...indexReads },
  { title: 'GET index -c 1', connections: 1, ...indexReads },
];

export const guard: Benchmark = {
  name: 'guard',
  summary: 'Has the working tree become faster or slower than another commit?',
  options: [
    text('against', 'COMMIT', 'commit to compare with; `.` is the working tree', 'HEAD~1'),
    text('node', 'FILE', 'run the working tree with this Node.js'),
    text('only', 'PATTERN', 'only the cases whose names match this regular expression'),
    count('rounds', 'N', 'pairs of new clusters; at least 6 for a confidence of 95 %', 8),
    count('seconds', 'S', 'duration of a measurement', 2),
    flag('together', 'load both clusters at the same time, for a machine whose speed varies'),
    flag(
      'watched',
      'the live page of the working tree is open, and its metrics are read every second',
    ),
  ],
  quick: { rounds: '2', seconds: '1' },
  examples: [
    '--against HEAD~5',
    '--against HEAD --together',
    '--against HEAD --watched',
    '--against . --node /opt/node-26/bin/node --only SET',
    '--against main --rounds 12 --seconds 4',
  ],
  run: compare,
};

/** One load on one cluster. */
interface Run {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Per command, all nodes together. */
  readonly cpuUs: number;
  readonly leaderCpuUs: number;
  /** Null if perf can't count them. */
  readonly instructions: number | null;
}

const SIDES = ['before', 'after'] as const;
type Side = (typeof SIDES)[number];

/**
 * Two runs, one directly after the other. With `--together` they share the cores, so each is slower than
 * alone, but whatever else slows the machine affects both alike.
 */
type Pair = Readonly<Record<Side, Run>>;

async function compare(context: BenchContext): Promise<Report> {
  const { settings, progress } = context;
  const rounds = settings.count('rounds', 1, 1000);
  const seconds = settings.count('seconds', 1, 600);
  const isTogether = settings.flag('together');
  const only = new RegExp(settings.has('only') ? settings.text('only') : '');
  const cases = CASES.filter(({ title }) => only.test(title));
  if (cases.length === 0) throw usageError(`--only ${only.source} matches no case`);
  const commit = settings.text('against');
  if (commit !== '.') progress(`building ${commit}`);
  const against = commit === '.' ? here : await checkOut(context, commit);
  const counts = await canCountInstructions();
  const pairs = new Map(cases.map((one) => [one, [] as Pair[]]));
  for (let round = 0; round < rounds; round++) {
    progress(`round ${round + 1} of ${rounds}`);
    // New processes in each round, because V8 optimizes the same code differently each time.
    await inScope(context, `round-${round}`, async (inner) => {
      const clusters = await startBoth(inner, against);
      for (const [one, all] of pairs) {
        const runs: Partial<Record<Side, Run>> = {};
        const measureSide = async (side: Side) => {
          runs[side] = await measure(inner, clusters[side], one, { seconds, counts });
        };
        const order = round % 2 === 0 ? SIDES : SIDES.toReversed();
        if (isTogether) await Promise.all(order.map(measureSide));
        else for (const side of order) await measureSide(side);
        all.push(runs as Pair);
      }
    });
  }
  const node = nodeOf(context, 'after');
  const version = execFileSync(node, ['--version'], { encoding: 'utf8' }).trim();
  const after = version === process.version ? '' : `; after: with Node ${version.slice(1)}`;
  return report(against.title + after, pairs, counts, { rounds, seconds, isTogether });
}

const nodeOf = ({ settings }: BenchContext, side: Side): string =>
  side === 'after' && settings.has('node') ? settings.text('node') : process.execPath;

/** Both clusters run all the time. The idle one only sends heartbeats. */
async function startBoth(
  context: BenchContext,
  against: Checkout,
): Promise<Readonly<Record<Side, BenchCluster>>> {
  const http = context.port + HTTP_PORTS;
  const isWatched = context.settings.flag('watched');
  const start = async ({ dkvs }: Checkout, side: Side, port: number) => {
    const place = { ...context, directory: `${context.directory}/${side}`, port };
    const hasPage = isWatched && side === 'after';
    const cluster = await BenchCluster.start(place, {
      program: [nodeOf(context, side), dkvs],
      flags: ({ name }) => (hasPage && name === 'n1' ? [`--http=${http}`] : []),
    });
    await cluster.run((port) => fill(context, port, KEYS, VALUE_BYTES));
    await cluster.run((port) => warmUp(context, { port, keys: KEYS }));
    if (hasPage) await visit(context, http);
    return cluster;
  };
  const [before, after] = await Promise.all([
    start(against, 'before', context.port + AGAINST_PORTS),
    start(here, 'after', context.port),
  ]);
  return { before, after };
}

function measure(
  context: BenchContext,
  cluster: BenchCluster,
  one: Case,
  how: { readonly seconds: number; readonly counts: boolean },
): Promise<Run> {
  return cluster.run((port) => measureAt(context, cluster, port, one, how));
}

async function measureAt(
  context: BenchContext,
  cluster: BenchCluster,
  port: number,
  { connections, pipeline, getPercent, firstCommand = [] }: Case,
  { seconds, counts }: { readonly seconds: number; readonly counts: boolean },
): Promise<Run> {
  const order = { port, keys: KEYS, connections, pipeline, getPercent, firstCommand };
  await runClean(context, { ...order, seconds: WARM_UP_SECONDS });
  const { pids } = cluster;
  const load = () => runClean(context, { ...order, seconds });
  const { result, costs } = await costOf(pids, async () =>
    counts
      ? await countInstructions(context, pids, load)
      : { result: await load(), instructions: null },
  );
  const { requests, latency } = result.result;
  const cpu = costs.map((cost) => (cpuMs(cost) * 1000) / requests);
  return {
    perSecond: result.result.perSecond,
    p50Ms: latency.percentileMs(50),
    p99Ms: latency.percentileMs(99),
    cpuUs: cpu.reduce((sum, one) => sum + one, 0),
    leaderCpuUs: cpu[cluster.names.findIndex((name) => cluster.portOf(name) === port)]!,
    instructions: result.instructions === null ? null : result.instructions / requests,
  };
}

/** The measures, and which direction is better. */
const measures: readonly {
  readonly title: string;
  readonly of: (run: Run) => number | null;
  readonly format: (value: number) => string;
  readonly better: 'less' | 'more';
}[] = [
  { title: 'CPU µs, all', of: (run) => run.cpuUs, format: (n) => n.toFixed(1), better: 'less' },
  {
    title: 'CPU µs, leader',
    of: (run) => run.leaderCpuUs,
    format: (n) => n.toFixed(1),
    better: 'less',
  },
  { title: 'instructions', of: (run) => run.instructions, format: perSecond, better: 'less' },
  { title: 'commands / s', of: (run) => run.perSecond, format: perSecond, better: 'more' },
  { title: 'p50 ms', of: (run) => run.p50Ms, format: ms, better: 'less' },
  { title: 'p99 ms', of: (run) => run.p99Ms, format: ms, better: 'less' },
];

interface Compared {
  readonly case: string;
  readonly measure: string;
  readonly before: number;
  readonly after: number;
  /** After divided by before, for each pair. */
  readonly ratio: Interval;
  readonly verdict: string;
}

function report(
  against: string,
  pairs: ReadonlyMap<Case, readonly Pair[]>,
  counts: boolean,
  {
    rounds,
    seconds,
    isTogether,
  }: { readonly rounds: number; readonly seconds: number; readonly isTogether: boolean },
): Report {
  const compared = [...pairs].flatMap(([one, all]) => compareCase(one.title, all));
  const rows = compared.map((one) => {
    const { format } = measures.find(({ title }) => title === one.measure)!;
    const { ratio } = one;
    return [
      `${one.case}: ${one.measure}`,
      format(one.before),
      format(one.after),
      ratio.median.toFixed(3),
      `${ratio.low.toFixed(3)}-${ratio.high.toFixed(3)}`,
      one.verdict,
    ];
  });
  const confidence = compared[0]!.ratio.confidence;
  const isSure = confidence >= CONFIDENCE;
  return {
    lines: [
      `before: ${against}`,
      `${roundsOf(rounds, seconds)}, each with a new pair of clusters that ${isTogether ? 'run at once' : 'take turns'}; medians, and the`,
      `interval of the median ratio with a confidence of ${(confidence * 100).toFixed(1)} %` +
        (isSure ? '' : ': TOO FEW ROUNDS'),
      ...(counts ? [] : ["instructions: perf can't count them on this machine"]),
      '',
      ...table(['', 'before', 'after', 'after / before', 'interval', ''], rows),
      '',
      `by chance, ${(rows.length * (1 - confidence)).toFixed(1)} of ${rows.length} lines would show a change ` +
        'between two equal trees',
    ],
    results: { against, rounds, compared },
    failures: [],
  };
}

/** One result for each measure that both runs have. */
export function compareCase(title: string, pairs: readonly Pair[]): readonly Compared[] {
  return measures.flatMap(({ title: measured, of, better }) => {
    const values = (side: Side) => pairs.map((pair) => of(pair[side]));
    const [before, after] = [values('before'), values('after')];
    if (!before.every((value) => value !== null) || !after.every((value) => value !== null))
      return [];
    const ratios = after.map((value, i) => value / before[i]!);
    const ratio = medianInterval(ratios, CONFIDENCE);
    return [
      {
        case: title,
        measure: measured,
        before: median(before),
        after: median(after),
        ratio,
        verdict: verdictOf(ratio, better),
      },
    ];
  });
}

function verdictOf(ratio: Interval, better: 'less' | 'more'): string {
  const change = changeOf(ratio);
  if (ratio.confidence < CONFIDENCE) return 'too few rounds';
  if (change === 'none') return 'no change';
  const percent = Math.abs(ratio.median - 1) * 100;
  return `${change === better ? 'better' : 'WORSE'} by ${percent.toFixed(1)} %`;
}
