import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { amount, slow } from '../../amount.ts';
import { otherSeeds, seeds } from '../../seeds.ts';
import { worlds } from '../test-world.ts';
import { bank, order, updates } from './data-workloads.ts';
import { injectFaults } from './faults.ts';
import { jobBudgets, jobs } from './job-workloads.ts';
import { elections, locks, subscriptions } from './long-running-workloads.ts';
import { WorkloadContext } from './workload-context.ts';

/*
 * Three clients of the library run all workloads at once on a simulated cluster, while nodes are killed,
 * frozen and cut off. Each workload checks the promises of one feature. A seed decides everything.
 */

const SEEDS = seeds(amount(2, 15));
const FAULTS = 5;
const WORKLOADS = [bank, updates, order, locks, elections, subscriptions, jobs, jobBudgets];

/** Without these, the checks would prove little. */
const SITUATIONS = [
  'a transaction was undone',
  'a function saw half of a transaction',
  'a mirror has reported a problem',
  'an update has returned',
  'an update has failed',
  'calls have kept their order',
  'the lock was lost',
  'the lead was lost',
  'a message was lost in a gap',
  'a lease was lost',
  'a handler ran to its end twice',
  'a job has kept conflicting',
  'a job has waited through a fault',
];

const start = worlds();

async function play(context: WorkloadContext): Promise<void> {
  const checks: (() => Promise<void>)[] = [];
  for (const workload of WORKLOADS) checks.push(await workload(context));
  await injectFaults(context, FAULTS);
  await context.stopLoops();
  // A majority is enough, even if the other node still answers its clients.
  const nodeOfSubscriber = context.pick(context.clients)['hub']['stream']?.address.host ?? 'n1';
  context.cluster.cutOff(nodeOfSubscriber, { clients: false });
  await context.sleep(15_000, 15_000);
  for (const check of checks) await check();
  await Promise.all(context.clients.map((db) => db.end()));
  context.check((await context.observer.get('chief')) === null, 'the lead outlasts end()');
}

describe('the library under random faults', () => {
  const seen = new Set<string>();
  for (const seed of SEEDS) {
    it(`keeps its promises with seed ${seed}`, { skip: slow }, async () => {
      const context = new WorkloadContext((await start({ seed })).cluster, seed);
      context.check(await context.drive(play(context), 300_000), 'a call never ends');
      assert.deepEqual(context.violations.slice(0, 5), []);
      for (const situation of context.counts.keys()) seen.add(situation);
    });
  }

  it('gets into the situations that the checks are for', { skip: slow || otherSeeds }, () => {
    const missed = SITUATIONS.filter((situation) => !seen.has(situation));
    assert.deepEqual(missed, []);
  });
});
