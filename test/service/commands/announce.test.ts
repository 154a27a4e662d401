import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import type { Node, SimClient, World } from '../../replica/world.ts';
import { clientAfter, cutOff, shown, started } from '../sentinel/cluster.ts';

const ask = (client: SimClient, line: string) => client.ask(...line.split(' '));

function announcing(follower: World['follower'], prepare: (node: Node) => void = () => {}) {
  return started(1, (world) => {
    world.follower = follower;
    for (const node of world.nodes) {
      node.announced = { client: { host: 'outside', port: portOf(node) }, sentinel: null };
      prepare(node);
    }
  });
}

const portOf = ({ member }: Node) => 8000 + member.id;
const INSIDE = /\bn\d\b|\b7001\b/;
const DESCRIPTIONS = [
  'CLUSTER SLOTS',
  'CLUSTER SHARDS',
  'CLUSTER NODES',
  'ROLE',
  'INFO replication',
];

function assertOutside(text: string): void {
  assert.match(text, /outside/);
  assert.doesNotMatch(text, INSIDE);
}

describe('--announce', { skip: slow }, () => {
  it('is what Redis clients are told', () => {
    const { world, leader, followers } = announcing('redirect');
    for (const node of world.nodes)
      for (const line of DESCRIPTIONS) assertOutside(ask(world.client(node), line));
    const redirect = new RegExp(`^-(MOVED \\d+|REDIRECT) outside:${portOf(leader)}$`);
    for (const first of ['PING', 'CLIENT CAPA redirect'])
      for (const line of ['SET a 1', 'BLPOP q 0', 'WATCH a', 'TRANSFER'])
        assert.match(ask(clientAfter(world, followers[0], first), line), redirect);
    assert.match(ask(clientAfter(world, followers[0], 'MULTI'), 'GET a'), redirect);
    assert.equal(ask(world.client(followers[0]), 'DBSIZE'), ':0', 'forwarding stays inside');
    cutOff(world, followers[0]);
    world.run(2000);
    assertOutside(ask(clientAfter(world, followers[0], 'GET a'), 'SET a 1'));
  });

  it("leaves the member addresses in MEMBER, INFO raft and the replies to DKVS's clients", () => {
    const { world, leader, followers } = announcing('redirect');
    for (const line of ['MEMBER LIST', 'INFO raft'])
      assert.doesNotMatch(ask(world.client(leader), line), /outside/);
    const own = clientAfter(world, followers[0], 'CLIENT CAPA redirect details');
    assert.equal(ask(own, 'SET a 1'), `-REDIRECT ${leader.member.host}:7001`);
    assert.match(ask(own, 'CLUSTER NODES'), / n1:7001@17001,,announced=outside:8001 /);
  });

  it('changes with a restart, and ends with one', () => {
    const { world, leader, followers } = announcing('redirect');
    const [node] = followers;
    for (const client of [{ host: 'elsewhere', port: 7001 }, undefined]) {
      world.kill(node);
      node.announced = client && { client, sentinel: null };
      world.start(node);
      world.run(1000);
      assert.ok(
        ask(world.client(leader), 'CLUSTER NODES').includes(
          ` ${(client ?? node.member).host}:7001@`,
        ),
      );
    }
  });

  it("leaves out a member that a restarted node hasn't heard from", () => {
    const { world, followers } = announcing('sentinel');
    for (const node of followers) world.kill(node);
    world.start(followers[0]);
    world.run(2000);
    for (const line of [...DESCRIPTIONS, 'SENTINEL REPLICAS m', 'SENTINEL SENTINELS m'])
      assertOutside(ask(world.client(followers[0]), line));
  });

  it("is in Sentinel's replies and messages, with the announced Sentinel ports", () => {
    const { world, leader, followers } = announcing('sentinel', (node) => {
      node.sentinelPort = 26379;
      node.announced = {
        ...node.announced!,
        sentinel: { host: 'outside', port: portOf(node) + 1000 },
      };
    });
    world.run(500);
    const client = world.client(followers[0], 26379);
    for (const words of ['MASTERS', 'MASTER m', 'REPLICAS m', 'GET-MASTER-ADDR-BY-NAME m'])
      assertOutside(ask(client, `SENTINEL ${words}`));
    assertOutside(ask(client, 'INFO sentinel'));
    assert.equal(ask(client, 'SENTINEL SENTINELS m').match(/\$outside \$port \$900\d/g)?.length, 2);
    ask(client, 'PSUBSCRIBE *');
    world.kill(leader);
    world.run(3000);
    const heard = shown(client).join('\n');
    assertOutside(heard);
    assert.ok(
      heard.includes(`mymaster outside ${portOf(leader)} outside ${portOf(world.leader!)}`),
    );
  });
});
