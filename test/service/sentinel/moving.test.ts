import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes.ts';
import { slow } from '../../amount.ts';
import type { Node, SimClient, World } from '../../replica/world.ts';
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
      ...followers.map((node) => clientAfter(world, node, 'GET a')),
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
    const clients = [waiting, queueing, watching, sending];
    world.until(() => !closedOf(clients).includes(false));
    assert.deepEqual(
      clients.map((client) => shown(client).join(' ')),
      ['[$q $job] :1', '[:1]', '+OK +QUEUED [:1]', ':1'],
    );
  });

  test('keeps the remaining clients if it leads again', { skip: slow }, () => {
    const { world, leader, followers } = started(3);
    const client = clientAfter(world, leader, 'MULTI');
    transfer(world, followers[0]);
    transfer(world, leader);
    assert.deepEqual([client.ask('DISCARD'), client.ask('PING')], ['+OK', '+PONG']);
  });

  test('keeps its clients with --follower proxy', { skip: slow }, () => {
    const { world, leader, followers } = started(4, (world) => (world.follower = 'proxy'));
    const client = clientAfter(world, leader);
    transfer(world, followers[0]);
    assert.equal(client.ask('INCR', 'n'), ':1');
  });
});

describe('a subscriber', { skip: slow }, () => {
  for (const role of ['leader', 'follower']) {
    test(`is disconnected by a ${role} that is cut off`, () => {
      const { world, leader, followers } = started(5);
      const node = role === 'leader' ? leader : followers[0];
      const subscriber = clientAfter(world, node, 'SUBSCRIBE news');
      const own = clientAfter(world, node, 'CLIENT CAPA redirect', 'SUBSCRIBE news');
      const elsewhere = clientAfter(world, followers[1], 'SUBSCRIBE news');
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
      assert.deepEqual(closedOf([own, elsewhere, later]), [false, false, false]);
    });
  }
});
