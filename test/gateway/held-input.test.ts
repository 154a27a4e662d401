import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { encodeRequest, encodeRequests } from '../../src/protocol/resp/request-writer.ts';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { slow } from '../amount.ts';
import { GatewayWorld } from './gateway-world.ts';

test('a gateway counts the replies that a paused link holds', { skip: slow }, () => {
  const heldBytes = (seed: number) => {
    const world = new GatewayWorld({ seed, limits: { clientPauseOutputBytes: 1000 } });
    const deaf = world.program(`SET k ${'v'.repeat(16_000)}`);
    deaf.pause();
    deaf.pipeline(...Array(60).fill('GET k'));
    world.run(200);
    const { bufferedBytes } = world.gateway.stats;
    const streams = [...world.network.host(GATEWAY.host)!.streams];
    const unsentBytes = streams.reduce((sum, stream) => sum + stream.bufferedBytes, 0);
    return bufferedBytes - unsentBytes;
  };
  // The link holds a whole reply only if the packets fall that way. An incomplete one is shorter
  // than this.
  assert.ok(Array.from({ length: 16 }, (_, i) => i + 1).some((seed) => heldBytes(seed) > 17_000));
});

describe('input behind a blocking command', { skip: slow }, () => {
  const blocked = () => {
    const world = new GatewayWorld({ limits: { clientsBytesMax: 2 ** 28 } });
    const worker = world.program();
    worker.pipeline('BLPOP jobs 0');
    world.run(100);
    return { worker, world };
  };

  test('counts with its length, however short its packets are', () => {
    const { worker, world } = blocked();
    const texts = Array.from({ length: 140 }, (_, i) => `${i}`.padEnd(1000, 'abc'));
    const bytes = encodeRequests(texts.map((text) => encodeRequest(['ECHO', text])));
    for (let at = 0; at < bytes.length; at++) {
      worker.raw(bytes.subarray(at, at + 1));
      world.run(0.01);
    }
    assert.equal(worker.take(), '(waiting)');
    assert.ok(world.gateway.stats.bufferedBytes < 2 * bytes.length);
    world.direct('RPUSH jobs a');
    assert.equal(worker.take(), '[$jobs $a]');
    assert.equal(worker.take(texts.length), `$${texts.join(' $')}`);
  });

  test('ends the wait only above 16 MiB', () => {
    const { worker } = blocked();
    const blanks = new Uint8Array(2 ** 16).fill(10);
    for (let i = 0; i < 2 ** 8; i++) worker.raw(blanks);
    assert.equal(worker.take(), '(waiting)');
    worker.raw(blanks.subarray(0, 1));
    assert.match(worker.take(), /^-UNBLOCKED more than 16777216 bytes/);
  });
});

test("a relayed client's command runs after a silence of its trunk", () => {
  const world = new GatewayWorld();
  const relayed = world.program('CLIENT REPLY ON');
  for (const { place } of world.followers)
    world.network.clogOneWay(GATEWAY.host, place.host, world.scheduler.nowMs + 600);
  assert.equal(relayed.call('ECHO late'), '$late');
});
