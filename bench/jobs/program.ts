import { createRequire } from 'node:module';
import process from 'node:process';

/** The only argument of this program, as JSON. */
export interface Task {
  /** The folder in which BullMQ is installed. */
  readonly packages: string;
  readonly port: number;
  readonly jobs: number;
  /** So many jobs are added, or processed, at the same time. */
  readonly concurrency: number;
  /** After each script, the client waits for so many replicas of Redis. */
  readonly replicas: number;
}

/** What it prints, as JSON. */
export interface Result {
  readonly addedPerSecond: number;
  readonly processedPerSecond: number;
}

/** Compiles the code and loads the scripts. */
const WARM_UP = 0.2;

const { concurrency, jobs, packages, port, replicas } = JSON.parse(process.argv[2]!) as Task;
const load = createRequire(packages);
const { Queue, Worker } = load('bullmq');
const { Redis } = load('ioredis');

/** BullMQ never sends WAIT, so its client does. */
class WaitingRedis extends Redis {
  sendCommand(command: { readonly name: string }, ...rest: readonly unknown[]): Promise<unknown> {
    const reply: Promise<unknown> = super.sendCommand(command, ...rest);
    if (replicas === 0 || !command.name.startsWith('eval')) return reply;
    return Promise.all([reply, this['wait'](replicas, 0)]).then(([result]) => result);
  }
}

const connection = Reflect.construct(WaitingRedis, [
  port,
  '127.0.0.1',
  { maxRetriesPerRequest: null },
]);
const queue = new Queue('work', { connection, defaultJobOptions: { removeOnComplete: true } });

async function add(count: number): Promise<void> {
  let next = 0;
  const caller = async () => {
    while (next < count) await queue.add('mail', { to: `user-${next++}@example.com` });
  };
  await Promise.all(Array.from({ length: concurrency }, caller));
}

async function processAll(count: number): Promise<void> {
  const worker = new Worker('work', async () => {}, { connection, concurrency });
  let left = count;
  await new Promise<void>((resolve, reject) => {
    worker.on('completed', () => --left === 0 && resolve()).on('error', reject);
  });
  await worker.close();
}

async function perSecond(work: (count: number) => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await work(jobs);
  return (jobs / (performance.now() - startMs)) * 1000;
}

for (const work of [add, processAll]) await work(Math.ceil(jobs * WARM_UP));
const result: Result = {
  addedPerSecond: await perSecond(add),
  processedPerSecond: await perSecond(processAll),
};
process.stdout.write(JSON.stringify(result));
await queue.close();
connection.disconnect();
