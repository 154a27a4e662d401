import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../../amount.ts';
import { type Node, smallLimits, type World } from '../../replica/world.ts';
import { clientAfter, cutOff, shown, started } from './cluster.ts';

function withPorts(world: World): void {
  world.secret = new Uint8Array(32).fill(7);
  for (const node of world.nodes) node.sentinelPort = 26_000 + 7 * node.member.id;
}

const sentinelAt = (world: World, node: Node) => world.client(node, node.sentinelPort);

const portsIn = (reply: string): readonly number[] =>
  Array.from(reply.matchAll(/\$port \$(\d+)/g), ([, port]) => Number(port));

describe('with --sentinel-port', () => {
  test('that port is only a Sentinel, and the client port a standalone Redis', () => {
    const { world, leader } = started(1, withPorts);
    const sentinel = sentinelAt(world, leader);
    assert.equal(sentinel.ask('ROLE'), '[$sentinel [$mymaster]]');
    assert.match(sentinel.ask('INFO'), /redis_mode:sentinel.*master0:name=mymaster,status=ok/s);
    assert.deepEqual(portsIn(sentinel.ask('SENTINEL', 'MASTERS')), [7001]);
    for (const line of ['GET k', 'MULTI', 'PUBLISH a b', 'READS index GET k', 'CLUSTER NODES']) {
      assert.match(sentinel.ask(...line.split(' ')), /^-ERR unknown command/, line);
    }
    const client = world.client(leader);
    assert.match(client.ask('INFO'), /redis_mode:standalone.*cluster_enabled:0/s);
    assert.match(client.ask('HELLO'), /\$mode \$standalone/);
    assert.equal(client.ask('CONFIG', 'GET', 'cluster-enabled'), '[$cluster-enabled $no]');
    assert.match(client.ask('CLUSTER', 'NODES'), /^-ERR .* cluster support disabled/);
    assert.match(client.ask('CLUSTER', 'SLOTS'), /^\[\[:0 :16383 /);
    assert.deepEqual(portsIn(client.ask('SENTINEL', 'SENTINELS', 'any')), [7001, 7001]);
    sentinel.ask('SUBSCRIBE', 'news');
    assert.equal(client.ask('PUBLISH', 'news', 'data'), ':0');
  });

  test('it needs the login, and lists the current ports of the others', { skip: slow }, () => {
    const { world, leader, followers } = started(2, withPorts);
    clientAfter(world, leader, 'ACL SETUSER default >pw');
    const sentinel = sentinelAt(world, leader);
    assert.match(sentinel.ask('SENTINEL', 'MASTERS'), /^-NOAUTH/);
    sentinel.ask('AUTH', 'pw');
    const check = () => {
      world.run(1500);
      const ports = followers.map(({ sentinelPort }) => sentinelPort).filter((port) => port > 0);
      assert.deepEqual(portsIn(sentinel.ask('SENTINEL', 'SENTINELS', 'any')), ports);
    };
    check();
    for (const port of [0, 27_000]) {
      world.kill(followers[0]);
      check();
      followers[0].sentinelPort = port;
      world.start(followers[0]);
      check();
    }
  });

  test('both ports share the limit on clients', { skip: slow }, () => {
    const { world, leader } = started(3, withPorts, { ...smallLimits, clientsMax: 4 });
    world.clientHost = 'one';
    for (let i = 0; i < 4; i++) world.client(leader).ask('PING');
    assert.match(sentinelAt(world, leader).ask('PING'), /^-ERR max number of clients/);
  });

  test('a node that is cut off keeps its subscribers there, and accepts no others', {
    skip: slow,
  }, () => {
    const { world, leader } = started(4, withPorts);
    const subscriber = sentinelAt(world, leader);
    subscriber.ask('PSUBSCRIBE', '*');
    cutOff(world, leader);
    world.run(2000);
    assert.equal(sentinelAt(world, leader).ask('HELLO', '3'), '(closed)');
    world.network.healAll();
    world.until(() => shown(subscriber).some((text) => text.includes('+switch-master')));
    assert.equal(sentinelAt(world, leader).ask('PING'), '+PONG');
  });
});
