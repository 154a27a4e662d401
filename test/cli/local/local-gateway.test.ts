import assert from 'node:assert/strict';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { describe, it, type TestContext } from 'node:test';
import { clusterOptions } from '../../../src/cli/commands/cluster.ts';
import { openLocalGateway } from '../../../src/cli/local/local-gateway.ts';
import { gatewayPortOf } from '../../../src/cli/local/local-ports.ts';
import { commonOptions, resolveSettings } from '../../../src/nodejs/settings/settings.ts';
import { slow } from '../../amount.ts';
import { ask, GatewayRig, LISTEN, typeAt } from '../../server/gateway/gateway-rig.ts';

/** A client that has connected before the gateway's start. The first of the gateway's nodes is dead. */
async function connected(t: TestContext) {
  const rig = await GatewayRig.create(t);
  const node = await rig.alone();
  const options = { port: rig.port(LISTEN), clientsMax: 10, needsClientCertificate: false };
  const nodes = [2, 1].map((number) => ({ host: '127.0.0.1', port: rig.port(number) }));
  const { close, gateway } = await openLocalGateway(options, nodes, null, () => {});
  t.after(close);
  const client = rig.dial();
  await node.until(() => gateway.stats.connections === 1, 'the client');
  gateway.start();
  return { client, node, rig };
}

describe('the gateway of a local cluster', () => {
  it('delivers a large reply to a client that has ended its side', { skip: slow }, async (t) => {
    const value = `$${1 << 20}\r\n${Buffer.alloc(1 << 20, 'abcdefg')}\r\n`;
    const { client } = await connected(t);
    assert.equal(await ask(client, 'INCR n'), ':1');
    client.end(`*2\r\n$4\r\nECHO\r\n${value}`.repeat(4));
    assert.ok((await text(client)) === value.repeat(4));
  });

  it('takes an early client past a dead node', { skip: slow }, async (t) => {
    assert.equal(await typeAt((await connected(t)).client, 'PING'), '+PONG');
  });

  it('ends a relayed connection if its node ends', { skip: slow }, async (t) => {
    const { client, node } = await connected(t);
    // A write waits until the new cluster has sessions.
    assert.equal(await ask(client, 'INCR n'), ':1');
    assert.match(await ask(client, 'ONCE OPEN'), /^[^-]/);
    await Promise.all([once(client, 'end'), node.stop()]);
  });

  it('frees the client at the node if it resets its connection', { skip: slow }, async (t) => {
    const { client, node, rig } = await connected(t);
    const isListed = async () => (await rig.ask('CLIENT LIST')).includes('name=mine');
    assert.equal(await ask(client, 'CLIENT SETNAME mine'), '+OK');
    assert.ok(await isListed());
    client.resetAndDestroy();
    await node.until(async () => !(await isListed()), 'the close');
  });

  const specs = [...clusterOptions, ...commonOptions];
  const portWith = (env: Record<string, string>, flags: Record<string, string[]> = {}) =>
    gatewayPortOf(resolveSettings(specs, specs, new Map(Object.entries(flags)), env));

  it('has the port of Redis only if the user asks for it', () => {
    assert.equal(portWith({}), 7099);
    assert.equal(portWith({ DKVS_PORT: '6281' }), 6378);
    assert.equal(portWith({ DKVS_GATEWAY_PORT: '6379' }), 6379);
  });

  it('refuses the former name of its variable, and names the present one', () => {
    assert.throws(() => portWith({ DKVS_STANDALONE_PORT: '8001' }), { hint: /DKVS_GATEWAY_PORT/ });
  });

  it("ignores the variables of a Kubernetes service, and a program's own variables", () => {
    const env = { DKVS_GATEWAY_PORT: 'tcp://10.0.0.1:6379', DKVS_GATEWAY_HOST: 'localhost' };
    assert.equal(portWith({ ...env, DKVS_GATEWAY_CERT: 'a.pem', DKVS_GATEWAY_POOL: '5' }), 7099);
  });
});
