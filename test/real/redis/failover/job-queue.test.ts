import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { amount, setting } from '../../../amount.ts';
import { mayMiss } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { Cluster, USUAL_TIMING } from '../../cluster.ts';
import { forIoredisCluster } from '../../endpoint.ts';
import { DKVS } from '../../program.ts';

// BullMQ, with the settings of docs/from-redis/other-modes.md, while the leader is killed repeatedly.

const JOBS = setting('DKVS_JOBS', amount(200, 1000));
const KILLS = setting('DKVS_JOB_KILLS', amount(1, 3));
const LOCK_MS = 5000;
const BATCH = 50;
/** No event may be trimmed. */
const streams = { events: { maxLen: 100 * JOBS } };
/** More jobs than this don't wait at once. */
const AHEAD_MAX = 3000;
/** So many events are read at once. */
const PAGE = 10_000;
/** A node that was killed executes the scripts of its log again. After many jobs, this takes minutes. */
const REPLAY_MAX_MS = 900_000;

/** `npm run packages -- --install` puts them there. */
const PACKAGES = fileURLToPath(new URL('../../../../packages/', import.meta.url));
const skip =
  !existsSync(join(PACKAGES, 'node_modules', 'bullmq')) &&
  mayMiss('bullmq', 'npm run packages -- --install was not run');

interface Job {
  readonly id: string;
  readonly data: { readonly number: number; readonly failures: number };
  readonly attemptsMade: number;
}

interface Emitter {
  on(event: string, listener: (...args: never[]) => void): void;
}

interface Client {
  readonly status: string;
  disconnect(): void;
  xrange(...args: readonly (string | number)[]): Promise<readonly Event[]>;
}

interface Queue extends Emitter {
  addBulk(jobs: readonly object[]): Promise<unknown>;
  getJobCounts(): Promise<Readonly<Record<string, number>>>;
  getFailed(): Promise<readonly { readonly id: string; readonly failedReason: string }[]>;
}

type Event = readonly [id: string, fields: readonly string[]];

async function allEvents(client: Client, stream: string): Promise<readonly Event[]> {
  const events: Event[] = [];
  for (let from = '-'; ; from = `(${events.at(-1)![0]}`) {
    const page = await client.xrange(stream, from, '+', 'COUNT', PAGE);
    if (page.length === 0) return events;
    for (const event of page) events.push(event);
  }
}

/**
 * Jobs that were given to a worker while another one had their lock. The events have the times of the
 * cluster, since a reply may reach its worker late.
 */
function givenTwice(events: readonly Event[]): readonly string[] {
  const givenMs = new Map<string, number>();
  const wrong: string[] = [];
  for (const [id, fields] of events) {
    const [event, job] = ['event', 'jobId'].map((name) => fields[fields.indexOf(name) + 1]!);
    const atMs = Number(id.split('-')[0]);
    if (event === 'active') {
      const afterMs = atMs - (givenMs.get(job!) ?? Number.NEGATIVE_INFINITY);
      if (afterMs < LOCK_MS) wrong.push(`${job} after ${afterMs} ms`);
      givenMs.set(job!, atMs);
    } else if (event === 'completed' || event === 'failed' || event === 'delayed') {
      givenMs.delete(job!);
    }
  }
  return wrong;
}

