import { createRequire } from 'node:module';
import { SharedWait } from './shared-wait.ts';
import { measureQueue, task } from './task.ts';

const { concurrency, packages, port, replicas } = task;
const load = createRequire(packages);
const { Queue, Worker } = load('bullmq');
const { Redis } = load('ioredis');

/** BullMQ never sends WAIT, so its client does. */
class WaitingRedis extends Redis {
  private readonly replicated = new SharedWait(() => this['wait'](replicas, 0));

  sendCommand(command: { readonly name: string }, ...rest: readonly unknown[]): Promise<unknown> {
    const reply: Promise<unknown> = super.sendCommand(command, ...rest);
    if (replicas === 0 || !command.name.startsWith('eval')) return reply;
    return Promise.all([reply, this.replicated.next()]).then(([result]) => result);
  }
}

const connection = Reflect.construct(WaitingRedis, [
  port,
  '127.0.0.1',
  { maxRetriesPerRequest: null },
]);
const queue = new Queue('work', { connection, defaultJobOptions: { removeOnComplete: true } });

async function processAll(count: number): Promise<void> {
  const worker = new Worker('work', async () => {}, { connection, concurrency });
  let left = count;
  await new Promise<void>((resolve, reject) => {
    worker.on('completed', () => --left === 0 && resolve()).on('error', reject);
  });
  await worker.close();
}

await measureQueue((payload) => queue.add('mail', payload), processAll);
await queue.close();
connection.disconnect();
