import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Client } from '../../../src/client/client.ts';
import type { Outcome } from '../../../src/client/outcome.ts';
import { SimClock } from '../../../src/sim/platform/clock.ts';
import { SimProcess } from '../../../src/sim/platform/process.ts';
import { PEER_PORT, PeerWorld } from '../peer-world.ts';

describe('a client at the port for members', () => {
  it('learns that it needs the other port', () => {
    const world = new PeerWorld(2);
    world.startAll();
    world.until(() => world.allOpen, 1000);
    const process = new SimProcess(world.scheduler);
    const network = world.net.attach('client', process);
    const clock = new SimClock(world.scheduler, process);
    const nodes = [{ host: 'host1', port: PEER_PORT }];
    const client = new Client({ network, clock, random: () => 0.5 }, { nodes });
    const outcomes: Outcome[] = [];
    client.submit(['GET', 'a'], 1000, (outcome) => outcomes.push(outcome));
    world.until(() => outcomes.length > 0, 2000);
    const [outcome] = outcomes;
    assert.match(
      JSON.stringify(outcome),
      /host1:17001: this port is for members, use the one for clients/,
    );
    assert.match(world.node(1).events.notices.join(), /Refused a client from client/);
    assert.ok(world.allOpen);
  });
});
