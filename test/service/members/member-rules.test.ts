import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Member } from '../../../src/raft/configuration.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, World } from '../../replica/world.ts';

/** Asks until no other change is in progress. */
function change(world: World, client: SimClient, ...words: readonly string[]): string {
  let reply = '';
  const isOver = () => {
    reply = client.ask('MEMBER', ...words);
    return !reply.startsWith('-TRYAGAIN');
  };
  assert.ok(world.until(isOver), reply);
  return reply;
}

function started(size = 3, seed = 84): { world: World; leader: Node; client: SimClient } {
  const world = new World(seed, size);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  return { world, leader, client: world.client(leader) };
}

/** Names and roles, as in `n1 voter, n4 learner`. */
const rolesIn = (list: string): string =>
  [...list.matchAll(/\[:\d+ \$(\S+) \S+ \$(\w+)\]/g)]
    .map(([, ...words]) => words.join(' '))
    .join(', ');

describe('a change of the members', () => {
  it('is refused with the reason, and MEMBER CHECK gives the same answer', () => {
    const { client, leader } = started();
    const follower = ['n1', 'n2', 'n3'].find((name) => name !== leader.member.name)!;
    const refusals: readonly (readonly [string, RegExp])[] = [
      ['REMOVE n9', /^-ERR no member is named n9 \(members: n1, n2, n3\)$/],
      ['MOVE n9 a:1', /^-ERR no member is named n9/],
      ['ADD n4 a:1 REPLACE n9', /^-ERR no member is named n9/],
      ['ADD n3 a:1', /^-ERR n3 is a member already: .*--join and --replace n3$/],
      ['ADD n4 n3:7001', /^-ERR n3 has this address: choose another one$/],
      [`MOVE ${leader.member.name} ${follower}:7001`, /^-ERR n\d has this address/],
      ['ADD n4 nowhere', /^-ERR an address is host:port/],
      ['ADD n4 a:1 INSTEAD n1', /^-ERR syntax error$/],
      ['REMOVE n1 n2', /^-ERR (syntax error|wrong number)/],
    ];
    for (const [words, expected] of refusals) {
      assert.match(client.ask('MEMBER', 'CHECK', ...words.split(' ')), expected, words);
      assert.match(client.ask('MEMBER', ...words.split(' ')), expected, words);
    }
    assert.equal(rolesIn(client.ask('MEMBER', 'LIST')), 'n1 voter, n2 voter, n3 voter');
  });

  it('is only checked by MEMBER CHECK', () => {
    const { client, leader } = started();
    for (const change of ['REMOVE n3', 'ADD n4 n4:7001 REPLACE n1', 'MOVE n1 n9:7001']) {
      assert.equal(client.ask('MEMBER', 'CHECK', ...change.split(' ')), '+OK');
    }
    assert.equal(leader.replica!.view.raft!.status.membership.learners.length, 0);
    assert.equal(rolesIn(client.ask('MEMBER', 'LIST')), 'n1 voter, n2 voter, n3 voter');
  });

  it('never leaves too few members for a majority', () => {
    const { world, client } = started();
    const [lost, other] = world.followers.map(({ member }) => member.name);
    world.kill(world.node(lost!));
    world.run(1500);
    const why = new RegExp(`^-ERR without ${other}, 1 of 2 .* start or replace ${lost} first$`);
    assert.match(client.ask('MEMBER', 'REMOVE', other!), why);
    assert.match(client.ask('MEMBER', 'CHECK', 'REMOVE', other!), why);
    assert.match(client.ask('MEMBER', 'REMOVE', lost!), /^\[/);
  });

  it('keeps a cluster from having more voters than it may', () => {
    const { client } = started(7);
    assert.match(client.ask('MEMBER', 'ADD', 'n8', 'n8:7001'), /^-ERR .* at most 7 members/);
    assert.match(client.ask('MEMBER', 'ADD', 'n8', 'n8:7001', 'REPLACE', 'n7'), /^\[/);
  });

  it('keeps room for a successor whose predecessor was removed before', () => {
    const { world, client } = started(7);
    const leaving = world.followers[0]!.member.name;
    assert.match(change(world, client, 'ADD', 'n8', 'n8:7001', 'REPLACE', leaving), /^\[/);
    assert.match(change(world, client, 'REMOVE', leaving), /^\[/);
    assert.match(change(world, client, 'ADD', 'n9', 'n9:7001'), /^-ERR .* at most 7 members/);
  });
});

describe('a learner that takes the place of a member', () => {
  it('still does so after it was added again, as "dkvs serve --join" does', () => {
    const { world, client } = started();
    const old = world.followers[0]!.member.name;
    world.kill(world.node(old));
    client.ask('MEMBER', 'ADD', 'n4', 'n4:7001', 'REPLACE', old);
    client.ask('MEMBER', 'ADD', 'n4', 'n4:7001');
    const reply = client.replies.at(-1)!;
    assert.ok(reply.kind === 'array' && reply.items[1]?.kind === 'bulk');
    world.join(reply.items[1].bytes);
    const expected = ['n1', 'n2', 'n3', 'n4'].filter((name) => name !== old);
    const isDone = () =>
      rolesIn(client.ask('MEMBER', 'LIST')) === expected.map((name) => `${name} voter`).join(', ');
    assert.ok(world.until(isDone), client.ask('MEMBER', 'LIST'));
  });

  it('still does so when another member leaves before it has its vote', () => {
    const { world, client } = started(5);
    const [old, leaving] = world.followers.map(({ member }) => member.name) as [string, string];
    change(world, client, 'ADD', 'n6', 'n6:7001', 'REPLACE', old);
    const reply = client.replies.at(-1)!;
    assert.ok(reply.kind === 'array' && reply.items[1]?.kind === 'bulk');
    assert.match(change(world, client, 'REMOVE', leaving), /^\[/);
    world.join(reply.items[1].bytes);
    const stay = ['n1', 'n2', 'n3', 'n4', 'n5', 'n6'].filter((n) => n !== old && n !== leaving);
    const expected = stay.map((name) => `${name} voter`).join(', ');
    const isDone = () => rolesIn(client.ask('MEMBER', 'LIST')) === expected;
    assert.ok(world.until(isDone), client.ask('MEMBER', 'LIST'));
  });

  it('is the only one', () => {
    const { client } = started();
    client.ask('MEMBER', 'ADD', 'n4', 'n4:7001', 'REPLACE', 'n3');
    const second = client.ask('MEMBER', 'ADD', 'n5', 'n5:7001', 'REPLACE', 'n3');
    assert.match(
      second,
      /^-ERR n4 is taking the place of n3 already: start n4, or remove it first$/,
    );
    // It was never started, and another one takes its place.
    assert.match(client.ask('MEMBER', 'ADD', 'n5', 'n5:7001', 'REPLACE', 'n4'), /^\[/);
    const list = rolesIn(client.ask('MEMBER', 'LIST'));
    assert.equal(list, 'n1 voter, n2 voter, n3 voter, n5 learner');
  });
});

describe('a second MEMBER ADD for a learner that was never started', () => {
  /** The learners after these commands, as in `4 n4:7001 for n3`. */
  function learnersAfter(...commands: readonly string[]): string {
    const { world, client, leader } = started();
    for (const words of commands) {
      assert.match(change(world, client, 'ADD', ...words.split(' ')), /^\[/, words);
    }
    const { members, replacements } = leader.replica!.view.raft!.status.configuration!;
    const describe = ({ host, id, port }: Member) =>
      `${id} ${host}:${port}${replacements!.has(id) ? ` for n${replacements!.get(id)}` : ''}`;
    return members.slice(3).map(describe).join(', ');
  }

  it('changes nothing if it repeats the first', () => {
    const replace = 'n4 n4:7001 REPLACE n3';
    assert.equal(learnersAfter(replace, replace), '4 n4:7001 for n3');
    const again = 'n5 n5:7001 REPLACE n4';
    assert.equal(learnersAfter(replace, again, again), '5 n5:7001 for n3');
  });

  it('corrects its address', () => {
    assert.equal(learnersAfter('n4 typo:7001', 'n4 n4:7001'), '5 n4:7001');
    assert.equal(learnersAfter('n4 n4:7009 REPLACE n3', 'n4 n4:7001'), '5 n4:7001 for n3');
  });

  it('corrects whose place it takes', () => {
    assert.equal(learnersAfter('n4 n4:7001', 'n4 n4:7001 REPLACE n3'), '5 n4:7001 for n3');
    const twice = ['n4 n4:7001 REPLACE n2', 'n4 n4:7001 REPLACE n3'];
    assert.equal(learnersAfter(...twice), '5 n4:7001 for n3');
  });

  it('is refused with the address of another learner', () => {
    const { world, client } = started();
    for (const name of ['n4', 'n5']) change(world, client, 'ADD', name, `${name}:7001`);
    assert.match(change(world, client, 'ADD', 'n4', 'n5:7001'), /^-ERR n5 has this address/);
  });
});

describe('TRANSFER', () => {
  it('says at once why a member cannot lead', { skip: slow }, () => {
    const { world, client } = started();
    client.ask('MEMBER', 'ADD', 'n4', 'n4:7001');
    assert.equal(client.ask('TRANSFER', 'n4'), "-ERR n4 has no vote, so it can't lead");
    const lost = world.followers[0]!;
    world.kill(lost);
    world.run(1500);
    const { name } = lost.member;
    assert.equal(client.ask('TRANSFER', name), `-ERR ${name} doesn't respond`);
    assert.match(client.ask('TRANSFER', 'n9'), /^-ERR no member is named n9/);
  });
});
