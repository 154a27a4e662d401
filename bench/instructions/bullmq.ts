// The commands that BullMQ sends for a job, with the scripts of the installed package.

import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import type { Case, Command } from './cases.ts';

const PREFIX = 'bull:work:';
/** The ids of the jobs repeat after this many. */
const JOBS = 512;
/** The jobs that are in the queue between two operations. One of them is active. */
const BACKLOG = 50;
const TIME_MS = Date.UTC(2030, 0);
const LOCK = { token: 'ef6e9617-964d-458a-9f85-2c628ebde895:0', lockDuration: 3_600_000 };
const FINISH_OPTIONS = {
  ...LOCK,
  ...{ keepJobs: { count: 0 }, attempts: 0, maxMetricsSize: '' },
  ...{ fpof: false, cpof: false, idof: false, rdof: false },
};
const ADD_KEYS = 'wait paused meta id completed delayed active events marker';
const WORKER_KEYS = 'wait active prioritized events stalled limiter delayed paused meta pc';

const idOf = (n: number): string => `job-${n % JOBS}`;

/**
 * An operation adds a job, and finishes another one. The second script also takes the next job.
 * @param packages the folder in which BullMQ is installed
 */
export function bullmqCase(packages: string): Case {
  const load = createRequire(packages);
  const scripts = load('bullmq/dist/cjs/scripts/index.js');
  const packed = (value: unknown): string => load('msgpackr').pack(value).toString('latin1');
  const call = (name: string, keyNames: string, args: readonly string[]): Command => {
    const sha = createHash('sha1').update(scripts[name].content).digest('hex');
    const keys = keyNames.split(' ').map((key) => PREFIX + key);
    return ['EVALSHA', sha, String(keys.length), ...keys, ...args];
  };
  const add = (n: number) =>
    call('addStandardJob', ADD_KEYS, [
      packed([PREFIX, idOf(n), 'mail', TIME_MS, ...new Array(6).fill(null)]),
      `{"to":"user-${n}@example.com"}`,
      packed({ attempts: 0, removeOnComplete: true }),
    ]);
  const finish = (n: number) =>
    call('moveToFinished', `${WORKER_KEYS} completed ${idOf(n)} metrics:completed marker`, [
      ...[idOf(n), String(TIME_MS), 'returnvalue', 'null', 'completed', '1', PREFIX],
      ...[packed(FINISH_OPTIONS), ''],
    ]);
  const sources = ['addStandardJob', 'moveToActive', 'moveToFinished'].map((name) =>
    Buffer.from(scripts[name].content).toString('latin1'),
  );
  return {
    title: 'BullMQ job -c 16',
    clients: 16,
    pipeline: 1,
    operations: JOBS,
    before: [
      ...sources.map((source) => ['SCRIPT', 'LOAD', source]),
      ...Array.from({ length: BACKLOG }, (_, n) => add(n)),
      call('moveToActive', `${WORKER_KEYS} marker`, [PREFIX, String(TIME_MS), packed(LOCK)]),
    ],
    commands: (n) => [add(n + BACKLOG), finish(n)],
    // BullMQ's scripts report a failure as a number, which the clients don't read.
    after: [
      ['EVAL', `assert(redis.call('LLEN', KEYS[1]) == ${BACKLOG - 1})`, '1', `${PREFIX}wait`],
    ],
  };
}
