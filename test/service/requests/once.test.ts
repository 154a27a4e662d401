import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type SimClient, World } from '../../replica/world.ts';

const ID = /^\$[0-9a-f]{32}$/;

function startWorld(seed: number): World {
  const world = new World(seed, 3);
  world.startAll();
  world.elect();
  world.upgraded();
  return world;
}

function openSession(client: SimClient): string {
  const reply = client.ask('ONCE', 'OPEN');
  assert.match(reply, ID);
  return reply.slice(1);
}

describe('ONCE', () => {
  it('repeats the reply at the next leader, and changes nothing there', () => {
    const world = startWorld(1);
    const leader = world.elect();
    const client = world.client(leader);
    const id = openSession(client);
    assert.equal(client.ask('ONCE', id, '1', 'INCR', 'n'), ':1');
    world.kill(leader);
    const next = world.client(world.elect());
    assert.equal(next.ask('ONCE', id, '1', 'INCR', 'n'), ':1');
    assert.equal(next.ask('ONCE', id, '1'), ':1');
    assert.equal(next.ask('ONCE', id, '2', 'ACK', '1', 'INCR', 'n'), ':2');
    assert.match(next.ask('ONCE', id, '1', 'INCR', 'n'), /^-ACKNOWLEDGED /);
    assert.match(next.ask('ONCE', id, '3'), /^-CANCELLED /);
    assert.match(next.ask('ONCE', id, '3', 'INCR', 'n'), /^-CANCELLED /);
    assert.equal(next.ask('GET', 'n'), '$2');
  });

  it('is redirected like its command, or forwarded whole', () => {
    const redirecting = startWorld(2);
    const follower = redirecting.client(redirecting.followers[0]!);
    const id = openSession(follower);
    const plain = follower.ask('SET', 'key', 'v');
    assert.match(plain, /^-MOVED \d+ /);
    assert.equal(follower.ask('ONCE', id, '1', 'SET', 'key', 'v'), plain);

    const world = new World(3, 3);
    world.follower = 'proxy';
    world.startAll();
    world.elect();
    world.run(1000);
    const forwarded = world.client(world.followers[0]!);
    const session = openSession(forwarded);
    for (let i = 0; i < 2; i++) {
      assert.equal(forwarded.ask('ONCE', session, '1', 'INCR', 'n'), ':1');
    }
  });

  it('runs a transaction, and no command of a connection', () => {
    const world = startWorld(4);
    const client = world.client(world.elect());
    const id = openSession(client);
    const transaction = ['TRANSACTION', '2', 'INCR', 'a', '2', 'INCR', 'b'];
    const first = client.ask('ONCE', id, '1', ...transaction);
    assert.equal(client.ask('ONCE', id, '1', ...transaction), first);
    assert.equal(client.ask('GET', 'b'), '$1');
    assert.match(client.ask('ONCE', id, '2', 'PING'), /^-ERR ONCE can't run PING/);
    assert.match(client.ask('ONCE', id, '2', 'ONCE', id, '3'), /^-ERR ONCE can't run ONCE/);
  });

  it('repeats the reply of a transaction that can not be queued again', () => {
    const world = startWorld(8);
    const client = world.client(world.elect());
    const id = openSession(client);
    const increment = (sequence: string, isBroken = false) => {
      client.ask('MULTI');
      client.ask('INCR', 'n');
      if (isBroken) client.ask('NOSUCH');
      return client.ask('ONCE', id, sequence, 'EXEC');
    };
    assert.equal(increment('1'), '[:1]');
    assert.equal(increment('1', true), '[:1]');
    assert.match(increment('2', true), /^-CANCELLED /);
    assert.match(increment('2'), /^-CANCELLED /);
    assert.equal(increment('3'), '[:2]');
  });

  it('ends a transaction whose MULTI was refused', () => {
    const world = startWorld(9);
    const client = world.client(world.followers[0]!);
    const id = openSession(client);
    client.ask('CLIENT', 'CAPA', 'redirect');
    const redirect = client.ask('MULTI');
    assert.match(redirect, /^-REDIRECT /);
    assert.equal(client.ask('ONCE', id, '1', 'SET', 'k', 'exec'), redirect);
    assert.equal(client.ask('ONCE', id, '1', 'ACK', '0', 'EXEC'), redirect);
    assert.equal(client.ask('PING'), '+PONG');
  });

  it('is refused between MULTI and EXEC, unless it ends the transaction', () => {
    const world = startWorld(10);
    const client = world.client(world.elect());
    const id = openSession(client);
    client.ask('MULTI');
    assert.match(client.ask('ONCE', id, '1', 'SET', 'k', 'exec'), /not allowed inside/);
    assert.match(client.ask('EXEC'), /^-EXECABORT /);
    assert.equal(client.ask('GET', 'k'), '(nil)');
  });

  it('rejects malformed requests, which change nothing', () => {
    const world = startWorld(5);
    const client = world.client(world.elect());
    const id = openSession(client);
    const cases: [string[], RegExp][] = [
      [['nonsense', '1', 'INCR', 'n'], /^-ERR the id of a session has 32 hex/],
      [['f'.repeat(32), '1', 'INCR', 'n'], /^-NOSESSION /],
      [[id], /^-ERR wrong number of arguments for 'once'/],
      [[id, '0', 'INCR', 'n'], /^-ERR value is not an integer/],
      [[id, '9007199254740992', 'INCR', 'n'], /^-ERR value is not an integer/],
      [[id, '2', 'ACK', '2', 'INCR', 'n'], /^-ERR ACK must be below/],
      [[id, '1', 'INCR'], /^-ERR wrong number of arguments for 'incr'/],
      [[id, '1', 'INCREASE', 'n'], /^-ERR unknown command 'INCREASE'/],
    ];
    for (const [args, expected] of cases) assert.match(client.ask('ONCE', ...args), expected);
    assert.equal(client.ask('GET', 'n'), '(nil)');
  });
});
