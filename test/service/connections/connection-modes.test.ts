import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf, concatBytes } from '../../../src/base/bytes/bytes.ts';
import { encodeRequest } from '../../../src/protocol/resp/request-writer.ts';
import { slow } from '../../amount.ts';
import { writeOldDirectories } from '../../replica/old-directories.ts';
import { type Node, type SimClient, show, World } from '../../replica/world.ts';

function started(seed: number): { world: World; leader: Node } {
  const world = new World(seed, 1);
  world.startAll();
  return { world, leader: world.elect() };
}

const requests = (lines: readonly string[]): Uint8Array =>
  concatBytes(lines.map((line) => encodeRequest(line.split(' '))));

/** Sends all lines in one write; one reply each. */
function pipeline(world: World, client: SimClient, lines: readonly string[]): string[] {
  const before = client.replies.length;
  client.raw(requests(lines));
  const done = () => client.replies.length === before + lines.length || client.closed;
  assert.ok(world.until(done), `${client.replies.length - before} of ${lines.length} replies`);
  return client.replies.slice(before).map(show);
}

const NO_MULTI = "-ERR wrong number of arguments for 'multi' command";
const NOT_QUEUED =
  '-ERR not run, because the MULTI before it was rejected: ' +
  'send EXEC or DISCARD to end the transaction';
const ABORTED = '-EXECABORT Transaction discarded because of previous errors.';
const NOT_SELECTED =
  '-ERR not run, because the SELECT before it was rejected: ' +
  'select a database that exists first';

describe('a rejected MULTI', () => {
  test('rejects everything up to EXEC, in one write or command by command', () => {
    const { world, leader } = started(1);
    const client = world.client(leader);
    const lines = ['MULTI x', 'INCR x', 'PING', 'CLIENT SETNAME app', 'NOSUCH', 'EXEC', 'INCR x'];
    const expected = [NO_MULTI, ...Array(4).fill(NOT_QUEUED), ABORTED, ':1'];
    assert.deepEqual(pipeline(world, client, lines), expected);
    assert.equal(client.ask('DEL', 'x'), ':1');
    const asked = lines.map((line) => client.ask(...line.split(' ')));
    assert.deepEqual(asked, expected);
    assert.equal(client.ask('CLIENT', 'GETNAME'), '(nil)');
  });

  test('ends with EXEC, DISCARD, RESET or QUIT, also after another MULTI', () => {
    const { world, leader } = started(2);
    const client = world.client(leader);
    const ask = (...lines: string[]) => pipeline(world, client, lines);
    assert.deepEqual(ask('MULTI x', 'MULTI', 'INCR x', 'DISCARD', 'INCR a'), [
      NO_MULTI,
      NOT_QUEUED,
      NOT_QUEUED,
      '+OK',
      ':1',
    ]);
    assert.deepEqual(ask('multi x', 'INCR x', 'RESET', 'INCR a').slice(2), ['+RESET', ':2']);
    assert.deepEqual(ask('WATCH a', 'MULTI x', 'SET a 9', 'EXEC', 'GET a').slice(3), [
      ABORTED,
      '$2',
    ]);
    assert.match(ask('EXEC')[0]!, /^-ERR /);
    assert.deepEqual(ask('MULTI x', 'INCR x', 'QUIT').slice(2), ['+OK']);
    assert.ok(world.until(() => client.closed));
    assert.equal(world.client(leader).ask('EXISTS', 'x'), ':0');
  });

  test('rejects what follows, whatever the reason and whatever else is wrong', () => {
    const { world, leader } = started(3);
    const client = world.client(leader);
    client.raw(
      concatBytes([
        encodeRequest(['MULTI', 'x']),
        encodeRequest(['INCR', 'x']),
        encodeRequest(['SET', 'x', 'v'.repeat(100_000)]),
        encodeRequest(['SET', 'x']),
        encodeRequest(['EXEC']),
        encodeRequest(['MULTI', 'v'.repeat(100_000)]),
        bytesOf('INCR x\r\nEXEC\r\nGET x\r\n'),
      ]),
    );
    assert.ok(world.until(() => client.replies.length === 9));
    const heard = client.replies.map(show);
    assert.deepEqual(heard.slice(4), [ABORTED, heard[5], NOT_QUEUED, ABORTED, '(nil)']);
    assert.match(heard[5]!, /^-ERR argument 1 is 100000 bytes; the limit is \d+$/);
  });

  test('holds on a follower that redirects, and on one that forwards', () => {
    for (const follower of ['redirect', 'proxy'] as const) {
      const world = new World(4, 3);
      world.follower = follower;
      world.startAll();
      const leader = world.elect();
      world.run(100);
      const client = world.client(world.followers[0]!);
      const lines = ['MULTI x', 'INCR x', 'EXEC'];
      assert.deepEqual(pipeline(world, client, lines), [NO_MULTI, NOT_QUEUED, ABORTED]);
      client.ask('CLIENT', 'CAPA', 'redirect');
      assert.deepEqual(pipeline(world, client, lines), [NO_MULTI, NOT_QUEUED, ABORTED]);
      assert.equal(world.client(leader).ask('EXISTS', 'x'), ':0');
    }
  });

  test('affects only its own connection, also with inline commands', () => {
    const { world, leader } = started(5);
    const [typing, other] = [world.client(leader), world.client(leader)];
    typing.type('MULTI x');
    typing.type('INCR x');
    assert.ok(world.until(() => typing.replies.length === 2));
    assert.equal(other.ask('INCR', 'y'), ':1');
    typing.type('EXEC');
    typing.type('EXISTS x');
    assert.ok(world.until(() => typing.replies.length === 4));
    assert.deepEqual(typing.replies.map(show).slice(1), [NOT_QUEUED, ABORTED, ':0']);
  });
});

