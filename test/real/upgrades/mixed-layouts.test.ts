import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplyError } from '../../../src/client/errors.ts';
import { drawLayouts } from '../../kv/generated/layouts.ts';
import { LAST_RELEASE } from '../../releases.ts';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { DKVS } from '../program.ts';
import { buildRelease, missingRelease } from '../upgrade-build.ts';
import { agree, checked } from './state-checks.ts';

const RELEASE = LAST_RELEASE.commit;
const NEW_NODE = 'n1';
const JOBS = 60;
const FILLER = 'x'.repeat(1_000_000);

/** Adds jobs, so that the next snapshot has both layouts, whatever the generated commands have left. */
async function addJobs({ client }: Cluster): Promise<void> {
  const payloads = Array.from({ length: JOBS }, (_, job) => `${job}`.padEnd(1030, '.'));
  await client.command(['RPUSH', 'list', ...payloads]);
  await Promise.all(
    payloads.map((data, job) => client.command(['HSET', `job${job}`, 'data', data])),
  );
}

/** Many generated commands fail on purpose. */
async function runGenerated({ client }: Cluster, seed: number): Promise<void> {
  const { steps } = drawLayouts(seed);
  let errors = 0;
  for (const { request } of steps) {
    await client.command(request).catch((error) => {
      if (!(error instanceof ReplyError)) throw error;
      errors++;
    });
  }
  assert.ok(errors < steps.length / 2, `${errors} commands have failed`);
}

/** Writes until the leader has truncated its log after everything that it has now. */
async function truncateLog(cluster: Cluster, leader: string): Promise<void> {
  const { lastIndex } = await cluster.runningStatus(leader);
  const isTruncated = async () => {
    await cluster.client.command(['HSET', 'filler', 'field', FILLER]);
    const status = await cluster.runningStatus(leader);
    return (status as unknown as { firstIndex: number }).firstIndex > lastIndex;
  };
  await until(isTruncated, () => `${leader} to truncate its log after entry ${lastIndex}`);
}

test('nodes of the last release and of this build agree under generated commands, and load the snapshots of each other', {
  skip: missingRelease(RELEASE),
}, async () => {
  const released = checked(await buildRelease(RELEASE));
  const program = (name: string) => (name === NEW_NODE ? checked(DKVS) : released);
  await withCluster({ program }, async (cluster) => {
    let seed = 0;
    for (const [sender, receiver] of [
      [NEW_NODE, 'n2'],
      ['n2', NEW_NODE],
    ] as const) {
      await cluster.makeLeader(sender);
      await runGenerated(cluster, seed++);
      await agree(cluster);

      await cluster.stop(receiver);
      await runGenerated(cluster, seed++);
      await addJobs(cluster);
      await truncateLog(cluster, sender);
      await cluster.start(receiver);
      await cluster.caughtUp();
      assert.equal(await cluster.leader(), sender);
      assert.match(cluster.log(receiver), /Restored the data from the snapshot/);

      // A wrongly loaded block shows only when it is changed.
      for (let rank = 2; rank < JOBS; rank += 7)
        await cluster.client.command(['LSET', 'list', `${-rank}`, 'changed']);
      await runGenerated(cluster, seed++);
      await agree(cluster);
    }
  });
});
