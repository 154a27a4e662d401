import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { it } from 'node:test';
import { commitOf } from '../../releases.ts';
import { ask } from '../../server/gateway/gateway-rig.ts';
import { withCluster } from '../cluster.ts';
import { buildRelease, missingRelease } from '../upgrade-build.ts';
import { dkvs, top } from './operator.ts';

const RELEASE = commitOf('0.15');
const skip = missingRelease(RELEASE);
const TOO_OLD = 'its version is too old; dkvs top needs 0.16 or later';

it('dkvs top names a node of 0.15, and sees the programs behind a gateway of 0.15', {
  skip,
}, async (t) => {
  const old = await buildRelease(RELEASE);
  await withCluster({ program: (name) => (name === 'n1' ? old : null) }, async (cluster) => {
    await cluster.makeLeader('n2');
    await cluster.startGateway({ dkvs: old });
    const socket = await cluster.atGateway().dial();
    t.after(() => socket.destroy());
    await ask(socket, 'CLIENT SETNAME shop');
    const { nodes, programs } = await top(cluster);
    assert.deepEqual(
      nodes.map(({ error }) => error),
      [TOO_OLD, null, null],
    );
    assert.equal(
      programs.find(({ name }) => name === 'shop')!.gateway,
      `${hostname()}:${cluster.gatewayPort}`,
    );
    assert.match(
      (await dkvs(cluster, 'top --seconds 1')).stdout,
      /^n1 is not included: its version is too old/m,
    );
    await cluster.makeLeader('n1');
    assert.match(
      (await dkvs(cluster, 'client list')).stdout,
      new RegExp(`laddr=${cluster.address('n1')} `),
    );
  });
});

it('dkvs top fails if all nodes run 0.15, or none runs', { skip }, async () => {
  const old = await buildRelease(RELEASE);
  await withCluster({ size: 1, program: () => old }, async (cluster) => {
    const tooOld = await dkvs(cluster, 'top');
    assert.deepEqual([tooOld.code, tooOld.stderr.includes(TOO_OLD)], [1, true]);
    await cluster.kill('n1');
    assert.equal((await dkvs(cluster, 'top --timeout 1s')).code, 5);
  });
});
