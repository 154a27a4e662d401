import assert from 'node:assert/strict';
import { until } from '../../until.ts';
import type { Cluster } from '../cluster.ts';
import type { Command } from '../program.ts';
import { withLimits } from '../upgrade-build.ts';

/** Nodes take snapshots and compare their data so often that both happen while builds are mixed. */
export const checked = (dkvs: Command): Command =>
  withLimits(dkvs, {
    segmentBytes: 5 * 2 ** 20,
    snapshotLogBytesMin: 64 * 1024,
    stateCheckMs: 500,
  });

/** Waits until the nodes have compared their data after everything that is committed now. */
export async function agree(cluster: Cluster): Promise<void> {
  const { commitIndex } = await cluster.runningStatus(await cluster.leader());
  await cluster.caughtUp();
  const haveAgreed = async () => {
    const status = await cluster.runningStatus(await cluster.leader());
    const { agreedIndex, differing } = status as unknown as Record<string, unknown>;
    assert.deepEqual(differing, []);
    return Number(agreedIndex) >= commitIndex;
  };
  await until(haveAgreed, () => `a comparison of the data after entry ${commitIndex}`);
  for (const name of cluster.names) assert.doesNotMatch(cluster.log(name), /states-differ/);
}
