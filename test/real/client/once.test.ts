import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import { sleep } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

const INCREMENTS = 100;

async function read(cluster: Cluster, key: string): Promise<string> {
  const reply = await cluster.client.command(['GET', key]);
  return reply.kind === 'bulk' ? byteString(reply.bytes) : reply.kind;
}

describe('writes while the leader is killed', () => {
  it('end with their results, and each has one effect', async () => {
    await withCluster({}, async (cluster) => {
      const nodes = cluster.addresses;
      const client = connect(nodes, {
        ...cluster.libraryOptions(),
        deadlineMs: 120_000,
        exactlyOnce: true,
      });
      const leader = await cluster.leader();
      const calls = [];
      for (let i = 0; i < INCREMENTS; i++) {
        calls.push(client.command(['INCR', 'n']));
        if (i === INCREMENTS / 2) void cluster.kill(leader);
        await sleep(2);
      }
      const replies = await Promise.all(calls);
      const counts = replies.map((reply) => (reply.kind === 'integer' ? Number(reply.value) : 0));
      counts.sort((a, b) => a - b);
      assert.deepEqual(
        counts,
        calls.map((_, i) => i + 1),
      );
      assert.equal(await read(cluster, 'n'), String(INCREMENTS));
      client.close();
    });
  });

  it('end with their results for the dkvs command, too', async () => {
    await withCluster({}, async (cluster) => {
      const args = ['incr', 'n', '--timeout', '10s', ...cluster.cliFlags];
      const leader = await cluster.leader();
      const killed = sleep(300).then(() => cluster.kill(leader));
      for (let i = 1; i <= 8; i++) {
        assert.equal((await spawnDkvs(args, { expectedCode: 0 })).out.trim(), String(i));
      }
      await killed;
      assert.equal(await read(cluster, 'n'), '8');
    });
  });
});
