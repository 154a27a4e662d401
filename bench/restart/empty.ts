import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { localMembers } from '../../src/cli/local/local-ports.ts';
import { Supervisor } from '../../src/cli/local/supervisor.ts';
import { cpuMs, parseChildren, processStats } from '../measure/processes.ts';
import { median } from '../measure/statistics.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { ms, type Report, spread, table } from '../runner/report.ts';
import { type Checkout, checkOut, here } from '../servers/checkout.ts';
import { BenchCluster } from '../servers/cluster.ts';

/** Distance between the ports of the restarted nodes. */
const NODE_PORTS = 10;

export const start: Benchmark = {
  name: 'restart empty',
  summary: 'How long does a node take until it is ready, and a command until it has ended?',
  options: [
    text('against', 'COMMIT', 'also measure another commit'),
    count('rounds', 'N', 'starts of each program', 15),
    count('busy', 'N', 'busy processes beside a second measurement; 0 for none', 4),
  ],
  quick: { rounds: '3', busy: '0' },
  examples: ['--against HEAD~5', '--busy 0 --rounds 50'],
  run: measure,
};

/** What is started. Its runs take turns with those of the others. */
interface Program {
  readonly title: string;
  /** Runs it once. */
  readonly run: () => Promise<Start>;
}

interface Start {
  readonly elapsedMs: number;
  readonly processorMs: number;
}

interface Measured {
  readonly busy: number;
  readonly title: string;
  readonly starts: readonly Start[];
}

async function measure(context: BenchContext): Promise<Report> {
  const { settings, progress } = context;
  const rounds = settings.count('rounds', 1, 1000);
  const busy = settings.count('busy', 0, 1000);
  const against = settings.has('against')
    ? await checkOut(context, settings.text('against'))
    : null;
  const builds = against === null ? [here] : [{ ...against, title: 'before' }, here];
  const programs = await programsOf(context, builds);
  const measured: Measured[] = [];
  for (const beside of busy === 0 ? [0] : [0, busy]) {
    const stop = occupy(context, beside);
    progress(beside === 0 ? 'without other load' : `beside ${beside} busy processes`);
    const starts = programs.map((): Start[] => []);
    // The first round fills the caches of the system.
    for (let round = 0; round <= rounds; round++) {
      for (const [i, program] of programs.entries()) {
        const start = await program.run();
        if (round > 0) starts[i]!.push(start);
      }
    }
    await stop();
    programs.forEach(({ title }, i) => {
      measured.push({ busy: beside, title, starts: starts[i]! });
    });
  }
  return report(measured, rounds, against);
}

async function programsOf(
  context: BenchContext,
  builds: readonly Checkout[],
): Promise<readonly Program[]> {
  const asked = await BenchCluster.start(context, { nodes: 1 });
  await asked.client.command(['SET', 'greeting', 'hello']);
  const get = ['get', 'greeting', '--connect', asked.addressOf('n1')];
  return [
    { title: 'node -e 0', run: () => runToEnd(['-e', '0']) },
    ...builds.map(({ dkvs, title }) => ({
      title: `dkvs get, ${title}`,
      run: () => runToEnd([dkvs, ...get]),
    })),
    ...builds.map(({ dkvs, title }, i) => {
      const supervisor = new Supervisor({
        members: localMembers(context.port + (i + 1) * NODE_PORTS, 1),
        directory: `${context.directory}/build-${i}`,
        program: [process.execPath, dkvs],
      });
      context.onEnd(() => supervisor.killAll());
      return { title: `node ready, ${title}`, run: () => restart(supervisor) };
    }),
  ];
}

/** Runs a program of Node.js until it has exited. */
async function runToEnd(args: readonly string[]): Promise<Start> {
  const before = childrenMs();
  const begunAtMs = performance.now();
  const code = await new Promise((resolve, reject) => {
    spawn(process.execPath, args, { stdio: 'ignore' }).on('error', reject).on('exit', resolve);
  });
  const elapsedMs = performance.now() - begunAtMs;
  if (code !== 0) throw new Error(`node ${args.join(' ')}: exit code ${code}`);
  return { elapsedMs, processorMs: childrenMs() - before };
}

/** Starts a node until it is ready, and kills it. Its data stays, so later starts are restarts. */
async function restart(supervisor: Supervisor): Promise<Start> {
  const [member] = supervisor.members;
  const begunAtMs = performance.now();
  await supervisor.start(member!.name);
  const elapsedMs = performance.now() - begunAtMs;
  const processorMs = cpuMs(processStats(supervisor.pid(member!.name)!));
  await supervisor.kill(member!.name);
  return { elapsedMs, processorMs };
}

/** Processor time of all processes that this one has started and that have exited. */
function childrenMs(): number {
  return cpuMs(parseChildren(readFileSync('/proc/self/stat', 'latin1')));
}

/** Starts processes that never rest. @returns what ends them. */
function occupy({ onEnd }: BenchContext, processes: number): () => Promise<void> {
  const children = Array.from({ length: processes }, () => {
    return spawn(process.execPath, ['-e', 'for (;;);'], { stdio: 'ignore' });
  });
  const stop = async () => {
    for (const child of children) {
      if (child.exitCode !== null || child.signalCode !== null) continue;
      const ended = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGKILL');
      await ended;
    }
  };
  onEnd(stop);
  return stop;
}

function report(measured: readonly Measured[], rounds: number, against: Checkout | null): Report {
  const rows = measured.map(({ busy, title, starts }) => [
    busy === 0 ? title : `${title}, beside ${busy} busy processes`,
    spread(
      starts.map(({ elapsedMs }) => elapsedMs),
      ms,
    ),
    // The kernel counts in steps of 10 ms, so the mean says more than the median.
    ms(starts.reduce((sum, { processorMs }) => sum + processorMs, 0) / starts.length),
  ]);
  return {
    lines: [
      ...(against === null ? [] : [`before: ${against.title}`]),
      `${rounds} starts of each program, which take turns; milliseconds: median (min-max)`,
      '',
      ...table(['', 'elapsed', 'processor time, mean'], rows),
    ],
    results: {
      rounds,
      against: against?.title ?? null,
      measured: measured.map(({ busy, title, starts }) => ({
        busy,
        title,
        medianMs: median(starts.map(({ elapsedMs }) => elapsedMs)),
        starts,
      })),
    },
    failures: [],
  };
}
