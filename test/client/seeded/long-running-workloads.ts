import type { Database, Held } from '../../../src/api/index.ts';
import { aborted } from '../test-world.ts';
import { ending, type Workload, type WorkloadContext } from './workload-context.ts';

/** Checks that each holder of a lock was told to stop before the next one begins. */
class Holders {
  private readonly context: WorkloadContext;
  private readonly name: string;
  private last: { readonly token: number; isTold: boolean } | null = null;

  constructor(context: WorkloadContext, name: string) {
    this.context = context;
    this.name = name;
  }

  begin({ signal, token }: Held): void {
    const { last, name, context } = this;
    context.check(last?.isTold ?? true, `${name} has two holders`);
    context.check(token > (last?.token ?? 0), `the token of ${name} fell to ${token}`);
    const holder = { token, isTold: false };
    this.last = holder;
    signal.addEventListener('abort', () => {
      holder.isTold = true;
      if (/not renewed/.test(signal.reason.message)) context.count(`${name} was lost`);
    });
  }
}

/** A lock has one holder at a time, and a wait for it ends in time. */
export const locks: Workload = async (context) => {
  const holders = new Holders(context, 'the lock');
  for (const db of context.clients) {
    context.loop(1000, async () => {
      const sinceMs = context.nowMs;
      let waitedMs: number | null = null;
      let wasLost = false;
      await ending(
        db.withLock('lock', { ttl: '1500ms', wait: '1500ms' }, async (held) => {
          waitedMs = context.nowMs - sinceMs;
          holders.begin(held);
          await context.sleep(3000);
          wasLost = held.signal.aborted;
        }),
      ).catch((error) => {
        if (!wasLost || error.code !== 'LOCK_LOST') throw error;
      });
      waitedMs ??= context.nowMs - sinceMs;
      // The commands of the last attempt may take a second each.
      context.check(waitedMs < 6000, `a wait of 1.5 s took ${waitedMs} ms`);
    });
  }
  return async () => void (await context.observer.lock('lock', { wait: 0 }));
};

/** An election has one leader at most, and has one again after the faults. */
export const elections: Workload = async (context) => {
  const holders = new Holders(context, 'the lead');
  const valueByToken = new Map<number, number | undefined>();
  const lead = (value: number | undefined) => async (held: Held) => {
    holders.begin(held);
    valueByToken.set(held.token, value);
    await aborted(held.signal);
    held.signal.throwIfAborted();
  };
  const candidates = context.clients.map((db, i) => {
    // The first candidate has no value.
    const value = i || undefined;
    return db.elect('chief', { ttl: '2s', value }, lead(value));
  });
  let lastToken = 0;
  const watch = await context.pick(context.clients).watchLeader('chief', {
    onProblem: () => {},
    onChange(leader) {
      if (leader === null || leader.token === null) return;
      context.check(leader.token > lastToken, `a watch went back to the token ${leader.token}`);
      lastToken = leader.token;
    },
  });
  for (const { ended } of candidates) {
    ended.catch((error: Error) => context.check(false, `an election has ended: ${error.message}`));
  }
  return async () => {
    const leaders = candidates.filter(({ isLeader }) => isLeader).length;
    context.check(leaders === 1, `the election has ${leaders} leaders`);
    const [token, value] = [...valueByToken].at(-1)!;
    const expected = JSON.stringify({ value: value ?? null, token: value ? token : null });
    for (const seen of [watch.current, await context.observer.leader('chief')])
      context.check(JSON.stringify(seen) === expected, `the leader is ${JSON.stringify(seen)}`);
  };
};

/** A number as a subscriber has received it, or a gap that it was told of. */
type Heard = number | 'gap';

/** Subscribers get messages once and in order, and miss none without being told. */
export const subscriptions: Workload = async (context) => {
  const publisher = context.clients[2]!;
  const subscribers = await Promise.all(context.clients.map((db) => listen(context, db)));
  const published: number[] = [];
  const doubtful = new Set<number>();
  let next = 0;
  const publish = async (db: Database) => {
    const numbers = [next++, next++];
    const endings = await Promise.all(numbers.map((n) => ending(db.publish('news', n))));
    for (const [i, ended] of endings.entries()) {
      if (ended === 'unknown') doubtful.add(numbers[i]!);
      else if (ended !== 'unavailable') published.push(numbers[i]!);
    }
  };
  context.loop(600, () => publish(publisher));
  return async () => {
    await publish(context.observer);
    await context.sleep(2000, 2000);
    // The two messages of one call have no order.
    const pairOf = (n: number) => n >> 1;
    for (const heard of subscribers) {
      const sure = heard.filter((n) => n === 'gap' || !doubtful.has(n));
      const numbers = sure.filter((n) => n !== 'gap');
      context.check(new Set(numbers).size === numbers.length, 'a message came twice');
      context.check(numbers.includes(next - 1), 'a subscriber gets no more messages');
      for (const [i, n] of numbers.entries()) {
        const isInOrder = pairOf(n) >= pairOf(numbers[i - 1] ?? 0);
        context.check(isInOrder && published.includes(n), `message ${n} is out of place`);
      }
      for (const n of published.filter((each) => !numbers.includes(each))) {
        const from = sure.findLastIndex((each) => each !== 'gap' && pairOf(each) < pairOf(n));
        const to = sure.findIndex((each) => each !== 'gap' && pairOf(each) > pairOf(n));
        const isTold = sure.slice(from + 1, to < 0 ? undefined : to).includes('gap');
        context.check(isTold, `message ${n} is missing without a gap`);
        context.count('a message was lost in a gap');
      }
    }
  };
};

/** Reads in one loop after the other. */
async function listen(context: WorkloadContext, db: Database): Promise<readonly Heard[]> {
  const heard: Heard[] = [];
  const news = await db.subscribe('news', { onGap: () => heard.push('gap') });
  const read = async () => {
    for await (const text of news) {
      heard.push(Number(text));
      if (context.random.chance(0.3)) return void read();
    }
  };
  void read();
  return heard;
}
