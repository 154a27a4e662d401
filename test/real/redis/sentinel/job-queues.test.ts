import assert from 'node:assert/strict';
import { copyFileSync, existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../../structure/sources.ts';
import { mayMiss } from '../../../tools.ts';
import { sleep, until } from '../../../until.ts';
import { Cluster } from '../../cluster.ts';
import { type Command, DKVS, Program } from '../../program.ts';
import { hasDone, missingPackage, PYTHON, RUBY, SOURCES, writeFilesOf } from './programs.ts';

// Four job queues with the files of docs/from-redis/job-queues.md share one cluster and one sequence of
// faults. Each worker prints "mail to N" for the job N.

const OUTAGE_MS = 10_000;
/** Leaves processor time to the tests that run at the same time. */
const JOB_PAUSE_MS = 100;

/** `npm run packages -- --install` puts BullMQ there. */
const MODULES = join(ROOT, 'build', 'packages', 'node_modules');
const skip =
  (!existsSync(join(MODULES, 'bullmq')) &&
    mayMiss('bullmq', 'npm run packages -- --install was not run')) ||
  missingPackage('python3-celery') ||
  missingPackage('python3-rq') ||
  missingPackage('ruby-sidekiq');

function writeFiles(cluster: Cluster): string {
  const directory = writeFilesOf('docs/from-redis/job-queues.md', cluster, (text) =>
    // A job whose reply was lost would otherwise wait for a minute.
    text.replace('maxStalledCount:', 'lockDuration: 3000, stalledInterval: 3000, $&'),
  );
  symlinkSync(MODULES, join(directory, 'node_modules'));
  copyFileSync(join(SOURCES, 'producers', 'produce.mjs'), join(directory, 'produce.mjs'));
  return directory;
}

/** The worker of one library, and a program that adds jobs for it. */
class JobQueue {
  readonly name: string;
  readonly worker: Program;
  readonly producer: Program;
  /** The jobs 1 to `added` were acknowledged to the producer. */
  private added = 0;

  constructor(name: string, cwd: string, worker: Command, producer: Command) {
    const env = { ...process.env, PYTHONPATH: cwd, PYTHONUNBUFFERED: '1' };
    this.name = name;
    // Celery and RQ start processes of their own, which have to end with them.
    this.worker = new Program(worker, { cwd, env, detached: true });
    this.producer = new Program(producer, { cwd, env });
  }

  /** Adds a job, however long the cluster is unavailable. */
  async add(): Promise<void> {
    await hasDone(this.producer, String(this.added + 1));
    this.added++;
  }

  private hasRun(job: number): boolean {
    assert.ok(!this.worker.hasEnded, `the worker of ${this.name} has exited`);
    return new RegExp(`mail to ${job}$`, 'm').test(this.worker.output);
  }

  /** Adds a job and waits until it has run. */
  async works(): Promise<void> {
    await this.add();
    await until(
      () => this.hasRun(this.added),
      () => `job ${this.added} of ${this.name}`,
    );
  }

  /** Adds one job after the other, each when the one before has run, until `isOver`. */
  async keepBusy(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      await this.add();
      await until(
        () => this.hasRun(this.added) || isOver(),
        () => `job ${this.added} of ${this.name}`,
      );
      await sleep(JOB_PAUSE_MS);
    }
  }

  /** The acknowledged jobs that have not run. */
  get missing(): readonly number[] {
    return Array.from({ length: this.added }, (_, i) => i + 1).filter((job) => !this.hasRun(job));
  }

  async close(): Promise<void> {
    if (!this.worker.hasEnded) process.kill(-this.worker.process.pid!, 'SIGKILL');
    await Promise.all([this.worker.ended(), this.producer.end('SIGKILL')]);
  }
}

