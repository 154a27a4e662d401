import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import type { SimClient } from '../../replica/world.ts';
import { clientAfter, cutOff, shown, started } from '../sentinel/cluster.ts';

const ask = (client: SimClient, line: string) => client.ask(...line.split(' '));

const standalone = () => started(1, (world) => (world.follower = 'standalone'));

describe('--follower standalone', { skip: slow }, () => {
  it('makes every node a single master for Redis clients', () => {
    const { world } = standalone();
    for (const node of world.nodes) {
      const client = world.client(node);
      const info = ask(client, 'INFO').split('\r\n');
      const lines =
        'redis_mode:standalone role:master connected_slaves:0 cluster_enabled:0 arch_bits:64';
      for (const line of [...lines.split(' '), `raft_role:${node.replica!.view.role}`])
        assert.ok(info.includes(line), line);
      assert.doesNotMatch(info.join('\n'), /^(slave|master_host|master_link)/m);
      assert.match(ask(client, 'ROLE'), /^\[\$master :\d+ \[\]\]$/);
      assert.match(ask(client, 'HELLO'), /\$mode \$standalone \$role \$master/);
      assert.equal(ask(client, 'CONFIG GET cluster-enabled'), '[$cluster-enabled $no]');
      for (const word of ['SLOTS', 'SHARDS', 'NODES', 'INFO', 'MYID'])
        assert.equal(
          client.ask('CLUSTER', word),
          '-ERR This instance has cluster support disabled',
        );
      assert.equal(ask(client, 'MSET a 1 s 2'), '+OK');
    }
  });

  it("tells DKVS's own clients and other members the truth", () => {
    const { world, followers } = standalone();
    const own = clientAfter(world, followers[0], 'CLIENT CAPA redirect details ordered');
    assert.match(ask(own, 'INFO'), /redis_mode:cluster.*role:slave/s);
    assert.match(ask(own, 'CLUSTER NODES'), /myself,slave/);
    assert.match(ask(own, 'SET a 1'), /^-REDIRECT/);
    const member = clientAfter(world, followers[0], 'CLIENT SETINFO LIB-NAME dkvs-follower-n9');
    assert.match(ask(member, 'CLUSTER MYID'), /^\$\w{40}$/);
  });

  it('counts the subscribers of all nodes', () => {
    const { world, followers } = standalone();
    for (const node of world.nodes) clientAfter(world, node, 'SUBSCRIBE news');
    assert.equal(ask(world.client(followers[0]), 'PUBSUB NUMSUB news'), '[$news :3]');
  });

  for (const role of ['leader', 'follower']) {
    it(`gives WAIT the true count at a ${role}`, () => {
      const { world, leader, followers } = standalone();
      const node = role === 'leader' ? leader : followers[0];
      const client = clientAfter(world, node, 'SET a 1');
      assert.equal(ask(client, 'WAIT 2 0'), ':2');
      assert.equal(ask(client, 'WAIT 0 0'), ':2');
      world.kill(followers[1]);
      ask(client, 'SET a 2');
      assert.equal(ask(client, 'WAIT 2 1'), ':1');
      assert.equal(ask(clientAfter(world, node, 'MULTI', 'INCR a', 'WAIT 2 0'), 'EXEC'), '[:3 :1]');
      client.replies.length = 0;
      client.send('WAIT', '2', '0');
      world.client(leader).ask('TRANSFER');
      world.run(2500);
      assert.deepEqual(shown(client), []);
      world.start(followers[1]);
      world.until(() => client.replies.length > 0);
      assert.deepEqual(shown(client), [':2']);
    });
  }

  it('keeps its clients through a failover', () => {
    const { world, leader, followers } = standalone();
    const clients = followers.map((node) => clientAfter(world, node, 'INCR n'));
    world.kill(leader);
    assert.deepEqual(
      clients.map((client) => ask(client, 'INCR n')),
      [':3', ':4'],
    );
  });

  it('sends the clients of a node that is cut off back to the load balancer', () => {
    const { world, followers } = standalone();
    const after = (line: string) => clientAfter(world, followers[0], line);
    const [subscriber, writer, stale] = [
      after('SUBSCRIBE news'),
      after('SET a 1'),
      after('READS stale'),
    ];
    world.run(200);
    cutOff(world, followers[0]);
    world.until(() => subscriber.closed, 2000);
    assert.match(ask(writer, 'SET a 2'), /^-LOADING .* knows of no leader/);
    world.until(() => writer.closed, 100);
    assert.deepEqual([ask(stale, 'GET a'), ask(stale, 'GET a')], ['$1', '$1']);
  });
});
