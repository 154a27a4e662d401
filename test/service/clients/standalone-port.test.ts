import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { FollowerMode } from '../../../src/service/options.ts';
import { clientAfter, cutOff, started } from '../sentinel/cluster.ts';

const PORT = 7099;

const withPort = (mode: FollowerMode) =>
  started(1, (world) => {
    world.follower = mode;
    for (const node of world.nodes) node.listenStandalone = { host: node.member.host, port: PORT };
  });

describe('a node with a further port in the mode standalone', () => {
  it('forwards there as a master, and redirects at its own port', () => {
    const { world, followers } = withPort('redirect');
    const [plain, own] = [world.client(followers[0], PORT), world.client(followers[0])];
    assert.equal(plain.ask('INCR', 'n'), ':1');
    assert.match(plain.ask('ROLE'), /master/);
    assert.match(own.ask('INCR', 'n'), /^-MOVED /);
    assert.match(own.ask('GET', 'n'), /^-MOVED /);
    assert.match(own.ask('ROLE'), /slave/);
  });

  it('disconnects only the clients of that port when it is cut off', () => {
    const { world, followers } = withPort('redirect');
    const [node] = followers;
    const plain = world.client(node, PORT);
    plain.ask('SUBSCRIBE', 'news');
    const own = [clientAfter(world, node, 'SUBSCRIBE news'), clientAfter(world, node)];
    cutOff(world, node);
    world.run(6000);
    assert.deepEqual(
      [plain, ...own].map(({ closed }) => closed),
      [true, false, false],
    );
  });

  it('keeps the clients of that port when it dismisses the clients of its Sentinel', () => {
    const { world, leader, followers } = withPort('sentinel');
    const [plain, own] = [world.client(leader, PORT), clientAfter(world, leader)];
    assert.equal(plain.ask('INCR', 'n'), ':1');
    world.client(leader).ask('TRANSFER', followers[0].member.name);
    world.run(500);
    assert.ok(own.closed);
    assert.equal(plain.ask('INCR', 'n'), ':2');
  });
});
