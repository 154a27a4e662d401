import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timed } from '../../stopwatch.ts';
import { Cluster, USUAL_TIMING } from '../cluster.ts';
import { collectionsIn, LIMIT_BYTES, tracedDkvs } from './limited-node.ts';
import { statusOf } from './reports.ts';
import { RUNTIMES } from './runtimes.ts';

const PUSH = ['RPUSH', 'jobs', ...Array<string>(100).fill('v'.repeat(1030))];
const runtime = RUNTIMES[0]!;

test('three full nodes collect their garbage without an election', {
  skip: timed || runtime.skip,
}, async (t) => {
  const cluster = await Cluster.start({
    ...USUAL_TIMING,
    program: () => tracedDkvs(runtime),
    flags: () => [`--memory-limit=${LIMIT_BYTES}`],
  });
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  const { term } = await statusOf(cluster, leader);
  const fill = async () => {
    for (;;) await cluster.client.command(PUSH);
  };
  await assert.rejects(fill, /OOM /);
  const before = collectionsIn(cluster.log(leader)).length;
  for (let round = 0; round < 3; round++) {
    for (let pop = 0; pop < 150; pop++) await cluster.client.command(['LPOP', 'jobs', '100']);
    await assert.rejects(fill, /OOM /);
  }
  const pausesMs = collectionsIn(cluster.log(leader));
  t.diagnostic(`the leader has paused for ${pausesMs.join(', ')} ms`);
  assert.ok(pausesMs.length > before, 'the full leader has not collected');
  for (const name of cluster.names) assert.equal((await statusOf(cluster, name)).term, term);
});
