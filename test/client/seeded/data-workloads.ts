import {
  type Mirror,
  ReplyError,
  type TransactionScope,
  type TypedMap,
} from '../../../src/api/index.ts';
import { ending, type Workload, type WorkloadContext } from './workload-context.ts';

const ACCOUNTS = ['account:a', 'account:b', 'account:c'];
const TOTAL = 300;

const sumOf = (values: readonly unknown[]): number =>
  values.reduce<number>((sum, value) => sum + Number(value), 0);

/** Transfers keep the total, for every transaction that reads it and in every mirror. */
export const bank: Workload = async (context) => {
  const { clients, observer } = context;
  await observer.command(['MSET', ...ACCOUNTS.flatMap((key) => [key, 100]), 'closed', 'text']);
  const mirrors = await Promise.all(
    clients.map((db) => mirrorOfAccounts(context, db.map<number>('account:'))),
  );
  for (const db of clients) {
    context.loop(800, () =>
      ending(db.transaction((tx) => transfer(context, tx))).catch(expectClosed(context)),
    );
    context.loop(1500, async () => {
      const throws = context.random.chance(0.5);
      const total = await ending(db.transaction((tx) => audit(context, tx, throws)));
      if (typeof total === 'object')
        context.check(total.value === TOTAL, `a transaction has read ${total.value}`);
    });
  }
  context.loop(4000, () => ending(observer.set('account:invalid', '{')));
  return async () => {
    const balances = await observer.getMany(ACCOUNTS);
    context.check(sumOf(balances) === TOTAL, `the accounts have ${balances}`);
    for (const mirror of mirrors) {
      const copy = [...mirror].sort().map(([, balance]) => balance);
      context.check(String(copy) === String(balances), `a mirror has ${copy}, not ${balances}`);
    }
  };
};

async function transfer(context: WorkloadContext, tx: TransactionScope): Promise<void> {
  const from = context.pick(ACCOUNTS);
  const amount = 1 + context.random.below(9);
  if (context.random.chance(0.5)) tx.increment(from, -amount);
  else {
    const balance = Number(await tx.get(from));
    await context.sleep(200);
    tx.set(from, balance - amount);
  }
  tx.increment(context.random.chance(0.15) ? 'closed' : context.pick(ACCOUNTS), amount);
}

const expectClosed = (context: WorkloadContext) => (error: unknown) => {
  if (!(error instanceof ReplyError && error.key === 'closed')) throw error;
  context.count('a transaction was undone');
};

async function audit(
  context: WorkloadContext,
  tx: TransactionScope,
  throws: boolean,
): Promise<number> {
  let total = 0;
  for (const key of ACCOUNTS) {
    total += Number(await tx.get(key));
    await context.sleep(200);
  }
  if (total !== TOTAL) context.count('a function saw half of a transaction');
  if (total !== TOTAL && throws) throw new Error(`the error of a function that has read ${total}`);
  return total;
}

async function mirrorOfAccounts(
  context: WorkloadContext,
  accounts: TypedMap<number>,
): Promise<Mirror<number>> {
  const mirror: Mirror<number> = await accounts.mirror({
    onProblem: () => context.count('a mirror has reported a problem'),
    onChange: () => {
      const total = sumOf([...mirror].map(([, balance]) => balance));
      context.check(total === TOTAL, `a mirror has ${total} in onChange`);
    },
  });
  return mirror;
}

/** Each update takes effect once if it returns, and not at all if it is unavailable. */
export const updates: Workload = async (context) => {
  const endings: Awaited<ReturnType<typeof ending>>[] = [];
  let next = 0;
  // The last client's timeout is shorter than an election, so some of its updates fail.
  for (const db of [...context.clients, context.cluster.connect({ timeout: 500 })]) {
    const append = async () => {
      const id = next++;
      endings[id] = await ending(
        db.map<number[]>('').update('list', (ids) => [...ids, id], { initial: [] }),
      );
    };
    context.loop(2500, () => Promise.all([append(), append(), append()]));
  }
  return async () => {
    const ids = (await context.observer.map<number[]>('').get('list')) ?? [];
    for (const [id, ended] of endings.entries()) {
      const times = ids.filter((each) => each === id).length;
      const allowed = ended === 'unknown' ? [0, 1] : [ended === 'unavailable' ? 0 : 1];
      context.check(allowed.includes(times), `update ${id} took effect ${times} times`);
      context.count(typeof ended === 'object' ? 'an update has returned' : 'an update has failed');
    }
  };
};

/** Calls of one client on one key take effect in their order, also behind an asynchronous schema. */
export const order: Workload = async (context) => {
  const validate = async (value: unknown) => {
    await context.sleep(20);
    return { value };
  };
  let keys = 0;
  for (const db of context.clients) {
    const checked = db.map('', { schema: { '~standard': { validate } } });
    context.loop(600, async () => {
      const key = `order:${keys++}`;
      const first = context.random.chance(0.3) ? checked.set(key, 1) : db.set(key, 1);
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
      context.check(
        results === '[true,"1",2,"2",true,null]',
        `calls overtook each other: ${results}`,
      );
      context.count('calls have kept their order');
    });
  }
  return async () => {};
};