function startQueues(cwd: string): readonly [JobQueue, JobQueue, JobQueue, JobQueue] {
  const node = process.execPath;
  const produce = join(SOURCES, 'producers', 'produce');
  const celery = [PYTHON, '-m', 'celery', '-A', 'tasks', 'worker', '--concurrency', '1'] as const;
  const rq = [PYTHON, '/usr/bin/rq', 'worker', '-c', 'settings'] as const;
  const sidekiq = [RUBY, '/usr/bin/sidekiq', '-r', './jobs.rb', '--concurrency', '2'] as const;
  return [
    new JobQueue('BullMQ', cwd, [node, 'worker.mjs'], [node, 'produce.mjs']),
    new JobQueue('Celery', cwd, celery, [PYTHON, `${produce}.py`, 'celery']),
    new JobQueue('Sidekiq', cwd, sidekiq, [RUBY, `${produce}.rb`]),
    new JobQueue('RQ', cwd, rq, [PYTHON, `${produce}.py`, 'rq']),
  ];
}

/** Waits until the worker of RQ waits for a job. No other library here uses BLPOP. */
async function rqIsIdle(cluster: Cluster): Promise<void> {
  const isIdle = async () => {
    const lists = await Promise.all(
      cluster.addresses.map((address) => cluster.client.commandTo(address, ['CLIENT', 'LIST'])),
    );
    const texts = lists.map((list) => ('bytes' in list ? Buffer.from(list.bytes).toString() : ''));
    return /flags=b .* cmd=blpop /.test(texts.join(''));
  };
  await until(isIdle, () => 'an idle worker of RQ');
}

test('workers go on through the death of each node, and without a majority', {
  skip,
}, async (t) => {
  const cluster = await Cluster.start({
    flags: () => ['--follower=sentinel'],
    program: () => DKVS,
  });
  const queues = startQueues(writeFiles(cluster));
  const [bullmq, celery, sidekiq, rq] = queues;
  let faults = 0;

  /** Kills the nodes while jobs flow, and starts them again. Then every worker must run a new job. */
  async function survive(names: readonly string[], outage: () => Promise<unknown>): Promise<void> {
    // RQ exits if it loses its connection while it records the start or the end of a job, also with
    // Redis. So it gets its next job only after the kill.
    await rqIsIdle(cluster);
    let isOver = false;
    const busy = [bullmq, celery, sidekiq].map((queue) => queue.keepBusy(() => isOver));
    const fault = async () => {
      await sleep(Math.random() * 3 * JOB_PAUSE_MS);
      await Promise.all(names.map((name) => cluster.kill(name)));
      faults++;
      await Promise.all([rq.add(), outage()]);
      isOver = true;
    };
    await Promise.all([...busy, fault()]).finally(() => (isOver = true));
    await Promise.all(queues.map((queue) => queue.works()));
    for (const name of names) if (!cluster.isRunning(name)) await cluster.start(name);
    await cluster.caughtUp();
  }

  try {
    await Promise.all(queues.map((queue) => queue.works()));
    for (const left = new Set(cluster.names); left.size > 0; ) {
      const leader = await cluster.leader();
      const name = left.has(leader) ? leader : [...left][0]!;
      left.delete(name);
      await survive([name], () => cluster.leader(cluster.others(name)));
    }
    const followers = cluster.others(await cluster.leader());
    await survive(followers, async () => {
      await sleep(OUTAGE_MS);
      await Promise.all(followers.map((name) => cluster.start(name)));
      await cluster.leader();
    });
    await until(
      () => bullmq.missing.length === 0,
      () => `the jobs ${bullmq.missing} of BullMQ`,
    );
    // Each producer had one job in flight at each fault.
    for (const { name, missing } of queues) {
      t.diagnostic(`${name} lost ${missing.length} jobs in ${faults} faults`);
      assert.ok(missing.length <= faults, `${name} lost the jobs ${missing}`);
    }
  } finally {
    await Promise.all(queues.map((queue) => queue.close()));
    await cluster.close();
  }
});
