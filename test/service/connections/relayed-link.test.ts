import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { GATEWAY_CLIENT_ID_MIN } from '../../../src/protocol/gateway.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { PROBE } from '../../gateway/probe.ts';
import { clientAfter, cutOff, started } from '../sentinel/cluster.ts';

const inMode = (mode: FollowerMode) => started(1, (world) => (world.follower = mode));

function linkTo(...[world, node]: Parameters<typeof cutOff>) {
  const link = world.client(node);
  const { cluster } = JSON.parse(link.ask(...PROBE).slice(1));
  assert.match(
    link.ask('GATEWAY', 'ATTACH', cluster, `${GATEWAY_CLIENT_ID_MIN}`, 'relayed'),
    /^\+STATE /,
  );
  return link;
}

describe('a node with a client that a gateway relays', () => {
  it('forwards for it as a master, and redirects its own clients', () => {
    const { world, followers } = inMode('redirect');
    const [plain, own] = [linkTo(world, followers[0]), world.client(followers[0])];
    assert.equal(plain.ask('INCR', 'n'), ':1');
    assert.match(plain.ask('ROLE'), /master/);
    assert.match(own.ask('INCR', 'n'), /^-MOVED /);
    assert.match(own.ask('GET', 'n'), /^-MOVED /);
    assert.match(own.ask('ROLE'), /slave/);
  });

  it('disconnects only that client when it is cut off', () => {
    const { world, followers } = inMode('redirect');
    const [node] = followers;
    const plain = linkTo(world, node);
    plain.ask('SUBSCRIBE', 'news');
    const own = [clientAfter(world, node, 'SUBSCRIBE news'), clientAfter(world, node)];
    cutOff(world, node);
    world.run(6000);
    assert.deepEqual(
      [plain, ...own].map(({ closed }) => closed),
      [true, false, false],
    );
  });

  it('keeps that client when it dismisses the clients of its Sentinel', () => {
    const { world, leader, followers } = inMode('sentinel');
    const [plain, own] = [linkTo(world, leader), clientAfter(world, leader)];
    assert.equal(plain.ask('INCR', 'n'), ':1');
    world.client(leader).ask('TRANSFER', followers[0].member.name);
    world.run(500);
    assert.ok(own.closed);
    assert.equal(plain.ask('INCR', 'n'), ':2');
  });
});
