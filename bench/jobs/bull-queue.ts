import { createRequire } from 'node:module';
import { PACKAGES } from './packages.ts';

const PAYLOAD = { text: 'x'.repeat(1000) };
const BATCH = 250;
const CONCURRENCY = 50;

/** Copies the first job. It writes the keys that BullMQ would, in a fraction of the time. */
const COPY = `
  local fields, ids = redis.call('HGETALL', ARGV[1] .. '1'), {}
  local last = redis.call('INCRBY', ARGV[1] .. 'id', ARGV[2])
  for id = last - ARGV[2] + 1, last do
    redis.call('HSET', ARGV[1] .. id, unpack(fields))
    ids[#ids + 1] = id
  end
  return redis.call('LPUSH', ARGV[1] .. 'wait', unpack(ids))`;

/** Removes the oldest jobs of a list. */
const REMOVE = `
  local keys = redis.call('RPOP', ARGV[1] .. ARGV[2], ARGV[3])
  if not keys then return 0 end
  for at, id in ipairs(keys) do keys[at] = ARGV[1] .. id end
  return redis.call('DEL', unpack(keys))`;

const isFull = ({ message }: Error): boolean => /\bOOM /.test(message);

/** One queue of BullMQ, with jobs of 1 kB. */
export class BullQueue {
  private readonly bullmq = createRequire(PACKAGES)('bullmq');
  private readonly connection;
  private readonly queue;

  constructor(port: number) {
    const { Redis } = createRequire(PACKAGES)('ioredis');
    this.connection = new Redis(port, '127.0.0.1', { maxRetriesPerRequest: null });
    const options = { connection: this.connection, defaultJobOptions: { removeOnComplete: true } };
    this.queue = new this.bullmq.Queue('work', options);
  }

  async add(jobs: number): Promise<void> {
    const job = { name: 'mail', data: PAYLOAD };
    for (let left = jobs; left > 0; left -= BATCH)
      await this.queue.addBulk(Array(Math.min(left, BATCH)).fill(job));
  }

  /** Stops early if the memory is full. @returns how many jobs wait */
  async copyUpTo(jobs: number): Promise<number> {
    let waiting: number = await this.queue.getWaitingCount();
    try {
      while (waiting < jobs) waiting = await this.run(COPY, Math.min(BATCH, jobs - waiting));
    } catch (error) {
      if (!isFull(error as Error)) throw error;
    }
    return waiting;
  }

  /** @returns how many jobs the worker has finished, which include those it had begun at the end */
  async work(jobs: number): Promise<number> {
    const options = { connection: this.connection, concurrency: CONCURRENCY };
    const worker = new this.bullmq.Worker('work', async () => {}, options);
    let done = 0;
    await new Promise<void>((resolve, reject) => {
      worker.on('completed', () => ++done === jobs && resolve());
      // While the memory is full, the check for stalled jobs is refused.
      worker.on('error', (error: Error) => isFull(error) || reject(error));
    });
    await worker.close();
    return done;
  }

  /** @returns how many jobs were left */
  async removeAll(): Promise<number> {
    let removed = 0;
    for (const list of ['active', 'wait'])
      for (let last = 1; last > 0; removed += last) last = await this.run(REMOVE, list, BATCH);
    return removed;
  }

  async memory(): Promise<{ readonly dataBytes: number; readonly estimatedBytes: number }> {
    const info: string = await this.connection.info('memory');
    const figure = (name: string) => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)![1]);
    return { dataBytes: figure('used_memory'), estimatedBytes: figure('memory_data_used') };
  }

  disconnect(): void {
    this.connection.disconnect();
  }

  private run(script: string, ...args: readonly (string | number)[]): Promise<number> {
    return this.connection.eval(script, 0, this.queue.toKey(''), ...args);
  }
}
