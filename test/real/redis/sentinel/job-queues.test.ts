import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sleep, until } from '../../../until.ts';
import { Cluster } from '../../cluster.ts';
import { DKVS, type Program } from '../../program.ts';
import { hasDone, killGroup, startInGroup } from './programs.ts';
import {
  isRqIdle,
  missingQueues,
  QUEUES,
  type QueueName,
  type QueueSetup,
  writeQueueFiles,
} from './queues.ts';

// Four job queues with the files of docs/from-redis/job-queues.md share one cluster and one sequence of
// faults. Each worker prints "mail to N" for the job N.

const OUTAGE_MS = 10_000;
/** Leaves processor time to the tests that run at the same time. */
const JOB_PAUSE_MS = 100;

/** The worker of one library, and a program that adds jobs for it. */
class JobQueue {
  readonly name: string;
  readonly worker: Program;
  readonly producer: Program;
  /** The jobs 1 to `added` were acknowledged to the producer. */
  private added = 0;

  constructor(name: QueueName, cwd: string, setup: QueueSetup) {
    this.name = name;
    this.worker = startInGroup(QUEUES[name].worker, cwd);
    this.producer = startInGroup([...QUEUES[name].producer, setup], cwd);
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
    await Promise.all([this.worker, this.producer].map(killGroup));
  }
}

async function runWorkers(t: TestContext, setup: QueueSetup): Promise<void> {
  const cluster = await Cluster.start({
    ...(setup === 'sentinel' ? { flags: () => ['--follower=sentinel'] } : { withGateway: true }),
    program: () => DKVS,
  });
  const cwd = writeQueueFiles(cluster, setup);
  const names = ['BullMQ', 'Celery', 'Sidekiq', 'RQ'] as const;
  const queues = names.map((name) => new JobQueue(name, cwd, setup));
  const [bullmq, celery, sidekiq, rq] = queues as [JobQueue, JobQueue, JobQueue, JobQueue];
  let faults = 0;

  /** Kills the nodes while jobs flow, and starts them again. Then every worker must run a new job. */
  async function survive(names: readonly string[], outage: () => Promise<unknown>): Promise<void> {
    // RQ exits if it loses its connection while it records the start or the end of a job, also with
    // Redis. So it gets its next job only after the kill.
    await until(
      () => isRqIdle(cluster),
      () => 'an idle worker of RQ',
    );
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
    for (const left = new Set(cluster.names); left.size > 0;) {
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
}

for (const setup of ['standalone', 'sentinel'] as const) {
  const name = `workers go on through the death of each node, and without a majority (${setup})`;
  test(name, { skip: missingQueues() }, (t) => runWorkers(t, setup));
}
