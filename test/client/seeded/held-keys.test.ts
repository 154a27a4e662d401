import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Database, HeldKey } from '../../../src/api/index.ts';
import { amount, slow } from '../../amount.ts';
import { otherSeeds, seeds } from '../../seeds.ts';
import { worlds } from '../test-world.ts';
import { injectFaults } from './faults.ts';
import { ending, type Workload, WorkloadContext } from './workload-context.ts';

const SEEDS = seeds(amount(2, 15));

const TTL_MS = 3000;
/** How long after a fault every key must be right again: a client replaces a silent connection, and may
 *  wait twice as long on the next. */
const RECOVERY_MS = 8000;
/** A key that its successor has left is found absent after this time: a pause, and a few commands. */
const RETURN_MS = 1000;

/** What the observer must find in a key, once the cluster has been calm for long enough. */
interface Expectation {
  readonly values: readonly (number | null)[];
  readonly sinceMs: number;
  readonly withinMs: number;
}

/**
 * A held key is never missing for long while its holder is well, nor present for long after its end. Each
 * round of a client holds a new key, changes it, and ends in one of three ways.
 */
const heldKeys: Workload = async (context) => {
  const expected = new Map<string, Expectation>();
  const expect = (key: string, withinMs: number, ...values: (number | null)[]) =>
    void expected.set(key, { values, sinceMs: context.nowMs, withinMs });
  const hold = (db: Database, key: string, value: number) =>
    ending(db.map<number>('held:').hold(key, value, { ttl: TTL_MS, onProblem: () => {} }));

  async function release(key: string, me: HeldKey<number>): Promise<void> {
    expected.delete(key);
    const released = await ending(me.release());
    if (typeof released === 'string') context.count('a release has failed');
    expect(key, typeof released !== 'string' && released.value ? 0 : TTL_MS, null);
  }

  async function change(key: string, me: HeldKey<number>): Promise<void> {
    expect(key, 0, 1, 2);
    const changed = await ending(me.set(2));
    if (changed !== 'unknown') expect(key, 0, changed === 'unavailable' ? 1 : 2);
  }

  /** The former holder must leave its successor alone, although both have the same value. */
  async function handOver(key: string, former: HeldKey<number>): Promise<void> {
    expected.delete(key);
    const successor = await hold(context.observer, key, 2);
    await context.sleep(1500);
    if (typeof successor === 'string') return await release(key, former);
    const [first, last] = context.random.chance(0.5)
      ? [former, successor.value]
      : [successor.value, former];
    const [sinceMs, wasHeld] = [context.nowMs, successor.value.isHeld];
    const released = await ending(first.release());
    if (first === former && wasHeld && context.since(sinceMs - RECOVERY_MS).faults === 0)
      context.check(
        JSON.stringify(released) === '{"value":false}',
        `${key} was deleted by mistake`,
      );
    context.count('a held key was taken over');
    expect(key, TTL_MS / 3 + RETURN_MS, 1, 2);
    await context.sleep(4000, 2000);
    await release(key, last);
  }

  let keys = 0;
  for (const client of context.clients) {
    context.loop(500, async () => {
      const key = String(keys++);
      const fate = context.pick(['release', 'hand over', 'crash'] as const);
      const db = fate === 'crash' ? context.cluster.connect({ timeout: '3s' }) : client;
      const held = await hold(db, key, 1);
      if (typeof held === 'string') {
        if (fate === 'crash') db.close();
        return expect(key, TTL_MS, null);
      }
      const me = held.value;
      const [{ signal }, sinceMs] = [me, context.nowMs];
      expect(key, 0, 1);
      await context.sleep(4000);
      await change(key, me);
      await context.sleep(8000);
      if (me.isHeld && me.signal !== signal) context.count('a held key has returned');
      if (!signal.aborted && context.since(sinceMs).faults > 0)
        context.count('a held key has outlasted a fault');
      if (fate === 'release') return await release(key, me);
      if (fate === 'hand over') return await handOver(key, me);
      db.close();
      context.count('a held key has expired after a crash');
      expect(key, TTL_MS, null);
    });
  }

  // This client is nearly always about to release a key, so a long outage meets one of its releases.
  const hasty = context.cluster.connect({ timeout: '1s' });
  context.loop(100, async () => {
    const key = String(keys++);
    const held = await hold(hasty, key, 1);
    if (typeof held === 'string') return expect(key, TTL_MS, null);
    await context.sleep(1500);
    await release(key, held.value);
  });

  // These stay through all faults. The first outlasts each of them, so it would show a revision that its
  // client has lost track of.
  const lasting: HeldKey<number>[] = [];
  for (const [i, db] of context.clients.entries()) {
    const options = { ttl: i === 0 ? 45_000 : TTL_MS, onProblem: () => {} };
    lasting.push(await db.map<number>('held:').hold(`lasting ${i}`, 1, options));
    expect(`lasting ${i}`, 0, 1);
  }

  async function observe(): Promise<void> {
    const [atMs, before] = [context.nowMs, [...expected]];
    const names = before.map(([key]) => `held:${key}`);
    const holders = lasting.map(({ signal }) => signal);
    const found = await ending(context.observer.getMany(names));
    if (typeof found === 'string') return;
    for (const [i, [key, expectation]] of before.entries()) {
      const { sinceMs, values, withinMs } = expectation;
      const value: number | null = JSON.parse(found.value[i] ?? 'null');
      // A holder that still counts on its key has it, whatever the faults.
      const isSure = holders[Number(/^lasting (\d)/.exec(key)?.[1])]?.aborted === false;
      const isCalm = context.since(atMs - RECOVERY_MS - withinMs).faults === 0;
      const isDue = isSure || (isCalm && atMs - sinceMs > withinMs * 1.1);
      if (!isDue || expected.get(key) !== expectation) continue;
      context.check(values.includes(value), `held:${key} is ${value} instead of ${values}`);
      context.count(values[0] === null ? 'a key was seen absent' : 'a key was seen present');
    }
  }
  context.loop(300, observe);

  return async () => {
    await observe();
    for (const [i, me] of lasting.entries())
      context.check(await me.release(), `held:lasting ${i} was lost for good`);
    const left = await context.observer.call<string[]>('KEYS', 'held:*');
    context.check(left.length === 0, `${left} are left`);
  };
};

