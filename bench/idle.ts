import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { figureIn } from '../src/nodejs/memory/memory-limit.ts';
import { startEtcd } from './peers/contenders.ts';
import { type BenchContext, type Benchmark, count, flag, text } from './runner/benchmark.ts';
import { type Report, table } from './runner/report.ts';
import { checkOut, here } from './servers/checkout.ts';
import { BenchCluster } from './servers/cluster.ts';

export const idle: Benchmark = {
  name: 'idle',
  summary: 'How much CPU time does an idle node take, and how often does it wake up?',
  options: [
    count('seconds', 'S', 'duration of a round', 60),
    count('rounds', 'N', 'rounds; a new node still compiles its code', 4),
    text('against', 'COMMIT', 'also run this commit'),
    flag('etcd', 'also run etcd'),
  ],
  quick: { seconds: '1', rounds: '1' },
  examples: ['--etcd', '--against HEAD~1'],
  run: measure,
};

/** The sums of all threads. The times in `stat` are sampled, and too coarse for short wake-ups. */
function usageOf(pids: readonly number[]): { cpuNs: number; wakeUps: number } {
  const usage = { cpuNs: 0, wakeUps: 0 };
  for (const pid of pids) {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const read = (name: string) => readFileSync(`/proc/${pid}/task/${thread}/${name}`, 'latin1');
      usage.cpuNs += Number.parseInt(read('schedstat'), 10);
      usage.wakeUps += figureIn(read('status'), 'voluntary_ctxt_switches:') ?? 0;
    }
  }
  return usage;
}

async function startClusters(context: BenchContext): Promise<Map<string, readonly number[]>> {
  const { settings } = context;
  const commit = settings.has('against') ? settings.text('against') : null;
  const builds = commit ? [here, await checkOut(context, commit)] : [here];
  const clusters = new Map<string, readonly number[]>();
  for (const [at, { dkvs }] of builds.entries()) {
    const place = { directory: join(context.directory, `${at}`), port: context.port + 10 * at };
    const cluster = await BenchCluster.start(
      { ...context, ...place },
      { program: [process.execPath, dkvs] },
    );
    await cluster.steady();
    cluster.client.close();
    clusters.set(at === 0 ? here.title : commit!, cluster.pids);
  }
  if (settings.flag('etcd')) {
    const { pids, title } = await startEtcd(context);
    clusters.set(title, pids());
  }
  return clusters;
}

async function measure(context: BenchContext): Promise<Report> {
  const seconds = context.settings.count('seconds', 1, 86_400);
  const rounds = context.settings.count('rounds', 1, 1000);
  const clusters = [...(await startClusters(context))];
  const samples = [];
  for (let round = 1; round <= rounds; round++) {
    const before = clusters.map(([, pids]) => usageOf(pids));
    await sleep(1000 * seconds);
    for (const [at, [title, pids]] of clusters.entries()) {
      const after = usageOf(pids);
      const nodeSeconds = pids.length * seconds;
      const cpuPercent = (after.cpuNs - before[at]!.cpuNs) / 1e7 / nodeSeconds;
      const wakeUps = (after.wakeUps - before[at]!.wakeUps) / nodeSeconds;
      samples.push({ title, round, cpuPercent, wakeUps });
    }
  }
  const rows = samples.map(({ cpuPercent, round, title, wakeUps }) => [
    title,
    `${round}`,
    cpuPercent.toFixed(2),
    wakeUps.toFixed(0),
  ]);
  const lines = [
    `The mean of three nodes, in rounds of ${seconds} s. All clusters run side by side.`,
    ...table(['cluster', 'round', '% of a core', 'wake-ups/s'], rows),
  ];
  return { lines, results: { samples }, failures: [] };
}