describe('a rejected SELECT', () => {
  test('leaves the client in database 0, the only one', () => {
    const world = new World(6, 3);
    writeOldDirectories(world, 8);
    world.startAll();
    const leader = world.elect();
    world.run(100);
    const client = world.client(leader);
    const lines = ['SELECT 1', 'SET k v', 'SELECT 0', 'GET k'];
    assert.deepEqual(pipeline(world, client, lines), [
      '-ERR SELECT is not allowed in cluster mode',
      '+OK',
      '+OK',
      '$v',
    ]);
  });

  test("doesn't let FLUSHDB empty a database that the client didn't mean", () => {
    const { world, leader } = started(7);
    const client = world.client(leader);
    for (const wrong of ['SELECT 16', 'SELECT x', 'SELECT']) {
      assert.equal(pipeline(world, client, [wrong, 'FLUSHDB', 'RESET'])[1], NOT_SELECTED);
    }
    const [, , , , flushed] = pipeline(world, client, [
      'SELECT 16',
      'MULTI',
      'GET k',
      'EXEC',
      'FLUSHDB',
    ]);
    assert.equal(flushed, NOT_SELECTED, 'also after a rejected transaction');
  });
});

describe('CLIENT REPLY', () => {
  test('SKIP drops its own reply and the next one; OFF drops all until ON', () => {
    const { world, leader } = started(8);
    const client = world.client(leader);
    client.raw(
      requests([
        ...['INCR n', 'CLIENT REPLY SKIP', 'INCR n', 'INCR n'],
        ...['CLIENT REPLY SKIP', 'CLIENT REPLY SKIP', 'NOSUCH', 'INCR n'],
        ...['CLIENT REPLY OFF', 'INCR n', 'GET n', 'CLIENT REPLY SKIP', 'NOSUCH', 'INCR n'],
        ...['CLIENT REPLY ON', 'INCR n', 'CLIENT REPLY OFF', 'INCR n', 'RESET', 'INCR n'],
        ...['CLIENT REPLY maybe', 'PING'],
      ]),
    );
    assert.ok(
      world.until(() => client.replies.at(-1)?.kind === 'simple' && client.replies.length > 7),
    );
    assert.deepEqual(client.replies.map(show), [
      ...[':1', ':3', ':4', '+OK', ':7', '+RESET', ':9'],
      ...['-ERR syntax error', '+PONG'],
    ]);
  });

  test('OFF keeps the confirmations of subscriptions in a transaction, and nothing else', () => {
    const { world, leader } = started(8);
    const client = world.client(leader);
    client.raw(requests(['CLIENT REPLY OFF', 'MULTI', 'INCR n', 'SUBSCRIBE a b', 'EXEC', 'RESET']));
    assert.ok(world.until(() => client.replies.at(-1)?.kind === 'simple'));
    assert.deepEqual(client.replies.map(show), [
      '[$subscribe $a :1]',
      '[$subscribe $b :2]',
      '+RESET',
    ]);
  });

  test('OFF does not stop a client that sends much', { skip: slow }, () => {
    const { world, leader } = started(9);
    const client = world.client(leader);
    client.raw(requests(['CLIENT REPLY OFF', ...Array<string>(5000).fill('INCR n')]));
    client.raw(requests(['CLIENT REPLY ON', 'GET n']));
    assert.ok(world.until(() => client.replies.length === 2, 30_000));
    assert.deepEqual(client.replies.map(show), ['+OK', '$5000']);
  });
});