test('BullMQ completes every job once while leaders are killed', { skip }, async () => {
  const load = createRequire(PACKAGES);
  const { FlowProducer, Queue: NewQueue, Worker } = load('bullmq');
  const { Cluster: IoredisCluster } = load('ioredis');
  const cluster = await Cluster.start({ ...USUAL_TIMING, program: () => DKVS });
  const clients: Client[] = [];
  const workers: (Emitter & { close(force: boolean): Promise<void> })[] = [];
  const errors = new Map<string, number>();
  const ignore = ({ message }: Error) => errors.set(message, (errors.get(message) ?? 0) + 1);
  const watched = <T extends Emitter>(emitter: T): T => {
    emitter.on('error', ignore);
    return emitter;
  };
  const shared = () => {
    const client = watched(
      new IoredisCluster(...forIoredisCluster(cluster.atNodes(), clientSettings)),
    );
    clients.push(client);
    return { connection: client, prefix: '{jobs}' };
  };
  /** Retries a call until it succeeds, because an election can make any call fail. */
  const retried = async <T>(action: () => Promise<T>): Promise<T> => {
    const attempt = () =>
      action().then(
        (result) => ({ result }),
        (error) => void ignore(error),
      );
    const what = () => `a call to succeed: ${JSON.stringify([...errors])}`;
    return (await until(async () => (await attempt()) ?? sleep(50, null), what)).result;
  };
  /** BullMQ doesn't tell it if the reply to the last command of a job is lost. */
  const done = new Set<string>();
  const work = async (job: Job) => {
    if (job.attemptsMade < job.data.failures) throw new Error('on purpose');
    done.add(job.id);
    return job.data.number;
  };
  try {
    const queue: Queue = watched(new NewQueue('work', { ...shared(), streams }));
    const flows = watched(new FlowProducer(shared()));
    for (let i = 0; i < 2; i++) {
      const settings = { concurrency: 25, maxStalledCount: 100 };
      const lock = { lockDuration: LOCK_MS, stalledInterval: LOCK_MS };
      workers.push(watched(new Worker('work', work, { ...shared(), ...settings, ...lock })));
    }
    let added = 0;
    // On a busy machine, the last restarts come after the last job.
    let restarts = 0;
    const add = async () => {
      for (; added < JOBS; added += BATCH) {
        const [parent, ...others] = jobsFrom(added);
        const [children, rest] = [others.slice(0, 2), others.slice(2)];
        const flow = { ...parent, queueName: 'work', children: children.map(inQueue) };
        // Each job has an id of its own, so it may be added again.
        await retried(() => flows.add(flow));
        if (rest.length > 0) await retried(() => queue.addBulk(rest));
        while (added - done.size > AHEAD_MAX) await sleep(20);
      }
    };
    await unlessStalled(Promise.all([killLeaders(cluster, done, () => restarts++), add()]), () => ({
      progress: `${added} jobs are added and ${done.size} done, with ${restarts} restarts`,
      details: JSON.stringify([clients.map(({ status }) => status), ...errors]),
    }));
    const counts = () => queue.getJobCounts().catch(() => null);
    let last = await counts();
    await until(
      async () => {
        last = await counts();
        return last !== null && (last['completed'] === JOBS || last['failed'] !== 0);
      },
      () => `${JOBS} completed jobs: ${JSON.stringify([last, ...errors])}`,
    );
    assert.deepEqual(await retried(() => queue.getFailed()), []);
    const events = await retried(() => allEvents(clients[0]!, '{jobs}:work:events'));
    assert.ok(events.length > JOBS);
    assert.deepEqual(givenTwice(events), []);
    const { completed: stored, ...others } = last!;
    assert.equal(stored, JOBS);
    assert.deepEqual([...new Set(Object.values(others))], [0], JSON.stringify(others));
  } finally {
    await Promise.race([Promise.all(workers.map((worker) => worker.close(true))), sleep(2000)]);
    for (const client of clients) client.disconnect();
    await cluster.close();
  }
});

const clientSettings = {
  redisOptions: {
    maxRetriesPerRequest: null,
    reconnectOnError: ({ message }: Error) =>
      /^(UNKNOWN|NOTAPPLIED|CLUSTERDOWN|TRYAGAIN)/.test(message) ? 2 : false,
  },
  clusterRetryStrategy: () => 100,
};

const inQueue = (job: object) => ({ ...job, queueName: 'work' });

/** Some are delayed, and some fail at first. */
const jobsFrom = (from: number): readonly object[] =>
  Array.from({ length: Math.min(BATCH, JOBS - from) }, (_, i) => ({
    name: 'job',
    data: { number: from + i, failures: i % 10 === 9 ? 1 : 0 },
    opts: {
      jobId: `job-${from + i}`,
      attempts: 3,
      backoff: 100,
      ...(i % 7 === 6 ? { delay: 200 } : {}),
    },
  }));

/** Waits for some work, and fails if its progress stops. */
async function unlessStalled(
  work: Promise<unknown>,
  look: () => { readonly progress: string; readonly details: string },
): Promise<void> {
  let hasEnded = false;
  const end = () => (hasEnded = true);
  work.then(end, end);
  while (!hasEnded) {
    const { progress } = look();
    await until(
      () => hasEnded || look().progress !== progress,
      () => `progress; ${progress}: ${look().details}`,
    );
  }
  await work;
}

/** Spread over the jobs. */
async function killLeaders(
  cluster: Cluster,
  done: ReadonlySet<string>,
  onRestart: () => void,
): Promise<void> {
  for (let i = 0; i < KILLS; i++) {
    while (done.size < ((i + 0.5) * JOBS) / KILLS) await sleep(10);
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.start(leader);
    await cluster.caughtUp([leader], REPLAY_MAX_MS);
    onRestart();
  }
}
