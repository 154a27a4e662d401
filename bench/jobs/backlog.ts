import process from 'node:process';
import { usageError } from '../../src/nodejs/exit.ts';
import { costOf, cpuMs, peakResidentBytes, residentBytes } from '../measure/processes.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { perSecond, type Report, table } from '../runner/report.ts';
import { checkOut, here } from '../servers/checkout.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { startGateway } from '../servers/gateway.ts';
import { BullQueue } from './bull-queue.ts';
import { hasBullmq } from './packages.ts';
import { type Pause, pauseIn } from './pauses.ts';

const MIB = 2 ** 20;
const LOG_PAUSES = new URL('log-pauses.js', import.meta.url);
const GATEWAY_PORT = 50;

export const backlog: Benchmark = {
  name: 'jobs backlog',
  summary: 'How much memory does a backlog of BullMQ take, and how long does it pause the nodes?',
  options: [
    count('jobs', 'N', 'jobs of 1 kB; fewer if the memory is full before', 850_000),
    count(
      'worked',
      'N',
      'jobs that BullMQ adds and works off; scripts copy and remove the others',
      5000,
    ),
    count('nodes', 'N', 'members of the cluster', 3),
    text('memory', 'SIZE', 'the memory limit of each node', '2560mb'),
    text('commit', 'COMMIT', 'run the nodes of this commit instead of this tree'),
  ],
  quick: { jobs: '10000', worked: '1000' },
  examples: ['--commit d6061f4f', '--worked 850000', '--nodes 1 --memory 1536mb --jobs 2000000'],
  run: measure,
};

/** Each figure is that of the node with the highest. */
interface Phase {
  readonly title: string;
  readonly jobs: number;
  readonly cpuMs: number;
  readonly dataBytes: number;
  readonly estimatedBytes: number;
  readonly residentBytes: number;
  readonly peakBytes: number;
  readonly pause: Pause;
  readonly elections: number;
}

const ROWS: readonly (readonly [string, (phase: Phase) => number])[] = [
  ['jobs', ({ jobs }) => jobs],
  ['CPU time per job, µs', (phase) => (1000 * phase.cpuMs) / Math.max(1, phase.jobs)],
  ['keys and values afterwards, MiB', ({ dataBytes }) => dataBytes / MIB],
  ['share of the data budget, MiB', ({ estimatedBytes }) => estimatedBytes / MIB],
  ['resident, MiB', (phase) => phase.residentBytes / MIB],
  ['resident at the peak, MiB', ({ peakBytes }) => peakBytes / MIB],
  ['longest pause, ms of wall time', ({ pause }) => pause.wallMs],
  ['longest pause, ms of CPU time, main thread', ({ pause }) => pause.mainMs],
  ['longest pause, ms of CPU time, all threads', ({ pause }) => pause.allMs],
  ['elections', ({ elections }) => elections],
];

async function measure(context: BenchContext): Promise<Report> {
  const { onEnd, progress, settings } = context;
  const jobsMax = settings.count('jobs', 1, 1e8);
  const workedMax = settings.count('worked', 1, 1e8);
  const nodes = settings.count('nodes', 1, 7);
  const limit = settings.text('memory');
  if (process.platform !== 'linux') throw usageError('this benchmark needs Linux');
  if (!hasBullmq()) {
    throw usageError('BullMQ is not installed', 'run `npm run packages -- --install`');
  }
  const { dkvs, title: build } = settings.has('commit')
    ? await checkOut(context, settings.text('commit'))
    : here;
  const pauses: Pause[] = [];
  const cluster = await BenchCluster.start(context, {
    nodes,
    program: [process.execPath, `--import=${LOG_PAUSES}`, dkvs],
    flags: () => [`--memory-limit=${limit}`],
    onLogLine(_name, line) {
      const pause = pauseIn(line);
      if (pause !== null) pauses.push(pause);
    },
  });
  const port = context.port + GATEWAY_PORT;
  await startGateway(context, port, cluster.supervisor.addresses);
  const queue = new BullQueue(port);
  onEnd(async () => queue.disconnect());

  const phase = async (title: string, work: () => Promise<number>): Promise<Phase> => {
    progress(title);
    const { term } = await cluster.steady();
    pauses.length = 0;
    const { costs, result: jobs } = await costOf(cluster.pids, work);
    const leader = await cluster.steady();
    const longest = (time: keyof Pause) => Math.max(0, ...pauses.map((pause) => pause[time]));
    progress(`${title}: ${jobs} jobs; pauses of up to ${Math.round(longest('mainMs'))} ms of CPU`);
    return {
      title,
      jobs,
      cpuMs: Math.max(...costs.map(cpuMs)),
      ...(await queue.memory()),
      residentBytes: Math.max(...cluster.pids.map(residentBytes)),
      peakBytes: Math.max(...cluster.pids.map(peakResidentBytes)),
      pause: { wallMs: longest('wallMs'), mainMs: longest('mainMs'), allMs: longest('allMs') },
      elections: leader.term! - term!,
    };
  };
  const added = await phase('fill', async () => {
    await queue.add(Math.min(workedMax, jobsMax));
    return await queue.copyUpTo(jobsMax);
  });
  const worked = await phase('work', () => queue.work(Math.min(workedMax, added.jobs)));
  const removed = await phase('remove', () => queue.removeAll());
  const phases = [added, worked, removed];
  const lost = added.jobs - worked.jobs - removed.jobs;
  return {
    lines: [
      `BullMQ jobs of 1 kB, through a gateway. Nodes: ${nodes} of ${build}, with ${limit} each.`,
      'BullMQ adds and works off the jobs of the middle column; scripts copy and remove the others.',
      "Each figure is the highest of all nodes. A pause's CPU time includes the rest of its turn.",
      '',
      ...table(
        ['', ...phases.map(({ title }) => title)],
        ROWS.map(([title, of]) => [title, ...phases.map(of).map(perSecond)]),
      ),
    ],
    results: { phases },
    failures: lost === 0 ? [] : [`${lost} more jobs were added than were taken or removed`],
  };
}
