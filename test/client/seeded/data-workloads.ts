import {
  type Mirror,
  ReplyError,
  type TransactionScope,
  type TypedMap,
} from '../../../src/api/index.ts';
import { ending, type Stage, type Workload } from './stage.ts';

const ACCOUNTS = ['account:a', 'account:b', 'account:c'];
const TOTAL = 300;

const sumOf = (values: readonly unknown[]): number =>
  values.reduce<number>((sum, value) => sum + Number(value), 0);

/** Transfers keep the total, for every transaction that reads it and in every mirror. */
export const bank: Workload = async (stage) => {
  const { clients, observer } = stage;
  await observer.command(['MSET', ...ACCOUNTS.flatMap((key) => [key, 100]), 'closed', 'text']);
  const mirrors = await Promise.all(
    clients.map((db) => mirrorOfAccounts(stage, db.map<number>('account:'))),
  );
  for (const db of clients) {
    stage.loop(800, () =>
      ending(db.transaction((tx) => transfer(stage, tx))).catch(expectClosed(stage)),
    );
    stage.loop(1500, async () => {
      const throws = stage.random.chance(0.5);
      const total = await ending(db.transaction((tx) => audit(stage, tx, throws)));
      if (typeof total === 'object')
        stage.check(total.value === TOTAL, `a transaction has read ${total.value}`);
    });
  }
  stage.loop(4000, () => ending(observer.set('account:invalid', '{')));
  return async () => {
    const balances = await observer.getMany(ACCOUNTS);
    stage.check(sumOf(balances) === TOTAL, `the accounts have ${balances}`);
    for (const mirror of mirrors) {
      const copy = [...mirror].sort().map(([, balance]) => balance);
      stage.check(String(copy) === String(balances), `a mirror has ${copy}, not ${balances}`);
    }
  };
};

async function transfer(stage: Stage, tx: TransactionScope): Promise<void> {
  const from = stage.pick(ACCOUNTS);
  const amount = 1 + stage.random.below(9);
  if (stage.random.chance(0.5)) tx.increment(from, -amount);
  else {
    const balance = Number(await tx.get(from));
    await stage.sleep(200);
    tx.set(from, balance - amount);
  }
  tx.increment(stage.random.chance(0.15) ? 'closed' : stage.pick(ACCOUNTS), amount);
}

const expectClosed = (stage: Stage) => (error: unknown) => {
  if (!(error instanceof ReplyError && error.key === 'closed')) throw error;
  stage.count('a transaction was undone');
};

async function audit(stage: Stage, tx: TransactionScope, throws: boolean): Promise<number> {
  let total = 0;
  for (const key of ACCOUNTS) {
    total += Number(await tx.get(key));
    await stage.sleep(200);
  }
  if (total !== TOTAL) stage.count('a function saw half of a transaction');
  if (total !== TOTAL && throws) throw new Error(`the error of a function that has read ${total}`);
  return total;
}

async function mirrorOfAccounts(stage: Stage, accounts: TypedMap<number>): Promise<Mirror<number>> {
  const mirror: Mirror<number> = await accounts.mirror({
    onProblem: () => stage.count('a mirror has reported a problem'),
    onChange: () => {
      const total = sumOf([...mirror].map(([, balance]) => balance));
      stage.check(total === TOTAL, `a mirror has ${total} in onChange`);
    },
  });
  return mirror;
}

/** Each update takes effect once if it returns, and not at all if it is unavailable. */
export const updates: Workload = async (stage) => {
  const endings: Awaited<ReturnType<typeof ending>>[] = [];
  let next = 0;
  for (const db of stage.clients) {
    const append = async () => {
      const id = next++;
      endings[id] = await ending(
        db.map<number[]>('').update('list', (ids) => [...ids, id], { initial: [] }),
      );
    };
    stage.loop(2500, () => Promise.all([append(), append(), append()]));
  }
  return async () => {
    const ids = (await stage.observer.map<number[]>('').get('list')) ?? [];
    for (const [id, ended] of endings.entries()) {
      const times = ids.filter((each) => each === id).length;
      const allowed = ended === 'unknown' ? [0, 1] : [ended === 'unavailable' ? 0 : 1];
      stage.check(allowed.includes(times), `update ${id} took effect ${times} times`);
      stage.count(typeof ended === 'object' ? 'an update has returned' : 'an update has failed');
    }
  };
};

/** Calls of one client on one key take effect in their order, also behind an asynchronous schema. */
export const order: Workload = async (stage) => {
  const validate = async (value: unknown) => {
    await stage.sleep(20);
    return { value };
  };
  let keys = 0;
  for (const db of stage.clients) {
    const checked = db.map('', { schema: { '~standard': { validate } } });
    stage.loop(600, async () => {
      const key = `order:${keys++}`;
      const first = stage.random.chance(0.3) ? checked.set(key, 1) : db.set(key, 1);
      const calls = [
        first,
        db.get(key),
        db.increment(key),
        db.get(key),
        db.delete(key),
        db.get(key),
      ];
      const endings = await Promise.all(calls.map(ending<unknown>));
      const values = endings.flatMap((ended) => (typeof ended === 'object' ? [ended.value] : []));
      if (values.length < calls.length) return;
      const results = JSON.stringify(values);
      stage.check(
        results === '[true,"1",2,"2",true,null]',
        `calls overtook each other: ${results}`,
      );
      stage.count('calls have kept their order');
    });
  }
  return async () => {};
};
