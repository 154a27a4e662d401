import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { byteString, bytesOf } from '../../src/base/bytes/bytes.ts';
import { isUsableId } from '../../src/gateway/batches/sessions.ts';
import type { Address } from '../../src/platform/network.ts';
import { SimProcess } from '../../src/sim/platform/process.ts';
import { slow } from '../amount.ts';
import { Recorder } from '../conformance/network.ts';
import { GatewayWorld } from './gateway-world.ts';
import { PROBE } from './probe.ts';

const OLD_NODE: Address = { host: 'old', port: 7001 };

describe('a node', { skip: slow }, () => {
  const probe = (world: GatewayWorld, version: string) =>
    world.direct(PROBE.with(5, version).join(' '));

  test('tells a gateway before 0.16 to upgrade, and serves all later ones', () => {
    const world = new GatewayWorld();
    for (const reply of [world.direct('GATEWAY PROBE'), probe(world, '0.15.3')])
      assert.match(reply, /^-ERR this gateway is older than DKVS 0.16: upgrade it/);
    for (const version of ['0.16.0', '0.100.0', '1.0.0'])
      assert.match(probe(world, version), /^\+\{/);
  });
});

describe('a gateway', { skip: slow }, () => {
  test('names 0.16 if a node refuses its trunk', () => {
    const prepare = (early: GatewayWorld) => {
      early.seeds = [OLD_NODE];
      const network = early.network.attach(OLD_NODE.host, new SimProcess(early.scheduler));
      const accept: Parameters<typeof network.listen>[1] = (stream) =>
        Object.assign(new Recorder(), {
          onBytes: () => stream.write(bytesOf('-ERR syntax error\r\n')),
        });
      network.listen(OLD_NODE, accept, assert.ifError);
    };
    assert.match(`${new GatewayWorld({ prepare }).gateway.whyNotReady}`, /older than DKVS 0.16/);
  });

  test('names 0.16 if a node reports as 0.15 did', () => {
    const world = new GatewayWorld();
    for (const { place } of world.nodes)
      for (const stream of world.network.host(place.host)!.streams) {
        const write = stream.write.bind(stream);
        const renamed = (text: string) => text.replace('idleTimeoutMs', 'somethingElse');
        if (stream.peerHost === 'gateway')
          stream.write = (bytes) => write(bytesOf(renamed(byteString(bytes))));
      }
    world.run(500);
    assert.match(`${world.gateway.whyNotReady}`, /older than DKVS 0.16/);
  });

  test('uses only sessions that keep the order', () => {
    const world = new GatewayWorld();
    assert.ok(isUsableId(world.direct('GATEWAY SESSION').slice(1)));
    assert.ok(!isUsableId(world.direct('ONCE OPEN').slice(1)));
  });
});
