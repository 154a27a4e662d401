import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { SlowRelay } from '../../../bench/servers/slow-relay.ts';
import { until } from '../../until.ts';
import { Cluster, type ClusterOptions, USUAL_TIMING, withCluster } from '../cluster.ts';
import { PLAIN } from '../profile.ts';
import { DKVS } from '../program.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

const KIB = 1024;
const MIB = KIB * KIB;

const directory = mkdtempSync(join(tmpdir(), 'dkvs-slow-links-'));
after(() => rmSync(directory, { recursive: true }));
/** With the limits of the product, which allow large values. */
const WHOLE: ClusterOptions = { program: () => DKVS };

const dkvs = async (cluster: Cluster, ...args: string[]) =>
  (await spawnDkvs([...args, ...cluster.cliFlags, '--timeout=60s'], { expectedCode: 0 })).out;

const untilHealth = (cluster: Cluster, name: string, health: string) =>
  until(
    async () => new RegExp(`^${name} .* ${health}$`, 'm').test(await dkvs(cluster, 'status')),
    () => `${name} to be ${health}`,
  );

for (const [title, options] of [
  ['without TLS', { profile: PLAIN }],
  ['with TLS', {}],
] as const) {
  describe(`L16: one large write causes no election, ${title}`, () => {
    const relay = new SlowRelay();
    let cluster: Cluster;
    before(async () => {
      cluster = await Cluster.start({ ...options, ...WHOLE, ...USUAL_TIMING, relay });
    });
    after(() => cluster.close());

    for (const [bytes, roundTripMs, megabitsPerSecond] of [
      [256 * KIB, 80, 1000],
      [4 * MIB, 30, 50],
      [4 * MIB, 30, 10],
      [32 * KIB, 30, 0.3],
    ] as const) {
      it(`${bytes / KIB} KiB, ${roundTripMs} ms, ${megabitsPerSecond} Mbit/s`, async () => {
        await cluster.caughtUp();
        const { name, term } = await cluster.runningStatus(await cluster.leader());
        relay.shape = { roundTripMs, megabitsPerSecond };
        const sinceMs = performance.now();
        const write = ['SET', 'large', 'x'.repeat(bytes)];
        await cluster.client.commandTo(cluster.addressBehindRelay(name), write);
        assert.ok(performance.now() - sinceMs > 300, 'it took longer than the election timeout');
        relay.shape = null;
        const status = await cluster.runningStatus(name);
        assert.deepEqual([status.role, status.term], ['leader', term]);
      });
    }
  });
}

it('a backup takes far fewer round trips than it has blocks', async () => {
  const relay = new SlowRelay();
  await withCluster({ ...WHOLE, size: 1, relay }, async (cluster) => {
    for (const key of 'abcd') await cluster.client.command(['SET', key, 'x'.repeat(4 * MIB)]);
    relay.shape = { roundTripMs: 200, megabitsPerSecond: 1000 };
    const { blocks, tookMs } = JSON.parse(
      await dkvs(cluster, 'backup', join(directory, 'b'), '--json'),
    );
    assert.ok(blocks > 250 && tookMs < (200 * blocks) / 4, `${blocks} blocks in ${tookMs} ms`);
  });
});

it('dkvs status names a follower that is behind', async () => {
  const relay = new SlowRelay();
  await withCluster({ ...WHOLE, relay }, async (cluster) => {
    const [late] = cluster.others(await cluster.leader()) as [string];
    await cluster.kill(late);
    await cluster.client.command(['SET', 'large', 'x'.repeat(4 * MIB)]);
    relay.shape = { roundTripMs: 10, megabitsPerSecond: 0.5 };
    await cluster.start(late);
    await untilHealth(cluster, late, 'behind');
    relay.shape = null;
    await untilHealth(cluster, late, '(ok|disk slow)');
  });
});

it('dkvs status shows how much of a snapshot a follower has got', async () => {
  const relay = new SlowRelay();
  await withCluster({ relay }, async (cluster) => {
    const [late] = cluster.others(await cluster.leader()) as [string];
    await cluster.kill(late);
    // Enough for the others to cut their logs (small-log.ts).
    for (let i = 0; i < 640; i++) {
      await cluster.client.command(['SET', `key:${i % 100}`, 'x'.repeat(128 * KIB)]);
    }
    relay.shape = { roundTripMs: 10, megabitsPerSecond: 4 };
    await cluster.start(late);
    await untilHealth(cluster, late, 'snapshot [1-9]\\d?%');
    relay.shape = null;
    await untilHealth(cluster, late, '(ok|disk slow)');
  });
});
