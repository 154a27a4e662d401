import type * as library from '../../../src/api/index.ts';
import { until } from '../../until.ts';
import type { Round } from './data.ts';

export type Library = typeof library;

/** The first feature level whose release has the library. */
export const LIBRARY_LEVEL = 8;

const CENTURY = '36500d';
const quiet = { onProblem: () => {} };

/** Stores what the library of a release stores: maps, queues, a schedule, a lock and a rate limit. */
export async function writeLibraryData(
  { connect }: Library,
  addresses: readonly string[],
  round: Round,
): Promise<void> {
  const db = connect(addresses, { timeout: '120s' });
  await db.map(`${round}:map:`).set('ann', { city: 'Rome', visits: [1, 2] });

  // One job in each state. The worker of the running one never finishes it.
  const queue = db.queue<string>(`${round}:mails`, { attempts: 1, lease: '1h' });
  await queue.add('fails', { id: 'failed' });
  // The queue stores the stack, whose paths would be those of this machine.
  const failure = Object.assign(new Error('no luck'), { stack: 'no luck\n    at send' });
  const worker = queue.work(() => Promise.reject(failure), quiet);
  await until(
    async () => (await queue.counts()).failed === 1,
    () => 'a failed job',
  );
  await worker.close();
  await queue.add('runs', { id: 'running' });
  await new Promise<void>((started) => queue.work(() => new Promise(() => started()), quiet));
  await queue.add('waits', { id: 'waiting' });
  await queue.add('is delayed', { id: 'delayed', delay: CENTURY });

  await new Promise<void>((started) =>
    db.every(
      `~${round}:schedule`,
      50,
      { lease: '1h', ...quiet },
      () => new Promise(() => started()),
    ),
  );
  await db.limit(`~${round}:limit`, { count: 5, per: '1h' });
  await db.lock(`~${round}:lock`, { ttl: '1h' });
  db.close();
}
