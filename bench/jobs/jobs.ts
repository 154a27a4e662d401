import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { usageError } from '../../src/host/exit.ts';
import { type Contender, startDkvs, startRedisWithWait } from '../peers/contenders.ts';
import { type BenchContext, type Benchmark, count } from '../runner/benchmark.ts';
import { perSecond, type Report, spread, table } from '../runner/report.ts';
import { missingRedisTools } from '../servers/redis.ts';
import type { Result, Task } from './program.ts';

const PROGRAM = fileURLToPath(new URL('program.js', import.meta.url));
const PACKAGES = fileURLToPath(new URL('../../packages/', import.meta.url));

export const jobs: Benchmark = {
  name: 'jobs',
  summary: 'How many jobs per second does BullMQ handle, compared with replicated Redis?',
  options: [
    count('jobs', 'N', 'jobs of a run', 10_000),
    count('concurrency', 'N', 'jobs that are added, or processed, at the same time', 50),
    count('rounds', 'N', 'runs with each server, by turns', 3),
  ],
  quick: { jobs: '1000', rounds: '1' },
  examples: ['--concurrency 1 --jobs 1000'],
  run: measure,
};

interface Row {
  readonly title: string;
  readonly contender: Contender;
  readonly replicas: number;
  readonly results: Result[];
}

async function measure(context: BenchContext): Promise<Report> {
  const { progress, settings } = context;
  const jobCount = settings.count('jobs', 1, 1e7);
  const concurrency = settings.count('concurrency', 1, 10_000);
  const rounds = settings.count('rounds', 1, 1000);
  if (!existsSync(join(PACKAGES, 'node_modules', 'bullmq'))) {
    throw usageError('BullMQ is not installed', 'run `npm run packages -- --install`');
  }
  const missing = await missingRedisTools(['redis-server']);
  if (missing !== null) throw usageError(missing);
  const [dkvs, redis] = [await startDkvs(context), await startRedisWithWait(context)];
  const rows: readonly Row[] = [
    { title: dkvs.title, contender: dkvs, replicas: 0, results: [] },
    { title: `${redis.title}, WAIT 1`, contender: redis, replicas: 1, results: [] },
    { title: `${redis.title}, no WAIT`, contender: redis, replicas: 0, results: [] },
  ];
  for (let round = 1; round <= rounds; round++) {
    for (const { title, contender, replicas, results } of rows) {
      progress(`round ${round} of ${rounds}: ${title}`);
      const task = { packages: PACKAGES, jobs: jobCount, concurrency, replicas };
      results.push(await contender.run((port) => run({ ...task, port })));
    }
  }
  const cells = ({ title, results }: Row) => [
    title,
    ...(['addedPerSecond', 'processedPerSecond'] as const).map((field) =>
      spread(
        results.map((result) => result[field]),
        perSecond,
      ),
    ),
  ];
  return {
    lines: [
      `${perSecond(jobCount)} jobs that do nothing, ${concurrency} at a time: median (min-max)`,
      'Three servers of each system. Redis has appendfsync always; WAIT follows each script.',
      '',
      ...table(['', 'added per second', 'processed per second'], rows.map(cells)),
    ],
    results: Object.fromEntries(rows.map(({ title, results }) => [title, results])),
    failures: [],
  };
}

async function run(task: Task): Promise<Result> {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, JSON.stringify(task)]);
  return JSON.parse(stdout) as Result;
}