describe('CLIENT TRACKING', () => {
  test('promises no invalidation: only OPTIN is accepted, and no key can be opted in', () => {
    const { world, leader } = started(10);
    const client = world.client(leader);
    const ask = (line: string) => client.ask(...line.split(' '));
    for (const line of ['ON', 'ON BCAST', 'ON OPTOUT', 'ON OPTIN BCAST', 'ON OPTIN PREFIX a']) {
      assert.match(
        ask(`CLIENT TRACKING ${line}`),
        /^-ERR CLIENT TRACKING ON is supported only with OPTIN/,
      );
    }
    assert.match(ask('CLIENT INFO'), / flags=N .* redir=-1 /);
    assert.equal(ask('CLIENT TRACKING ON OPTIN'), '+OK');
    assert.match(ask('CLIENT INFO'), / flags=t .* redir=0 /);
    assert.equal(ask('SET k v'), '+OK');
    // What a client would cache is not even read, in case it ignores the first error.
    const heard = pipeline(world, client, ['CLIENT CACHING YES', 'GET k', 'GET k']);
    assert.deepEqual(heard, [
      '-ERR CLIENT CACHING is not supported by DKVS',
      '-ERR not run, because the CLIENT CACHING before it was rejected: disable client-side caching',
      '$v',
    ]);
    assert.equal(ask('CLIENT TRACKING OFF'), '+OK');
    assert.match(ask('CLIENT INFO'), / flags=N /);
  });

  test('lets rueidis connect, whose cached reads then fail as a whole', () => {
    const { world, leader } = started(11);
    const client = world.client(leader);
    const greeting = [
      'HELLO 3',
      'CLIENT TRACKING ON OPTIN',
      'CLIENT SETINFO LIB-NAME rueidis',
      'CLIENT SETINFO LIB-VER 1.0.47',
    ];
    const heard = pipeline(world, client, greeting);
    assert.match(heard[0]!, / \$proto=:3 /);
    assert.deepEqual(heard.slice(1), ['+OK', '+OK', '+OK']);
    const cachedRead = ['CLIENT CACHING YES', 'MULTI', 'PTTL k', 'GET k', 'EXEC'];
    const replies = pipeline(world, client, cachedRead);
    for (const reply of replies) assert.match(reply, /^-.*CLIENT CACHING/);
    assert.match(replies[4]!, /^-EXECABORT .*not supported/);
    assert.equal(client.ask('GET', 'k'), '(nil)');
  });
});
