import { connect } from '../../src/api/index.ts';
import { queueKey } from '../../src/client/jobs/queue-layout.ts';
import { measureQueue, task } from './task.ts';

const NAME = 'work';
const FILL_BATCH = 500;

const { backlog, concurrency, port } = task;
const db = connect(`127.0.0.1:${port}`, { timeout: '1m' });
const queue = db.queue(NAME);

/** Tops up the backlog. It writes the keys of the queue directly, because `add` would take minutes. */
async function fill(): Promise<void> {
  const [seconds] = await db.call<string[]>('TIME');
  const firstDue = (Number(seconds) - 3600) * 1e6;
  for (let at = (await queue.counts()).waiting; at < backlog; at += FILL_BATCH) {
    const numbers = Array.from({ length: Math.min(FILL_BATCH, backlog - at) }, (_, i) => at + i);
    const idOf = (n: number) => `${seconds!.padStart(16, '0')}-${n.toString(36).padStart(8, '0')}`;
    const payloads = numbers.flatMap((n) => [idOf(n), `{"to":"user-${n}@example.com"}`]);
    await Promise.all([
      db.call('HSET', queueKey(NAME, 'jobs'), ...payloads),
      db.call(
        'ZADD',
        queueKey(NAME, 'waiting'),
        ...numbers.flatMap((n) => [firstDue + n, idOf(n)]),
      ),
    ]);
  }
}

function processAll(count: number): Promise<void> {
  let left = count;
  const worker = queue.work(() => void (--left === 0 && worker.close()), { concurrency });
  return worker.ended;
}

await fill();
await measureQueue((payload) => queue.add(payload), processAll);
await db.end();