const SITUATIONS = [
  'a held key has returned',
  'a held key was taken over',
  'a held key has outlasted a fault',
  'a held key has expired after a crash',
  'a release has failed',
  'a key was seen absent',
  'a key was seen present',
];

const start = worlds();

/** Bursts of faults, each followed by a calm in which all keys must be right. */
async function play(context: WorkloadContext): Promise<void> {
  const check = await heldKeys(context);
  for (let burst = 0; burst < 4; burst++) {
    await injectFaults(context, 2);
    await context.sleep(RECOVERY_MS + 3 * TTL_MS, RECOVERY_MS + 2 * TTL_MS);
  }
  await context.stopLoops();
  await context.sleep(2 * TTL_MS, 2 * TTL_MS);
  await check();
}

describe('held keys under random faults', () => {
  const seen = new Set<string>();
  for (const seed of SEEDS) {
    it(`follow their holders with seed ${seed}`, { skip: slow }, async () => {
      const context = new WorkloadContext((await start({ seed })).cluster, seed);
      context.check(await context.drive(play(context), 300_000), 'a call never ends');
      assert.deepEqual(context.violations.slice(0, 5), []);
      for (const situation of context.counts.keys()) seen.add(situation);
    });
  }

  it('get into the situations that the checks are for', { skip: slow || otherSeeds }, () => {
    const missed = SITUATIONS.filter((situation) => !seen.has(situation));
    assert.deepEqual(missed, []);
  });
});
