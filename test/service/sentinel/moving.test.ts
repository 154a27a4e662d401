import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, World } from '../../replica/world.ts';
import { clientAfter, cutOff, shown, started } from './cluster.ts';

function transfer(world: World, to: Node): void {
  assert.equal(world.client(world.elect()).ask('TRANSFER', to.member.name), `$${to.member.name}`);
  world.run(100);
}

const closedOf = (clients: readonly SimClient[]) => clients.map(({ closed }) => closed);

describe('a former leader', () => {
  test('ends the connections of Redis clients, but not those to it as a Sentinel, or of DKVS', () => {
    const { world, leader, followers } = started(1);
    const after = (line: string) => clientAfter(world, leader, line);
    const moving = ['ROLE', 'SET a 1', 'SUBSCRIBE news', 'PSUBSCRIBE *'].map(after);
    const staying = [
      ...['CLIENT CAPA redirect', 'CLIENT CAPA ordered', 'SENTINEL MASTERS'].map(after),
      ...['SUBSCRIBE +switch-master', 'PSUBSCRIBE switch-master +slave'].map(after),
      clientAfter(world, followers[1], 'GET a'),
    ];
    const greetingLate = world.client(leader);
    transfer(world, followers[0]);
    greetingLate.ask('CLIENT', 'CAPA', 'redirect');
    staying.push(greetingLate, after('SET a 2'));
    world.run(100);
    assert.equal(closedOf(moving).indexOf(false), -1);
    assert.equal(closedOf(staying).indexOf(true), -1);
  });

  test('first answers the commands and transactions that have begun', () => {
    const { world, leader, followers } = started(2);
    const waiting = clientAfter(world, leader);
    waiting.send('BRPOP', 'q', '0');
    waiting.send('INCR', 'popped');
    const queueing = clientAfter(world, leader, 'MULTI', 'INCR n');
    const watching = clientAfter(world, leader, 'WATCH w');
    const sending = clientAfter(world, leader);
    sending.raw(bytesOf('*2\r\n$4\r\nINCR\r\n'));
    transfer(world, followers[0]);
    world.client(followers[1]).ask('LPUSH', 'q', 'job');
    queueing.send('EXEC');
    for (const line of ['MULTI', 'INCR w', 'EXEC']) watching.ask(...line.split(' '));
    sending.raw(bytesOf('$1\r\ns\r\n'));
    waiting.send('BRPOP', 'q', '0');
    const clients = [waiting, queueing, watching, sending];
    world.until(() => !closedOf(clients).includes(false));
    assert.deepEqual(
      clients.map((client) => shown(client).join(' ')),
      ['[$q $job] :1', '[:1]', '+OK +QUEUED [:1]', ':1'],
    );
  });

  test('keeps its clients with --follower proxy', { skip: slow }, () => {
    const { world, leader, followers } = started(4, (world) => (world.follower = 'proxy'));
    const client = clientAfter(world, leader);
    transfer(world, followers[0]);
    assert.equal(client.ask('INCR', 'n'), ':1');
  });
});

test('a new leader ends the connections of Redis clients, after their replies', {
  skip: slow,
}, () => {
  const { world, followers } = started(3);
  const after = (line: string) => clientAfter(world, followers[0], line);
  const [idle, waiting, queueing] = [after('ROLE'), after('ROLE'), after('MULTI')];
  const staying = ['CLIENT CAPA ordered', 'SENTINEL MASTERS', 'SUBSCRIBE +sdown'].map(after);
  waiting.send('BRPOP', 'q', '0');
  transfer(world, followers[0]);
  staying.push(after('ROLE'));
  assert.deepEqual(closedOf([idle, waiting, queueing]), [true, true, false]);
  assert.deepEqual([queueing.ask('INCR', 'n'), queueing.ask('EXEC')], ['+QUEUED', '[:1]']);
  world.until(() => queueing.closed);
  assert.deepEqual(shown(waiting), []);
  assert.equal(closedOf(staying).indexOf(true), -1);
});

test('the first leader after a start disconnects only the clients that took it for a replica', () => {
  const world = new World(1, 3);
  world.follower = 'sentinel';
  world.startAll();
  world.run(20);
  const lines = ['PING', 'ROLE', 'INFO', 'HELLO'];
  const clients = world.nodes.map((node) => lines.map((line) => clientAfter(world, node, line)));
  assert.ok(world.nodes.every((node) => node !== world.leader));
  world.elect();
  world.run(100);
  assert.deepEqual(
    clients.map(closedOf),
    world.nodes.map((node) => lines.map((line) => node === world.leader && line !== 'PING')),
  );
});

test('a replica that is down says since when, until it is back', { skip: slow }, () => {
  const { world, leader, followers } = started(6);
  const replicas = () =>
    [leader, followers[1]].map((node) => world.client(node).ask('SENTINEL', 'REPLICAS', 'm'));
  world.kill(followers[0]);
  world.run(1500);
  for (const text of replicas()) {
    assert.match(text, /s_down,disconnected \$s-down-time \$1\d{3} [^\]]*link-status \$err/);
    assert.match(text, /\$flags \$slave \$role-reported[^\]]*link-status \$ok/);
  }
  world.start(followers[0]);
  world.run(1000);
  assert.doesNotMatch(replicas().join(), /s-down-time|\$err/);
});

describe('a subscriber', { skip: slow }, () => {
  for (const role of ['leader', 'follower']) {
    test(`is disconnected by a ${role} that is cut off`, () => {
      const { world, leader, followers } = started(5);
      const node = role === 'leader' ? leader : followers[0];
      const subscriber = clientAfter(world, node, 'SUBSCRIBE news');
      const own = clientAfter(world, node, 'CLIENT CAPA redirect', 'SUBSCRIBE news');
      const others = followers.map((other) => clientAfter(world, other, 'SUBSCRIBE news'));
      cutOff(world, node);
      world.until(() => subscriber.closed, 2000);
      const again = world.client(node);
      again.send('SUBSCRIBE', 'news');
      assert.ok(!world.reaches(() => again.closed, 900), 'it would reconnect in a loop');
      world.until(() => again.closed, 200);
      world.network.healAll();
      world.until(() => node.replica!.view.isCurrent);
      const later = clientAfter(world, node, 'SUBSCRIBE news');
      world.run(500);
      const elsewhere = others[followers.findLastIndex((other) => other !== world.leader)]!;
      assert.deepEqual(closedOf([own, elsewhere, later]), [false, false, false]);
    });
  }
});
