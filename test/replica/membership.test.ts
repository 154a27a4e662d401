import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { add, type Node, type SimClient, World } from './world.ts';

function started(size = 3, seed = 81): { world: World; leader: Node; client: SimClient } {
  const world = new World(seed, size);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  return { world, leader, client: world.client(leader) };
}

const roles = ({ replica }: Node) =>
  replica!.view.raft!.status.membership.voters.map((id) => replica!.view.memberOf(id)!.name).join();

describe('a running cluster', () => {
  it('gets a fourth member, which votes once it has caught up', { skip: slow }, () => {
    const { world, client } = started();
    for (let i = 0; i < 50; i++) client.ask('SET', `k${i}`, 'v');
    const four = add(world, client, 'n4');
    assert.equal(four.failure, null);
    assert.ok(world.until(() => roles(four) === 'n1,n2,n3,n4'));
    assert.ok(world.until(() => world.nodes.every((node) => roles(node) === 'n1,n2,n3,n4')));
    const list =
      '[[:1 $n1 $n1:7001@17001 $voter] [:2 $n2 $n2:7001@17001 $voter] ' +
      '[:3 $n3 $n3:7001@17001 $voter] [:4 $n4 $n4:7001@17001 $voter]]';
    assert.ok(world.until(() => client.ask('MEMBER', 'LIST') === list));
    for (const { member } of world.nodes) world.kill(world.node(member.name));
    for (const node of world.nodes) world.start(node);
    assert.equal(world.client(world.elect()).ask('GET', 'k7'), '$v');
  });

  it('calls a new member a voter only when it can do without another one', { skip: slow }, () => {
    for (let seed = 1; seed <= 8; seed++) {
      const { world, client, leader } = started(2, seed);
      const others = [...world.followers, add(world, client, 'n3')];
      for (const node of others) node.diskDelayMs = 200;
      const isVoter = () => /\$n3 \S+ \$voter/.test(client.ask('MEMBER', 'LIST', 'CURRENT'));
      while (!isVoter()) world.scheduler.step();
      world.kill(leader);
      for (const node of others) node.diskDelayMs = 0;
      assert.equal(world.client(world.elect()).ask('SET', 'a', '1'), '+OK', `seed ${seed}`);
    }
  });

  it('replaces a lost member', () => {
    const { world, client, leader } = started();
    const lost = world.followers[0]!;
    world.kill(lost);
    const four = add(world, client, 'n4', 'REPLACE', lost.member.name);
    const left = [leader, four, world.followers.find((node) => node !== four)!];
    const names = left
      .map(({ member }) => member.name)
      .sort()
      .join();
    assert.ok(
      world.until(() => left.every((node) => roles(node) === names)),
      roles(leader),
    );
    assert.equal(client.ask('SET', 'a', '1'), '+OK');
  });

  it('can lose its leader, and shrink to one', () => {
    const { world, client, leader } = started();
    client.ask('SET', 'a', '1');
    client.send('MEMBER', 'REMOVE', leader.member.name);
    assert.ok(world.until(() => world.leader !== leader && world.leader !== null));
    const next = world.elect();
    assert.notEqual(next, leader);
    const other = world.followers.find((node) => node !== leader)!;
    const transferee = world.client(next);
    assert.ok(world.until(() => /^\[/.test(transferee.ask('MEMBER', 'REMOVE', other.member.name))));
    assert.ok(world.until(() => roles(next) === next.member.name));
    assert.equal(transferee.ask('GET', 'a'), '$1');
    assert.ok(world.until(() => leader.failure !== null && other.failure !== null));
    assert.equal(leader.failure!.code, 'removed');
    world.start(other);
    assert.ok(
      world.until(() => other.failure?.code === 'removed'),
      'it learns that again',
    );
  });

  it('gives a new member one id, also if the command is repeated before it has started', () => {
    const { world, client } = started();
    for (let i = 0; i < 3; i++) client.send('MEMBER', 'ADD', 'n4', 'n4:7001');
    assert.ok(world.until(() => client.replies.length >= 3));
    const ids = client.replies.slice(-3).map((reply) => {
      return reply.kind === 'array' && reply.items[0]?.kind === 'integer' && reply.items[0].value;
    });
    assert.deepEqual(ids.map(Number), [4, 4, 4]);
    const four = add(world, client, 'n4');
    assert.equal(four.member.id, 4);
    assert.ok(world.until(() => roles(four) === 'n1,n2,n3,n4'));
  });

  it('keeps a member that it needs, because another one has just died', () => {
    const { world, client, leader } = started();
    const [dead, needed] = world.followers;
    // Like `echo MEMBER REMOVE … | nc`.
    const piped = world.client(leader);
    // An answer that is still in flight would rightly show that the member was alive.
    world.run(5);
    world.kill(dead!);
    for (const asking of [client, piped]) asking.send('MEMBER', 'REMOVE', needed!.member.name);
    piped.end();
    for (const { replies } of [client, piped]) {
      assert.ok(world.until(() => replies.at(-1)?.kind === 'error'));
      const reply = replies.at(-1)!;
      assert.match(reply.kind === 'error' ? reply.text : '', /^ERR without n\d, 1 of 2 members/);
    }
    assert.equal(client.ask('SET', 'a', '1'), '+OK');
  });

  it('tells its current members only where a majority confirms them', () => {
    const { world, client, leader } = started();
    const away = world.followers[0]!;
    const hosts = world.nodes.map(({ member }) => member.host);
    const isolate = (node: Node) => {
      for (const host of hosts)
        if (host !== node.member.host) world.network.cut(node.member.host, host);
    };
    isolate(away);
    assert.match(client.ask('MEMBER', 'ADD', 'n4', 'n4:7001'), /^\[/);
    const stale = world.client(away);
    assert.doesNotMatch(stale.ask('MEMBER', 'LIST'), /n4/);
    assert.match(stale.ask('MEMBER', 'LIST', 'CURRENT'), /^-(MOVED|CLUSTERDOWN) /);
    assert.match(client.ask('MEMBER', 'LIST', 'current'), /\$n4 .*\$learner/);
    isolate(leader);
    assert.match(client.ask('MEMBER', 'LIST', 'CURRENT'), /^-(TRYAGAIN|CLUSTERDOWN) /);
    assert.match(client.ask('MEMBER', 'LIST', 'LATELY'), /^-ERR syntax/);
    client.ask('MULTI');
    client.ask('MEMBER', 'LIST', 'CURRENT');
    assert.match(client.ask('EXEC'), /^-|^\[-/);
  });

  it('says why it can’t reach a new member', () => {
    const { world, client, leader } = started();
    assert.match(client.ask('MEMBER', 'ADD', 'n4', 'n2:7009'), /^\[/);
    const errorCode = () => leader.replica!.view.followers.find(({ id }) => id === 4)?.errorCode;
    assert.ok(world.until(() => errorCode() === 'refused'));
    const logged = leader.logs.filter(({ event }) => event === 'peer-missing');
    assert.match(
      logged.at(-1)!.message,
      /^No connection to n4 since .* \(n2:17009: connection refused\)$/,
    );
    assert.match(client.ask('STATUS'), /"name":"n4",[^}]*"trouble":"refused"/);
  });

  it('answers an operator who sends nothing more', () => {
    const { world, client } = started();
    client.send('MEMBER', 'ADD', 'n4', 'n4:7001');
    client.end();
    assert.ok(world.until(() => client.replies.at(-1)?.kind === 'array'));
  });

  it('changes its members one after the other', { skip: slow }, () => {
    const { world, client } = started();
    const [two, three] = world.followers;
    client.send('MEMBER', 'REMOVE', two!.member.name);
    client.send('MEMBER', 'REMOVE', three!.member.name);
    assert.ok(world.until(() => client.replies.length >= 2));
    const last = client.replies.at(-1)!;
    assert.ok(last.kind === 'error' && /^TRYAGAIN the members are changing/.test(last.text));
  });

  it('has the next leader at once when its leader is removed', () => {
    const { world, client, leader } = started();
    const others = world.followers;
    const { view } = leader.replica!;
    const { lastIndex } = view;
    client.send('MEMBER', 'REMOVE', leader.member.name);
    assert.ok(world.until(() => view.lastIndex > lastIndex));
    const beganMs = world.scheduler.nowMs;
    assert.ok(world.until(() => others.some(({ replica }) => replica!.view.role === 'leader')));
    // Two heartbeats, and much less than an election timeout.
    const tookMs = world.scheduler.nowMs - beganMs;
    assert.ok(tookMs < 120, `${tookMs} ms`);
  });

  it('repairs a member that knows none of the others any more', () => {
    const { world, client, leader } = started();
    const away = world.followers[0]!;
    const other = world.followers[1]!;
    world.kill(away);
    const four = add(world, client, 'n4', 'REPLACE', other.member.name);
    const isVoter = (node: Node) => {
      const { outgoing } = leader.replica!.view.raft!.status.membership;
      return outgoing.length === 0 && roles(leader).includes(node.member.name);
    };
    assert.ok(world.until(() => isVoter(four)));
    const five = add(world, client, 'n5');
    assert.ok(world.until(() => isVoter(five)));
    assert.ok(world.until(() => /^\[/.test(client.ask('MEMBER', 'REMOVE', leader.member.name))));
    assert.ok(world.until(() => leader.failure?.code === 'removed'));
    world.client(world.elect()).ask('SET', 'a', '1');
    world.start(away);
    assert.ok(
      world.until(() => roles(away) === roles(four)),
      roles(away),
    );
  });

  it('takes its first node back only with its data, although that once was a cluster of one', () => {
    const { world, client, leader } = started(1);
    const two = add(world, client, 'n2');
    assert.ok(world.until(() => roles(two) === 'n1,n2'));
    world.kill(leader);
    leader.disk.replace(new Map());
    world.start(leader);
    assert.ok(world.until(() => leader.failure !== null));
    assert.equal(leader.failure?.code, 'emptied');
  });

  it('stops an old copy of its first node, from a time when that was alone, before it leads', () => {
    const { world, client, leader } = started(1);
    client.ask('SET', 'a', '1');
    world.kill(leader);
    const copy = leader.disk.image();
    world.start(leader);
    assert.equal(world.elect(), leader);
    const two = add(world, world.client(leader), 'n2');
    assert.ok(world.until(() => roles(two) === 'n1,n2'));
    world.kill(leader);
    world.run(5000);
    leader.disk.replace(copy);
    world.start(leader);
    const misled = world.client(leader);
    misled.send('SET', 'a', '2');
    assert.ok(world.until(() => leader.failure !== null));
    assert.equal(leader.failure?.code, 'stale');
    assert.deepEqual(misled.replies, []);
  });

  it('finds its members at other addresses, even if all have moved', { skip: slow }, () => {
    const { world, client } = started();
    client.ask('SET', 'a', '1');
    for (const node of world.nodes) world.kill(node);
    for (const node of world.nodes) {
      node.place = { ...node.member, port: 8001, peerPort: 18_001 };
    }
    world.startAll();
    const moved = world.client(world.elect());
    assert.equal(moved.ask('GET', 'a'), '$1');
    for (const { member } of world.nodes) {
      const place = `${member.name}:8001@18001`;
      assert.ok(world.until(() => /^\[/.test(moved.ask('MEMBER', 'MOVE', member.name, place))));
    }
    assert.match(
      moved.ask('MEMBER', 'LIST'),
      /\$n1:8001@18001 .*\$n2:8001@18001 .*\$n3:8001@18001 /,
    );
    assert.match(world.client(world.followers[0]!).ask('GET', 'a'), /^-MOVED \d+ n\d:8001/);
  });

  it('does not hand over its leadership to a member that loads its data', () => {
    const { world, client, leader } = started();
    const { id, name } = world.followers[0]!.member;
    const progress = leader.replica!.view.raft!.state.progressOf(id)!;
    let isLoading = true;
    Object.defineProperty(progress, 'isLoading', { get: () => isLoading, set: () => {} });
    assert.match(client.ask('TRANSFER', name), /^-TRYAGAIN n\d is loading its data/);
    isLoading = false;
    assert.equal(client.ask('TRANSFER', name), `$${name}`);
  });

  it('hands over its leadership', () => {
    const { world, client, leader } = started();
    const to = world.followers[1]!;
    assert.equal(client.ask('TRANSFER', to.member.name), `$${to.member.name}`);
    assert.equal(world.elect(), to);
    assert.match(client.ask('TRANSFER'), new RegExp(`^-MOVED 0 ${to.member.name}:7001`));
    assert.ok(leader.replica);
  });
});
