import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { usageError } from '../../src/nodejs/exit.ts';
import { median } from '../measure/statistics.ts';
import { type Contender, startDkvs, startRedisWithWait } from '../peers/contenders.ts';
import { type BenchContext, type Benchmark, count } from '../runner/benchmark.ts';
import { perSecond, type Report, spread, table } from '../runner/report.ts';
import { missingRedisTools } from '../servers/redis.ts';
import { hasBullmq, PACKAGES } from './packages.ts';
import type { Result, Task } from './task.ts';

const BULLMQ = fileURLToPath(new URL('bullmq-program.js', import.meta.url));
const QUEUE = fileURLToPath(new URL('queue-program.js', import.meta.url));
const BACKLOG_PORTS = 60;

export const jobs: Benchmark = {
  name: 'jobs',
  summary: 'How fast are db.queue and BullMQ, compared with BullMQ on replicated Redis?',
  options: [
    count('jobs', 'N', 'jobs of a run', 10_000),
    count('concurrency', 'N', 'jobs that are added, or processed, at the same time', 50),
    count('rounds', 'N', 'runs with each server, by turns', 3),
    count('backlog', 'N', 'jobs that wait in db.queue, in a second cluster', 1_000_000),
  ],
  quick: { jobs: '1000', rounds: '1', backlog: '10000' },
  examples: ['--concurrency 1 --jobs 1000'],
  run: measure,
};

interface Row {
  readonly title: string;
  readonly contender: Contender;
  readonly program: string;
  /** What differs from the usual task. */
  readonly task: Partial<Task>;
  readonly results: Result[];
}

async function measure(context: BenchContext): Promise<Report> {
  const { progress, settings } = context;
  const jobCount = settings.count('jobs', 1, 1e7);
  const concurrency = settings.count('concurrency', 1, 10_000);
  const rounds = settings.count('rounds', 1, 1000);
  const backlog = settings.count('backlog', 1, 1e7);
  if (!hasBullmq()) {
    throw usageError('BullMQ is not installed', 'run `npm run packages -- --install`');
  }
  const missing = await missingRedisTools(['redis-server']);
  if (missing !== null) throw usageError(missing);
  const [dkvs, redis] = [await startDkvs(context), await startRedisWithWait(context)];
  // The backlog has a cluster of its own, because it makes every snapshot larger.
  const directory = join(context.directory, 'backlog');
  const crowded = await startDkvs({ ...context, directory, port: context.port + BACKLOG_PORTS });
  const row = (title: string, contender: Contender, program: string, task = {}): Row => ({
    title,
    contender,
    program,
    task,
    results: [],
  });
  const bullmq = row('BullMQ on DKVS', dkvs, BULLMQ);
  const own = row('db.queue', dkvs, QUEUE);
  const full = row(`db.queue, ${perSecond(backlog)} waiting`, crowded, QUEUE, { backlog });
  const rows = [
    bullmq,
    row(`BullMQ on ${redis.title}, WAIT 1`, redis, BULLMQ, { replicas: 1 }),
    row(`BullMQ on ${redis.title}, no WAIT`, redis, BULLMQ),
    own,
    full,
  ];
  for (let round = 1; round <= rounds; round++) {
    for (const { title, contender, program, task, results } of rows) {
      progress(`round ${round} of ${rounds}: ${title}`);
      const usual = { packages: PACKAGES, jobs: jobCount, concurrency, replicas: 0, backlog: 0 };
      const runAt = (port: number) => {
        // The servers of a system have consecutive ports.
        const pid = contender.pids()[port - contender.firstPort]!;
        const leaderPid = process.platform === 'linux' ? pid : null;
        return run(program, { ...usual, ...task, port, leaderPid });
      };
      results.push(await contender.run(runAt));
    }
  }
  const head = ['', 'added per second', 'processed per second', "leader's CPU per job, µs"];
  const shareOf = (one: Row) =>
    `${Math.round((100 * median(costs(one))) / median(costs(bullmq)))} %`;
  const comparison = () =>
    `A job of db.queue costs the leader ${shareOf(own)} of a BullMQ job, and ${shareOf(full)} with the backlog.`;
  return {
    lines: [
      `${perSecond(jobCount)} jobs that do nothing, ${concurrency} at a time: median (min-max)`,
      'Three servers of each system. Redis has appendfsync always; one WAIT per event-loop pass.',
      '',
      ...table(head, rows.map(cells)),
      ...(costs(own).length === 0 ? [] : ['', comparison()]),
    ],
    results: Object.fromEntries(rows.map(({ title, results }) => [title, results])),
    failures: [],
  };
}

const costs = ({ results }: Row): number[] =>
  results.flatMap(({ leaderMicroseconds }) => leaderMicroseconds ?? []);

function cells(row: Row): string[] {
  const columns = [
    row.results.map(({ addedPerSecond }) => addedPerSecond),
    row.results.map(({ processedPerSecond }) => processedPerSecond),
    costs(row),
  ];
  return [row.title, ...columns.map((all) => (all.length === 0 ? '' : spread(all, perSecond)))];
}

async function run(program: string, task: Task): Promise<Result> {
  const { stdout } = await promisify(execFile)(process.execPath, [program, JSON.stringify(task)]);
  return JSON.parse(stdout) as Result;
}
