import { copyFileSync, existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../structure/sources.ts';
import { mayMiss, missingTool } from '../../../tools.ts';
import type { Cluster } from '../../cluster.ts';
import { CELERY_PYTHON, missingPackage, PYTHON, RUBY, SOURCES, writeFilesOf } from './programs.ts';

// Four job queues with the files of docs/from-redis/job-queues.md. A producer adds a job for each line N
// of its input, and the worker prints "mail to N" for it.

/** `npm run packages -- --install` puts BullMQ there. */
const MODULES = join(ROOT, 'build', 'packages', 'node_modules');
const PRODUCE = join(SOURCES, 'producers', 'produce');

export const QUEUES = {
  BullMQ: {
    worker: [process.execPath, 'worker.mjs'],
    producer: [process.execPath, 'produce.mjs'],
  },
  Celery: {
    worker: [CELERY_PYTHON, '-m', 'celery', '-A', 'tasks', 'worker', '--concurrency', '1'],
    producer: [CELERY_PYTHON, `${PRODUCE}.py`, 'celery'],
  },
  RQ: {
    worker: [PYTHON, '/usr/bin/rq', 'worker', '-c', 'settings'],
    producer: [PYTHON, `${PRODUCE}.py`, 'rq'],
  },
  Sidekiq: {
    worker: [RUBY, '/usr/bin/sidekiq', '-r', './jobs.rb', '--concurrency', '2'],
    producer: [RUBY, `${PRODUCE}.rb`],
  },
} as const;
export type QueueName = keyof typeof QUEUES;

export const missingQueues = (): string | false =>
  (!existsSync(join(MODULES, 'bullmq')) &&
    mayMiss('bullmq', 'npm run packages -- --install was not run')) ||
  missingTool('perl') ||
  missingPackage('celery') ||
  missingPackage('python3-rq') ||
  missingPackage('ruby-sidekiq');

const PAGES = {
  standalone: 'docs/from-redis/job-queues.md',
  sentinel: 'examples/sentinel/job-queues.md',
};
export type QueueSetup = keyof typeof PAGES;

/** @returns the directory in which the workers and producers run */
export function writeQueueFiles(
  cluster: Pick<Cluster, 'withPorts'>,
  setup: QueueSetup,
  adapt = (text: string) => text,
): string {
  const directory = writeFilesOf(PAGES[setup], cluster, (text) =>
    adapt(text)
      // A job whose reply was lost would otherwise wait for a minute.
      .replace('maxStalledCount:', 'lockDuration: 3000, stalledInterval: 3000, $&'),
  );
  symlinkSync(MODULES, join(directory, 'node_modules'));
  copyFileSync(`${PRODUCE}.mjs`, join(directory, 'produce.mjs'));
  return directory;
}

/** Whether the worker of RQ waits for a job at a healthy node. No other library here uses BLPOP. */
export async function isRqIdle(cluster: Cluster): Promise<boolean> {
  const healthy = cluster.names.filter((name) => cluster.conditionOf(name) === null);
  const lists = healthy.map(async (name) => {
    const list = await cluster.client
      .commandTo(cluster.address(name), ['CLIENT', 'LIST'], { deadlineMs: 500 })
      .catch(() => null);
    return list !== null && 'bytes' in list ? Buffer.from(list.bytes).toString() : '';
  });
  return /flags=b .* cmd=blpop /.test((await Promise.all(lists)).join(''));
}
