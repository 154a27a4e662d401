import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GATEWAY } from '../../src/sim/programs/gateway-host.ts';
import { GatewayWorld } from './gateway-world.ts';

test('a gateway counts the replies that a paused link holds', () => {
  const world = new GatewayWorld({ limits: { clientPauseOutputBytes: 1000 } });
  const deaf = world.program(`SET k ${'v'.repeat(16_000)}`);
  deaf.pause();
  deaf.pipeline(...Array(60).fill('GET k'));
  world.run(200);
  const { bufferedBytes } = world.gateway.stats;
  const streams = [...world.network.host(GATEWAY.host)!.streams];
  const unsentBytes = streams.reduce((sum, stream) => sum + stream.bufferedBytes, 0);
  // An incomplete reply is shorter than that.
  assert.ok(bufferedBytes - unsentBytes > 17_000, `${bufferedBytes} with ${unsentBytes} unsent`);
});

test("a relayed client's command runs after a silence of its trunk", () => {
  const world = new GatewayWorld();
  const relayed = world.program('CLIENT REPLY ON');
  for (const { place } of world.followers)
    world.network.clogOneWay(GATEWAY.host, place.host, world.scheduler.nowMs + 600);
  assert.equal(relayed.call('ECHO late'), '$late');
});
