// The run behind docs/reference/replication-cost.md. steps.ts lists what is measured, systems.ts
// starts it, and measure.ts warms it up and loads it.

import { usageError } from '../../src/nodejs/exit.ts';
import { VALUE_BYTES } from '../load/load.ts';
import { type BenchContext, type Benchmark, count, text } from '../runner/benchmark.ts';
import { growing } from '../runner/lists.ts';
import { perSecond, type Report } from '../runner/report.ts';
import { missingRedisTools } from '../servers/redis.ts';
import { RunningSystems } from './measure.ts';
import { type Asked, type Heat, reportOf, titleOf } from './report.ts';
import {
  DEFAULT_STEPS,
  FLOOR,
  namesOf,
  OTHER_STEPS,
  REDIS_STEPS,
  type Step,
  stepsOf,
  THREE_NODES,
} from './steps.ts';

const PIPELINE = 16;

export const replication: Benchmark = {
  name: 'replication',
  summary: 'What do syncing, more nodes, TLS, distance and each read level cost?',
  options: [
    text(
      'servers',
      'NAME,…',
      `what is measured; also ${namesOf(OTHER_STEPS)}`,
      namesOf(DEFAULT_STEPS),
    ),
    text('clients', 'N,N,…', 'numbers of clients, increasing', '1,64'),
    count('rounds', 'N', 'measurements of each server', 3),
    // The median of short rounds can leave out snapshots and full collections.
    count('seconds', 'S', 'duration of a measurement', 10),
    count('bytes', 'N', 'length of the values', VALUE_BYTES),
  ],
  quick: { rounds: '1', seconds: '1' },
  examples: [
    '--servers floor,3 --rounds 9',
    '--servers 1,3,5,7 --clients 64',
    '--servers 3,redis,replicas,wait',
    '--bytes 4096',
  ],
  savesJson: true,
  run: measureAll,
};

async function measureAll(context: BenchContext): Promise<Report> {
  const { settings, progress } = context;
  const asked: Asked = {
    rounds: settings.count('rounds', 1, 1000),
    seconds: settings.count('seconds', 1, 600),
    valueBytes: settings.count('bytes', 1, 2 ** 20),
  };
  const clients = growing(settings.text('clients'), '--clients');
  const steps = await installedSteps(context, stepsOf(settings.text('servers')));
  const heats = heatsOf(steps, clients);
  const systems = await RunningSystems.start(context, steps, asked.valueBytes);
  for (let round = 1; round <= asked.rounds; round++) {
    for (const heat of heats) {
      const turns = [...heat.runs];
      for (const [step, runs] of round % 2 === 1 ? turns : turns.toReversed()) {
        const run = await systems.measure(step, heat, asked.seconds);
        runs.push(run);
        progress(
          `round ${round}: ${step.title}, ${titleOf(heat)}: ${perSecond(run.perSecond)} / s`,
        );
      }
    }
  }
  const report = reportOf(heats, asked);
  const notes = [...systems.newLeaders].map(
    ({ title }) => `${title}: the leader changed after the warm-up, so the figures may be too slow`,
  );
  return { ...report, lines: [...report.lines, ...notes] };
}

/** Leaves out the steps of Redis if it isn't installed. @throws CliError if no step is left. */
async function installedSteps(
  { progress }: BenchContext,
  steps: readonly Step[],
): Promise<readonly Step[]> {
  const others = steps.filter((step) => !REDIS_STEPS.includes(step));
  const missing = others.length < steps.length ? await missingRedisTools(['redis-server']) : null;
  if (missing === null) return steps;
  if (others.length === 0) throw usageError(`nothing to measure: ${missing}`);
  progress(`without Redis: ${missing}`);
  return others;
}

/** Every step with each number of clients. The floor and three nodes also get pipelines. */
function heatsOf(steps: readonly Step[], clients: readonly number[]): readonly Heat[] {
  const heat = (its: readonly Step[], count: number, pipeline: number): Heat => ({
    clients: count,
    pipeline,
    runs: new Map(its.map((step) => [step, []])),
  });
  const heats = clients.map((count) => heat(steps, count, 1));
  const pair = [FLOOR, THREE_NODES];
  if (!pair.every((step) => steps.includes(step))) return heats;
  return [...heats, heat(pair, clients.at(-1)!, PIPELINE)];
}
