import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { withCluster } from '../cluster.ts';
import { Endpoint } from '../endpoint.ts';
import { statusOf } from '../health/reports.ts';
import { production } from '../profile.ts';

async function ask(endpoint: Endpoint, ...words: string[]): Promise<string> {
  const socket = await endpoint.dial();
  socket.write(encodeRequest(words));
  const [reply] = await once(socket, 'data');
  socket.destroy();
  return `${reply}`;
}

test('the production profile requires TLS and a login, and limits app and the memory', () =>
  withCluster({ profile: production(), size: 1 }, async (cluster) => {
    await cluster.startGateway();
    const node = cluster.atNode('n1');
    assert.match(
      await ask(new Endpoint(node.port), 'GET', 'k'),
      /only accepts connections with TLS/,
    );
    for (const endpoint of [node, cluster.atGateway()]) {
      const { authority, port } = endpoint;
      assert.match(await ask(new Endpoint(port, authority), 'GET', 'k'), /^-NOAUTH/);
      assert.equal(await ask(endpoint, 'SET', 'k', 'v'), '+OK\r\n');
      assert.match(await ask(endpoint, 'ACL', 'LIST'), /^-NOPERM/);
    }
    assert.equal((await statusOf(cluster, 'n1')).memory?.limitBytes, 2560 * 2 ** 20);
  }));
