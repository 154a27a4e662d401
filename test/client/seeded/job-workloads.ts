import type { Database } from '../../../src/api/index.ts';
import { ending, type Workload } from './workload-context.ts';

const OPTIONS = { attempts: 1000, backoff: 1, lease: '1500ms' } as const;

/**
 * Each job that was added is counted exactly once, while handlers fail, conflict and outlast their
 * leases, and workers are killed. A schedule counts each of its periods at most once.
 */
export const jobs: Workload = async (context) => {
  const { cluster, observer, random } = context;
  const added = new Set<number>();
  const doubtful = new Set<number>();
  const finished = new Set<number>();
  const onProblem = ({ message }: Error) => {
    if (/not renewed/.test(message)) context.count('a lease was lost');
  };
  const work = (db: Database) => {
    db.queue<number>('jobs', OPTIONS).work(
      async (n, { attempt, tx }) => {
        const isRacing = n % 3 === 0;
        // Only some jobs read, because a conflict would also stop a late worker.
        if (isRacing) tx.set('jobs:racing', Number(await tx.get('jobs:racing')) + 1);
        tx.in(db.hash<number>('jobs:counts')).increment(String(n));
        await context.sleep(random.chance(0.3) ? 3000 : 100);
        if (attempt < 3 && random.chance(0.2)) throw new Error('no luck');
        if (finished.has(n)) context.count('a handler ran to its end twice');
        finished.add(n);
      },
      { concurrency: 3, onProblem },
    );
    db.every('tick', '1s', { lease: '1500ms', onProblem }, async ({ due, tx }) => {
      tx.in(db.hash<number>('tick:counts')).increment(String(due));
      await context.sleep(1200);
    });
    return db;
  };
  let next = 0;
  for (const db of context.clients) {
    work(db);
    context.loop(1500, async () => {
      const n = next++;
      const queue = db.queue<number>('jobs');
      const options = { delay: context.pick([0, 0, 700]) };
      const ended = await ending<unknown>(
        n % 2 === 0 ? queue.add(n, options) : db.transaction((tx) => tx.in(queue).add(n, options)),
      );
      if (ended !== 'unavailable') (ended === 'unknown' ? doubtful : added).add(n);
    });
  }
  context.loop(1000, async () => {
    const db = work(cluster.connect());
    await context.sleep(4000);
    db.close();
  });
  return async () => {
    const left = await observer.queue('jobs').counts();
    context.check(
      Object.values(left).join() === '0,0,0,0',
      `jobs are left: ${JSON.stringify(left)}`,
    );
    const counts = new Map<number, number>();
    for await (const [n, count] of observer.hash<number>('jobs:counts').entries()) {
      counts.set(Number(n), count);
    }
    for (let n = 0; n < next; n++) {
      const count = counts.get(n) ?? 0;
      const isRight = doubtful.has(n) ? count <= 1 : count === Number(added.has(n));
      context.check(isRight, `job ${n} was counted ${count} times`);
    }
    const racing = [...counts.keys()].filter((n) => n % 3 === 0).length;
    context.check(
      Number(await observer.get('jobs:racing')) === racing,
      'an update of a job is lost',
    );
    let periods = 0;
    for await (const [due, count] of observer.hash<number>('tick:counts').entries()) {
      context.check(count === 1, `the period ${due} was counted ${count} times`);
      periods++;
    }
    context.check(periods > 10, `only ${periods} periods have run`);
  };
};

/** How long a due job may wait, not counting faults: for a lease, two slow jobs and an idle worker. */
const WAIT_MS_MAX = 5000;
/** What each fault adds to that, for an election and new connections. */
const RECOVERY_MS = 2000;

/**
 * A due job starts soon, and again only because of a fault, although there are as many jobs that always
 * conflict as there are workers. Those start less and less often.
 */
export const jobBudgets: Workload = async (context) => {
  const { clients, observer } = context;
  const queueOf = (db: Database) => db.queue<'hot' | 'plain'>('budgets', OPTIONS);
  /** The due times of the jobs that haven't started. */
  const waiting = new Map<string, number>();
  const starts = new Map<string, number[]>();
  const checkWait = (id: string) => {
    const { calmMs, faults } = context.since(waiting.get(id) ?? context.nowMs);
    if (waiting.delete(id) && faults > 0) context.count('a job has waited through a fault');
    context.check(
      calmMs < WAIT_MS_MAX + faults * RECOVERY_MS,
      `job ${id} has waited for ${calmMs} ms`,
    );
  };
  for (const db of clients) {
    await queueOf(observer).add('hot');
    queueOf(db).work(
      async (kind, { id, tx }) => {
        checkWait(id);
        const times = [...(starts.get(id) ?? []), context.nowMs];
        starts.set(id, times);
        // The pauses after n transient failures add up to at least 125 ms * (2^n - 1).
        const transientFailures =
          kind === 'hot' ? Math.log2(1 + (context.nowMs - times[0]!) / 125) : 0;
        const most = 1 + transientFailures + context.since(times[0]! - RECOVERY_MS).faults;
        context.check(times.length <= most, `job ${id} has started ${times.length} times`);
        await tx.get(`budgets:${id}`);
        if (kind === 'plain') return;
        if (times.length > 4) context.count('a job has kept conflicting');
        await Promise.all([db.increment(`budgets:${id}`), context.sleep(1100, 1100)]);
      },
      { onProblem: () => {} },
    );
  }
  context.loop(2000, async () => {
    const delay = context.pick([0, 700]);
    const id = (await queueOf(observer).add('plain', { delay }))!;
    if (!starts.has(id)) waiting.set(id, context.nowMs + delay);
  });
  return async () => context.check(waiting.size === 0, `${waiting.size} jobs have never started`);
};
