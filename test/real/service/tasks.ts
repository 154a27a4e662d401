import assert from 'node:assert/strict';
import type { Database } from '../../../src/api/index.ts';
import { until } from '../../until.ts';

/** Something that a service does again and again, in a way that shows afterwards whether an effect is
 *  missing or happened twice. */
export interface Task {
  /** Rejects if the client does, or if a result is wrong. */
  step(): Promise<void>;
  /** Called once, after the last step. */
  check(): Promise<void>;
}

/** The clients of the instances, which compete for the same keys. */
type Instances = readonly Database[];

const one = (instances: Instances): Database =>
  instances[Math.floor(Math.random() * instances.length)]!;

/** A single caller must get 1, 2, 3, … */
export function counter(db: Database, key: string): Task {
  let count = 0;
  return {
    async step() {
      assert.equal(await db.increment(key), ++count, key);
    },
    async check() {
      assert.equal(await db.get(key), String(count), key);
    },
  };
}

/** Many callers must get each number once. */
export function sharedCounter(instances: Instances): Task {
  const given: number[] = [];
  return {
    async step() {
      const burst = Array.from({ length: 20 }, () => one(instances).increment('shared'));
      given.push(...(await Promise.all(burst)));
    },
    async check() {
      given.sort((a, b) => a - b);
      assert.deepEqual(
        given.filter((count, i) => count !== i + 1),
        [],
      );
      assert.equal(await one(instances).get('shared'), String(given.length));
    },
  };
}

const ACCOUNTS = 10;
const START_BALANCE = 1000;

/** Moves money between accounts. The sum never changes, and each transfer counts once. */
export async function transfers(instances: Instances): Promise<Task> {
  const keys = Array.from({ length: ACCOUNTS }, (_, i) => `account:${i}`);
  await Promise.all(keys.map((key) => instances[0]!.set(key, START_BALANCE)));
  let done = 0;
  const sum = (values: readonly (string | null)[]) =>
    values.reduce((total, value) => total + Number(value), 0);
  return {
    async step() {
      const db = one(instances);
      const from = keys[Math.floor(Math.random() * ACCOUNTS)]!;
      const to = keys[Math.floor(Math.random() * ACCOUNTS)]!;
      const hasMoved = await db.transaction(async (tx) => {
        if (Number(await tx.get(from)) < 10) return false;
        tx.increment(from, -10);
        tx.increment(to, 10);
        tx.increment('transfers');
        return true;
      });
      if (hasMoved) done++;
      assert.equal(sum(await db.getMany(keys)), ACCOUNTS * START_BALANCE);
    },
    async check() {
      assert.equal(Number(await one(instances).get('transfers')), done, 'transfers');
    },
  };
}

interface Job {
  readonly attempts: number;
}

const JOBS = 5;

/** Updates objects. A mirror and a reader of changes must see each update, in order. */
export async function updates(instances: Instances): Promise<Task> {
  const maps = instances.map((db) => db.map<Job>('job:'));
  const counts = new Map<string, number>();
  const [mirrored, read] = [new Map<string, number>(), new Map<string, number>()];
  const problems: string[] = [];
  const follow = (seen: Map<string, number>, who: string, key: string, job: Job | null) => {
    const before = seen.get(key) ?? 0;
    if (job?.attempts !== before + 1) {
      problems.push(`${who} of ${key}: ${job?.attempts} after ${before}`);
    }
    seen.set(key, job?.attempts ?? 0);
  };
  const mirror = await maps[0]!.mirror({
    onChange: ({ key, value }) => follow(mirrored, 'mirror', key, value),
    onProblem: ({ message }) => problems.push(`mirror: ${message}`),
  });
  const changes = await maps.at(-1)!.changes();
  const reading = (async () => {
    for await (const { key, value } of changes) follow(read, 'changes', key, value);
  })();
  return {
    async step() {
      const key = String(Math.floor(Math.random() * JOBS));
      const map = maps[Math.floor(Math.random() * maps.length)]!;
      await map.update(key, ({ attempts }) => ({ attempts: attempts + 1 }), {
        initial: { attempts: 0 },
      });
      counts.set(key, (counts.get(key) ?? 0) + 1);
    },
    async check() {
      const sorted = (seen: Map<string, number>) => JSON.stringify([...seen].sort());
      await until(
        () => sorted(mirrored) === sorted(counts) && sorted(read) === sorted(counts),
        () => `${sorted(counts)} in ${sorted(mirrored)} and ${sorted(read)}; ${problems}`,
      );
      for (const [key, attempts] of counts) {
        assert.deepEqual([mirror.get(key), await maps[0]!.get(key)], [{ attempts }, { attempts }]);
      }
      assert.deepEqual(problems, []);
      mirror.close();
      changes.close();
      await reading;
    },
  };
}

/** Adds to a value that only a lock protects. */
export function lockedSum(instances: Instances): Task {
  let [count, holders, lastToken] = [0, 0, 0];
  return {
    async step() {
      const db = one(instances);
      await db.withLock('sum', { ttl: '30s' }, async ({ signal, token }) => {
        assert.ok(token > lastToken, `token ${token} after ${lastToken}`);
        lastToken = token;
        holders++;
        try {
          assert.equal(holders, 1, 'holders');
          await db.set('locked-sum', Number(await db.get('locked-sum')) + 1);
          count++;
        } finally {
          holders--;
        }
        assert.equal(signal.aborted, false, 'the lock was lost');
      });
    },
    async check() {
      assert.equal(await one(instances).get('locked-sum'), String(count), 'sum');
    },
  };
}

/** Publishes numbers. A subscriber gets them in order, and learns of each gap. */
export async function messages(instances: Instances): Promise<Task> {
  let [sent, received, jumps, gaps] = [0, 0, 0, 0];
  const problems: string[] = [];
  const subscription = await instances[0]!.subscribe('numbers', { onGap: () => gaps++ });
  const reading = (async () => {
    for await (const message of subscription) {
      const number = Number(message);
      if (number <= received) problems.push(`message ${number} after ${received}`);
      if (number !== received + 1) jumps++;
      if (jumps > gaps) problems.push(`a hidden gap between ${received} and ${number}`);
      received = number;
    }
  })();
  const step = async () => {
    await instances.at(-1)!.publish('numbers', sent + 1);
    sent++;
  };
  return {
    step,
    async check() {
      await until(
        async () => {
          if (received === sent) return true;
          // The last messages may be in a gap.
          await step();
          return false;
        },
        () => `message ${sent} after ${received}`,
      );
      assert.deepEqual(problems, []);
      subscription.close();
      await reading;
    },
  };
}
