import assert from 'node:assert/strict';
import { it } from 'node:test';
import { bytesOf } from '../../src/base/bytes.ts';
import { clusterClock } from '../../src/cli/import/cluster-clock.ts';
import type { Client } from '../../src/client/client.ts';

it('an import takes the time of the cluster to the millisecond, so keys do not expire early', async () => {
  const items = ['1700000000', '987000'].map((text) => ({ kind: 'bulk', bytes: bytesOf(text) }));
  const client = { command: async () => ({ kind: 'array', items }) } as unknown as Client;
  const startMs = performance.now();
  const aheadMs = Math.round((await clusterClock(client))()) - 1_700_000_000_987;
  assert.ok(aheadMs >= 0 && aheadMs <= Math.ceil(performance.now() - startMs), `${aheadMs} ms`);
});
