import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { World } from '../../replica/world.ts';

/** A cluster of three, and a learner that was not started yet. */
function withLearner() {
  const world = new World(87, 3);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const client = world.client(leader);
  client.ask('MEMBER', 'ADD', 'n4', 'n4:7001');
  const reply = client.replies.at(-1)!;
  assert.ok(reply.kind === 'array' && reply.items[1]?.kind === 'bulk');
  return { world, leader, client, configuration: reply.items[1].bytes };
}

describe('what clients see of a member that has no vote yet', () => {
  it('is not a replica of the slots', { skip: slow }, () => {
    const { client } = withLearner();
    assert.doesNotMatch(client.ask('CLUSTER', 'SLOTS'), /n4/);
    assert.match(client.ask('CLUSTER', 'NODES'), / n4:7001@17001 handshake - 0 0 \d+ connected\n/);
    assert.match(client.ask('CLUSTER', 'SHARDS'), /\$endpoint=?.*\$n4.*(failed|loading)/);
    assert.match(client.ask('CLUSTER', 'INFO'), /cluster_known_nodes:4/);
    const status = JSON.parse(client.ask('STATUS').slice(1));
    assert.deepEqual(
      status.members.map(({ name, vote }: { name: string; vote: boolean }) => [name, vote]),
      [
        ['n1', true],
        ['n2', true],
        ['n3', true],
        ['n4', false],
      ],
    );
  });

  it('changes when it gets its vote', { skip: slow }, () => {
    const { client, configuration, world } = withLearner();
    world.join(configuration);
    const slots = () => client.ask('CLUSTER', 'SLOTS');
    assert.ok(
      world.until(() => slots().includes('$n4')),
      slots(),
    );
    assert.match(client.ask('CLUSTER', 'NODES'), / n4:7001@17001 slave \w+ 0 0 \d+ connected\n/);
    assert.match(client.ask('INFO', 'replication'), /ip=n4,port=7001,state=online/);
    assert.match(client.ask('ROLE'), /\$n4/);
    client.ask('MEMBER', 'REMOVE', 'n4');
    assert.ok(
      world.until(() => !slots().includes('$n4')),
      slots(),
    );
    for (const words of [['CLUSTER', 'NODES'], ['CLUSTER', 'SHARDS'], ['INFO'], ['ROLE']]) {
      assert.doesNotMatch(client.ask(...words), /n4/, words.join(' '));
    }
  });

  it('does not count for a majority', () => {
    const { leader, world } = withLearner();
    for (const node of world.followers) world.kill(node);
    world.run(3000);
    const client = world.client(leader);
    client.ask('CLIENT', 'CAPA', 'redirect');
    const said = client.ask('GET', 'a');
    assert.match(said, /^-CLUSTERDOWN .* reaches 1 of 3 members, 2 needed/);
  });

  it('does not delay the end of a leader that has the only vote', () => {
    const world = new World(88, 1);
    world.startAll();
    const leader = world.elect();
    world.upgraded();
    world.client(leader).ask('MEMBER', 'ADD', 'n2', 'n2:7001');
    const startedMs = world.scheduler.nowMs;
    let isStopped = false;
    leader.replica!.stop(() => {
      isStopped = true;
    });
    assert.ok(world.until(() => isStopped));
    assert.ok(world.scheduler.nowMs - startedMs < 100);
  });
});
