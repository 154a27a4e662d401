import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { DistantWorld, link } from './distant-world.ts';
import { type Node, World } from './world.ts';

function started(): World {
  const world = new World(1, 3);
  world.startAll();
  world.upgraded();
  return world;
}

/** Starts a follower again, with the flag. */
function prefer(world: World, node: Node = world.followers[0]!): Node {
  node.prefersLeader = true;
  world.kill(node);
  world.start(node);
  return node;
}

const transfers = ({ nodes }: World): number =>
  nodes.flatMap(({ logs }) => logs.filter(({ event }) => event === 'preferred-leader')).length;

function secondsUntilLeads(world: World, node: Node): number {
  const sinceMs = world.scheduler.nowMs;
  world.until(() => world.leader === node, 60_000);
  return Math.floor((world.scheduler.nowMs - sinceMs) / 1000);
}

describe('a node with --prefer-leader', { skip: slow }, () => {
  it('gets the leadership, and keeps it from another one with the flag', () => {
    const world = started();
    const node = prefer(world);
    assert.equal(secondsUntilLeads(world, node), 5);
    prefer(world);
    world.run(15_000);
    assert.deepEqual([world.leader === node, transfers(world)], [true, 1]);
  });

  it('delays no election, and waits twice as long after each crash as the leader', () => {
    const world = started();
    const node = prefer(world);
    for (const seconds of [5, 10, 20]) {
      assert.equal(secondsUntilLeads(world, node), seconds);
      world.run(500);
      world.kill(node);
      world.until(() => world.leader !== null, 300);
      world.start(node);
    }
  });

  it('never leads while it keeps crashing', () => {
    const world = started();
    const node = world.followers[0]!;
    for (let i = 0; i < 4; i++) {
      prefer(world, node);
      world.run(4000);
    }
    assert.equal(transfers(world), 0);
  });

  it('waits while its disk is slow', () => {
    const world = started();
    const client = world.client(world.leader!);
    const node = prefer(world);
    const write = (times: number) => {
      for (let i = 0; i < times; i++) {
        client.ask('INCR', 'n');
        world.run(400);
      }
    };
    node.diskDelayMs = 110;
    write(25);
    assert.equal(transfers(world), 0);
    node.diskDelayMs = 0;
    write(25);
    assert.ok(world.leader === node);
  });

  it('takes over at the first attempt, under load and 200 ms from two members that are close', () => {
    const world = new DistantWorld(link(1, 1000));
    const leader = world.leader!;
    const { term } = leader.replica!.view;
    const node = prefer(world);
    for (const { member } of world.nodes.filter((other) => other !== node)) {
      world.network.shapeAll([member.host, node.member.host], link(200, 1000));
    }
    const client = world.client(leader);
    world.run(4500);
    for (let i = 0; i < 400; i++) {
      client.send('INCR', 'n');
      world.run(10);
    }
    assert.deepEqual([world.leader === node, node.replica!.view.term], [true, term + 1]);
    // The transfer and the connection to the new leader take about as long as a request waits for one.
    const applied = world
      .repliesOf(client, 400)
      .filter((reply) => !reply.endsWith('nothing was applied'));
    assert.deepEqual(
      applied,
      applied.map((_, i) => `:${i + 1}`),
    );
    assert.equal(client.ask('GET', 'n'), `$${applied.length}`);
  });
});
