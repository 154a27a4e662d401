import assert from 'node:assert/strict';
import { describe, mock, test } from 'node:test';
import { ClientTurns } from '../../../src/service/connections/waits/client-turns.ts';
import { slow } from '../../amount.ts';
import { World } from '../../replica/world.ts';
import { clientAfter, cutOff, started } from './cluster.ts';

/** One subscriber at each node: of `all` and a channel of its own, and likewise for the other kinds. */
function subscribeEverywhere(world: World, ...login: readonly string[]): void {
  for (const node of world.nodes) {
    const { name } = node.member;
    const lines = [`SUBSCRIBE all ${name}`, `SSUBSCRIBE shard s${name}`, `PSUBSCRIBE * ${name}*`];
    clientAfter(world, node, ...login, ...lines);
  }
}

const sorted = (list: string): string => list.slice(1, -1).split(' ').sort().join(' ');

const USERS = [
  'ACL SETUSER admin on >pw ~* &* +@all',
  'ACL SETUSER app on >pw &all &n2 +@all',
  'AUTH admin pw',
  'ACL SETUSER default off',
];

describe('PUBSUB with --follower sentinel', () => {
  test('describes the whole cluster at every node', { skip: slow }, () => {
    const { world } = started(1);
    subscribeEverywhere(world);
    for (const node of world.nodes) {
      const client = world.client(node);
      const ask = (line: string) => client.ask('PUBSUB', ...line.split(' '));
      assert.equal(ask('NUMSUB all n2 none all'), '[$all :3 $n2 :1 $none :0 $all :3]');
      assert.equal(ask('NUMSUB'), '[]');
      assert.equal(ask('SHARDNUMSUB shard all'), '[$shard :3 $all :0]');
      assert.equal(sorted(ask('CHANNELS')), '$all $n1 $n2 $n3');
      assert.equal(sorted(ask('CHANNELS n[12]')), '$n1 $n2');
      assert.equal(sorted(ask('SHARDCHANNELS')), '$shard $sn1 $sn2 $sn3');
      assert.equal(ask('NUMPAT'), ':4');
      for (const line of ['MULTI', 'PUBSUB NUMSUB all']) client.ask(...line.split(' '));
      assert.equal(client.ask('EXEC'), '[[$all :3]]');
      client.ask('CLIENT', 'CAPA', 'local');
      assert.equal(ask('NUMSUB all'), '[$all :1]');
    }
  });

  test('needs no further turn if the node is the only member', () => {
    const world = new World(1, 1);
    world.follower = 'sentinel';
    world.startAll();
    const client = clientAfter(world, world.elect(), 'PING');
    const defer = mock.method(ClientTurns.prototype, 'defer');
    assert.equal(client.ask('PUBSUB', 'NUMSUB', 'all'), '[$all :0]');
    assert.equal(defer.mock.callCount(), 0);
    defer.mock.restore();
  });

  test('counts the subscribers of a node in another mode, which counts only its own', () => {
    const { world, leader, followers } = started(2);
    world.kill(followers[0]);
    world.follower = 'proxy';
    world.start(followers[0]);
    world.run(1000);
    subscribeEverywhere(world);
    assert.equal(world.client(leader).ask('PUBSUB', 'NUMSUB', 'all'), '[$all :3]');
    assert.equal(world.client(followers[0]).ask('PUBSUB', 'NUMSUB', 'all'), '[$all :1]');
  });

  test('leaves out a member that is down or silent, and needs a majority', () => {
    const { world, leader, followers } = started(3);
    subscribeEverywhere(world);
    const client = world.client(leader);
    const count = () => client.ask('PUBSUB', 'NUMSUB', 'all');
    assert.equal(count(), '[$all :3]');
    cutOff(world, followers[0]);
    assert.deepEqual([count(), count()], ['[$all :2]', '[$all :2]']);
    world.network.healAll();
    world.run(3000);
    // The node has disconnected its subscriber meanwhile.
    clientAfter(world, followers[0], 'SUBSCRIBE all');
    assert.equal(count(), '[$all :3]');
    world.kill(followers[0]);
    assert.equal(count(), '[$all :2]');
    world.kill(followers[1]);
    assert.equal(count(), '(closed)');
  });

  test('shows a user the channels that it may use, on all nodes', () => {
    const { world, leader } = started(4, (world) => (world.secret = new Uint8Array(32).fill(7)));
    clientAfter(world, leader, ...USERS);
    world.run(100);
    subscribeEverywhere(world, 'AUTH admin pw');
    for (const node of world.nodes) {
      const client = clientAfter(world, node, 'AUTH app pw');
      assert.equal(sorted(client.ask('PUBSUB', 'CHANNELS')), '$all $n2');
      assert.equal(client.ask('PUBSUB', 'NUMSUB', 'all'), '[$all :3]');
      assert.equal(client.ask('PUBSUB', 'NUMPAT'), ':4');
      assert.match(client.ask('PUBSUB', 'NUMSUB', 'n1'), /^-NOPERM/);
      client.ask('CLIENT', 'CAPA', 'local');
      assert.equal(client.ask('PUBSUB', 'NUMPAT'), '[]');
    }
  });

  test('gives a user an error instead of a wrong count if there is no peer secret', () => {
    const { world, leader } = started(5);
    const admin = clientAfter(world, leader, ...USERS);
    assert.match(admin.ask('PUBSUB', 'NUMSUB', 'all'), /^-ERR the nodes need a peer secret/);
  });
});
