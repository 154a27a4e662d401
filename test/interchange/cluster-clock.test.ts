import assert from 'node:assert/strict';
import { it } from 'node:test';
import { bytesOf } from '../../src/base/bytes/bytes.ts';
import type { Client } from '../../src/client/client.ts';
import { clusterClock, earlyExpiryWarning } from '../../src/interchange/import/cluster-clock.ts';

it('an import takes the time of the cluster to the millisecond, so keys do not expire early', async () => {
  const items = ['1700000000', '987000'].map((text) => ({ kind: 'bulk', bytes: bytesOf(text) }));
  const client = { command: async () => ({ kind: 'array', items }) } as unknown as Client;
  const startMs = performance.now();
  const aheadMs = Math.round((await clusterClock(client))()) - 1_700_000_000_987;
  assert.ok(aheadMs >= 0 && aheadMs <= Math.ceil(performance.now() - startMs), `${aheadMs} ms`);
});

/** A node whose clock has this error. @param logAheadMs null if the user may run no script */
function nodeWith(nodeAheadMs: number, logAheadMs: number | null): Client {
  const command = async ([name]: readonly string[]) => {
    const aheadMs = name === 'TIME' ? nodeAheadMs : logAheadMs;
    if (aheadMs === null) throw new Error('NOPERM');
    const texts = [String(Math.floor((Date.now() + aheadMs) / 1000)), '0'];
    return { kind: 'array', items: texts.map((text) => ({ kind: 'bulk', bytes: bytesOf(text) })) };
  };
  return { command } as unknown as Client;
}

it('an import ignores the clock of its node, and warns of a cluster that is ahead', async () => {
  assert.equal(earlyExpiryWarning(await clusterClock(nodeWith(3_600_000, 0))), null);
  assert.match(earlyExpiryWarning(await clusterClock(nodeWith(0, 3_600_000)))!, /1 hour ahead/);
});

it('an import without scripts refuses a clock by which it could lose keys', async () => {
  await clusterClock(nodeWith(0, null), true);
  await clusterClock(nodeWith(-3_600_000, null));
  await assert.rejects(clusterClock(nodeWith(3_600_000, null)), /differ by 1 hour/);
  await assert.rejects(clusterClock(nodeWith(-3_600_000, null), true), /differ by 1 hour/);
});
