import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { concatBytes } from '../../../../src/base/bytes/bytes.ts';
import { defaultLimits, type Limits } from '../../../../src/base/limits.ts';
import { commandsMaxOf } from '../../../../src/kv/commands/transaction.ts';
import { encodeRequest } from '../../../../src/protocol/resp/request-writer.ts';
import { slow } from '../../../amount.ts';
import { type Node, type SimClient, show, World } from '../../../replica/world.ts';

function started(
  seed: number,
  size = 1,
  follower: 'redirect' | 'proxy' = 'redirect',
  limits?: Limits,
) {
  const world = new World(seed, size, limits);
  world.follower = follower;
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  return { world, leader, followers: world.nodes.filter((node) => node !== leader) };
}

/** Sends all lines in one write; one reply each. */
function pipeline(world: World, client: SimClient, ...lines: readonly string[]): string[] {
  const before = client.replies.length;
  client.raw(concatBytes(lines.map((line) => encodeRequest(line.split(' ')))));
  const done = () => client.replies.length === before + lines.length || client.closed;
  assert.ok(world.until(done), `${client.replies.length - before} of ${lines.length} replies`);
  return client.replies.slice(before).map(show);
}

describe('MULTI and EXEC', () => {
  test('run all queued commands at once', () => {
    const { world, leader } = started(1);
    const client = world.client(leader);
    assert.deepEqual(
      pipeline(world, client, 'MULTI', 'SET a 1', 'INCR a', 'PING', 'GET a', 'EXEC', 'GET a'),
      ['+OK', '+QUEUED', '+QUEUED', '+QUEUED', '+QUEUED', '[+OK :2 +PONG $2]', '$2'],
    );
  });

  test('check a key in the database where it was watched', () => {
    const { world, leader } = started(1);
    const execAfter = (...lines: string[]) =>
      pipeline(
        world,
        world.client(leader),
        'SET a 0',
        'WATCH a',
        ...lines,
        'MULTI',
        'SET b 1',
        'EXEC',
      ).at(-1);
    assert.equal(execAfter('SELECT 1', 'SET a 1'), '[+OK]');
    assert.equal(execAfter('SET a 1', 'SELECT 1'), '(nil)');
  });
});

const ABORTED = '-EXECABORT Transaction discarded because of previous errors.';

describe('a transaction', () => {
  test('keeps going after a command that fails when it runs', () => {
    const { world, leader } = started(2);
    const client = world.client(leader);
    assert.deepEqual(
      pipeline(world, client, 'MULTI', 'SET a x', 'INCR a', 'INCRBY a z', 'SET b 1', 'EXEC').at(-1),
      '[+OK -ERR value is not an integer or out of range -ERR value is not an integer or out of range +OK]',
    );
  });

  test('contains commands with too many arguments that have no fixed number', () => {
    const { world, leader } = started(19);
    const client = world.client(leader);
    const wrong = "-ERR wrong number of arguments for 'ping' command";
    assert.deepEqual(pipeline(world, client, 'PING a b', 'MULTI', 'PING a b', 'SET a 1', 'EXEC'), [
      wrong,
      '+OK',
      '+QUEUED',
      '+QUEUED',
      `[${wrong} +OK]`,
    ]);
  });

  test('runs nothing after a command was rejected while queueing', () => {
    const { world, leader } = started(3);
    const client = world.client(leader);
    const bad = ['NOSUCH x', 'GET', 'CLIENT NOSUCH', 'CLIENT REPLY OFF'];
    for (const line of bad) {
      const replies = pipeline(world, client, 'MULTI', 'SET a 1', line, 'SET b 1', 'EXEC', 'GET a');
      assert.match(replies[2]!, /^-ERR /, line);
      assert.deepEqual(replies.slice(3), ['+QUEUED', ABORTED, '(nil)'], line);
    }
  });

  test('has the errors of Redis for misplaced commands', () => {
    const { world, leader } = started(4);
    const client = world.client(leader);
    assert.deepEqual(pipeline(world, client, 'EXEC', 'DISCARD', 'UNWATCH'), [
      '-ERR EXEC without MULTI',
      '-ERR DISCARD without MULTI',
      '+OK',
    ]);
    assert.deepEqual(
      pipeline(world, client, 'MULTI', 'MULTI', 'WATCH a', 'EXEC', 'MULTI', 'RESET'),
      [
        '+OK',
        '-ERR MULTI calls can not be nested',
        '-ERR WATCH inside MULTI is not allowed',
        ABORTED,
        '+OK',
        '+RESET',
      ],
    );
    assert.equal(client.ask('EXEC'), '-ERR EXEC without MULTI');
  });

  test('answers commands about the connection in their place, before later commands run', () => {
    const { world, leader } = started(5);
    const client = world.client(leader);
    const lines = ['MULTI', 'SET a 1', 'CLIENT SETNAME x', 'GET a', 'EXEC', 'CLIENT GETNAME'];
    assert.deepEqual(pipeline(world, client, ...lines).slice(4), ['[+OK +OK $1]', '$x']);
    assert.deepEqual(pipeline(world, client, 'MULTI', 'ECHO a', 'EXEC').at(-1), '[$a]');
    assert.deepEqual(
      pipeline(world, client, 'MULTI', 'SET a 1', 'WAIT 5 0', 'EXEC').at(-1),
      '[+OK :0]',
    );
  });

  test('has one revision', () => {
    const { world, leader } = started(6);
    const client = world.client(leader);
    pipeline(world, client, 'MULTI', 'SET a 1', 'SET b 1', 'EXEC');
    const [a, b] = pipeline(world, client, 'GETREV a', 'GETREV b');
    assert.equal(a, b);
    assert.match(a!, /^\[\$1 :\d+\]$/);
  });

  test('is limited in commands and bytes', { skip: slow }, () => {
    const { world, leader } = started(7, 1, 'redirect', defaultLimits);
    const client = world.client(leader);
    const commandsMax = commandsMaxOf(world.limits);
    const increments = Array<string>(commandsMax + 1).fill('INCR a');
    const replies = pipeline(world, client, 'MULTI', ...increments, 'EXEC');
    assert.equal(
      replies.at(-2),
      `-ERR too many commands in the transaction; the limit is ${commandsMax}`,
    );
    assert.equal(replies.at(-1), ABORTED);
    assert.match(
      pipeline(world, client, 'MULTI', ...increments.slice(1), 'EXEC').at(-1)!,
      /^\[:1 /,
    );
  });
});

describe('WATCH', () => {
  const watchThen = (world: World, client: SimClient, other: SimClient, ...lines: string[]) => {
    assert.equal(client.ask('WATCH', 'k', 'other'), '+OK');
    if (lines.length > 0) pipeline(world, other, ...lines);
    return pipeline(world, client, 'MULTI', 'SET done 1', 'EXEC').at(-1);
  };

  test('fails EXEC after the key has changed, come and gone, or expired', () => {
    const { world, leader } = started(8);
    const [client, other] = [world.client(leader), world.client(leader)];
    const hear = (...lines: string[]) => watchThen(world, client, other, ...lines);
    assert.equal(hear(), '[+OK]');
    assert.equal(hear('SET x 1', 'DEL x'), '[+OK]', 'another key');
    assert.equal(hear('SET k 1', 'DEL k'), '(nil)', 'come and gone');
    assert.equal(hear('SET k 1'), '(nil)', 'created');
    assert.equal(hear('SET k 1'), '(nil)', 'written again');
    assert.equal(hear('GET k'), '[+OK]');
    assert.equal(hear('DEL k', 'SET k 1'), '(nil)', 'replaced');
    assert.equal(hear('PEXPIRE k 50'), '(nil)', 'the TTL has changed');
    assert.equal(client.ask('WATCH', 'k'), '+OK');
    world.run(200);
    assert.equal(pipeline(world, client, 'MULTI', 'SET done 1', 'EXEC').at(-1), '(nil)', 'expired');
    other.ask('SET', 'k', '1');
    assert.equal(hear('RENAME k j'), '(nil)', 'renamed');
  });

  test('notices the expiry of a key that was written where another was removed', () => {
    const { world, leader } = started(9);
    const client = world.client(leader);
    client.ask('SET', 'k', '1');
    pipeline(world, client, 'MULTI', 'DEL k', 'SET k 2 PX 50', 'EXEC');
    assert.equal(client.ask('WATCH', 'k'), '+OK');
    world.run(200);
    assert.equal(pipeline(world, client, 'MULTI', 'SET done 1', 'EXEC').at(-1), '(nil)');
  });

  test('ends with EXEC, DISCARD, UNWATCH and RESET, also in one write', () => {
    const { world, leader } = started(10);
    const [client, other] = [world.client(leader), world.client(leader)];
    for (const end of ['UNWATCH', 'RESET', 'MULTI;DISCARD', 'MULTI;EXEC']) {
      pipeline(world, client, 'WATCH k', ...end.split(';'));
      other.ask('INCR', 'k');
      assert.equal(pipeline(world, client, 'MULTI', 'SET done 1', 'EXEC').at(-1), '[+OK]', end);
    }
    const replies = pipeline(world, client, 'WATCH k', 'SET k 1', 'MULTI', 'SET done 1', 'EXEC');
    assert.equal(replies.at(-1), '(nil)', 'EXEC waits for the reply of WATCH');
  });

  test('answers null in the form of the protocol', () => {
    const { world, leader } = started(11);
    const client = world.client(leader);
    client.heard = '';
    pipeline(world, client, 'WATCH k', 'SET k 1', 'MULTI', 'EXEC');
    assert.ok(client.heard.endsWith('*-1\r\n'));
    pipeline(world, client, 'HELLO 3', 'WATCH k', 'SET k 1', 'MULTI', 'EXEC');
    assert.ok(client.heard.endsWith('_\r\n'));
  });
});

describe('IFREV', () => {
  test('writes and deletes only at the revision that GETREV has returned', () => {
    const { world, leader } = started(12);
    const client = world.client(leader);
    const revisionOf = (key: string) => /:(\d+)\]$/.exec(client.ask('GETREV', key))![1]!;
    client.ask('SET', 'k', 'a');
    const first = revisionOf('k');
    assert.equal(client.ask('SET', 'k', 'b', 'IFREV', first), '+OK');
    assert.equal(client.ask('SET', 'k', 'c', 'IFREV', first), '(nil)');
    assert.equal(client.ask('SET', 'k', 'c', 'GET', 'IFREV', first), '$b');
    assert.equal(client.ask('DELEX', 'k', 'IFREV', first), ':0');
    assert.equal(client.ask('SET', 'k', 'c', 'PX', '50', 'IFREV', revisionOf('k')), '+OK');
    assert.equal(client.ask('DELEX', 'k', 'IFREV', revisionOf('k')), ':1');
    const gone = revisionOf('k');
    assert.equal(client.ask('GETREV', 'k'), `[(nil) :${gone}]`);
    assert.equal(client.ask('SET', 'k', 'd', 'IFREV', gone), '+OK', 'the key is still absent');
    assert.match(client.ask('SET', 'k', 'd', 'IFREV', 'x'), /^-ERR value is not an integer/);
  });
});

describe('TRANSACTION', () => {
  test('runs its commands if all keys have the given revisions', () => {
    const { world, leader } = started(13);
    const client = world.client(leader);
    const [, , revision] = pipeline(world, client, 'SET k 1', 'SET j 1', 'KEYREV k');
    const guard = `IFREV k ${revision!.slice(2, -1)}`;
    const ask = (line: string) => pipeline(world, client, line)[0];
    assert.equal(ask(`TRANSACTION ${guard} 2 INCR j 3 SET k 2`), '[:2 +OK]');
    assert.equal(ask(`TRANSACTION ${guard} 2 INCR j`), '(nil)');
    assert.equal(ask('TRANSACTION 2 GET j 2 GET k'), '[$2 $2]');
    assert.equal(
      ask('TRANSACTION 2 INCR j 3 GET k x'),
      "-ERR wrong number of arguments for 'get' command (in command 2 of the transaction)",
    );
    for (const line of ['3 INCR j', '0', 'x', 'IFREV k', '-1 GET j', '1 PING', '2 TRANSACTION 0']) {
      assert.match(ask(`TRANSACTION ${line}`)!, /^-ERR /, line);
    }
    assert.equal(ask('GET j'), '$2');
  });
});

/** @returns the next leader, once the old one follows it */
function handOver(world: World, leader: Node): Node {
  const next = world.followers[0]!;
  assert.equal(world.client(leader).ask('TRANSFER', next.member.name), `$${next.member.name}`);
  const isOver = () => leader.replica!.view.leader?.name === next.member.name;
  assert.ok(world.until(isOver));
  return next;
}

describe('on a follower', () => {
  test('all commands with a key get the same redirect', () => {
    const { world, leader, followers } = started(14, 3);
    const client = world.client(followers[0]!);
    const moved = `-MOVED 15495 ${leader.member.host}:7001`;
    const lines = ['MULTI', 'PING', 'SET a 1', 'DBSIZE', 'GET b', 'EXEC'];
    const expected = ['+OK', '+QUEUED', moved, '+QUEUED', moved, ABORTED];
    assert.deepEqual(pipeline(world, client, ...lines), expected);
    assert.deepEqual(pipeline(world, client, ...lines), expected, 'the second time too');
    assert.match(client.ask('WATCH', 'a'), /^-MOVED \d+ /);
    assert.deepEqual(pipeline(world, client, 'MULTI', 'GET b', 'DISCARD', 'PING'), [
      '+OK',
      `-MOVED 3300 ${leader.member.host}:7001`,
      '+OK',
      '+PONG',
    ]);
    assert.equal(world.client(leader).ask('GET', 'a'), '(nil)');
  });

  test('a client that understands REDIRECT gets it for MULTI', () => {
    const { world, leader, followers } = started(14, 3);
    const client = world.client(followers[0]!);
    client.ask('CLIENT', 'CAPA', 'redirect');
    const redirect = `-REDIRECT ${leader.member.host}:7001`;
    const replies = pipeline(world, client, 'MULTI', 'SET a 1', 'PING', 'EXEC');
    assert.deepEqual(replies, [redirect, redirect, redirect, ABORTED]);
  });

  test('a leader that steps down between MULTI and EXEC names the slot of the first key', () => {
    const { world, leader } = started(20, 3);
    const client = world.client(leader);
    assert.deepEqual(pipeline(world, client, 'MULTI', 'PING', 'SET b 1'), [
      '+OK',
      '+QUEUED',
      '+QUEUED',
    ]);
    const next = handOver(world, leader);
    assert.equal(client.ask('EXEC'), `-MOVED 3300 ${next.member.host}:7001`);
    assert.equal(world.client(next).ask('GET', 'b'), '(nil)');
  });

  test('a transaction whose keys were watched when this node led starts again with WATCH', () => {
    const { world, leader } = started(21, 3);
    const client = world.client(leader);
    assert.equal(client.ask('WATCH', 'k'), '+OK');
    const next = handOver(world, leader);
    // A redirect would let the client retry the transaction without the watched key.
    const replies = pipeline(world, client, 'MULTI', 'SET a 1', 'EXEC');
    assert.deepEqual(replies, ['+OK', '+QUEUED', '(nil)']);
    assert.equal(world.client(next).ask('GET', 'a'), '(nil)');
  });

  test('a transaction is forwarded with its watched keys', () => {
    const { world, leader, followers } = started(15, 3, 'proxy');
    const [client, other] = [world.client(followers[0]!), world.client(leader)];
    const lines = ['WATCH k', 'MULTI', 'SET a 1', 'INCR a', 'PING', 'EXEC'];
    assert.equal(pipeline(world, client, ...lines).at(-1), '[+OK :2 +PONG]');
    assert.equal(client.ask('WATCH', 'k'), '+OK');
    other.ask('SET', 'k', '1');
    client.heard = '';
    assert.equal(pipeline(world, client, 'MULTI', 'SET a 9', 'EXEC').at(-1), '(nil)');
    assert.ok(client.heard.endsWith('*-1\r\n'));
    assert.equal(client.ask('GET', 'a'), '$2');
  });
});

describe('after a change of leader', () => {
  /** The next leader among the others. */
  function replaceLeader(world: World, leader: Node): void {
    world.kill(leader);
    world.elect();
  }

  test('a forwarded transaction is still guarded by its watched keys', { skip: slow }, () => {
    for (const isChanged of [false, true]) {
      const { world, leader, followers } = started(16, 3, 'proxy');
      const client = world.client(followers[0]!);
      assert.equal(client.ask('SET', 'k', '1'), '+OK');
      assert.equal(client.ask('WATCH', 'k', 'absent'), '+OK');
      replaceLeader(world, leader);
      if (isChanged) world.client(followers[1]!).ask('INCR', 'k');
      const reply = pipeline(world, client, 'MULTI', 'SET done 1', 'EXEC').at(-1);
      assert.equal(reply, isChanged ? '(nil)' : '[+OK]');
    }
  });
});

test('ONCE runs a transaction once', () => {
  const { world, leader } = started(17);
  const client = world.client(leader);
  const id = client.ask('ONCE', 'OPEN').slice(1);
  assert.equal(pipeline(world, client, 'MULTI', 'INCR a', `ONCE ${id} 1 EXEC`).at(-1), '[:1]');
  assert.equal(pipeline(world, client, 'MULTI', 'INCR a', `ONCE ${id} 1 EXEC`).at(-1), '[:1]');
  assert.equal(client.ask('ONCE', id, '1'), '[:1]');
  assert.equal(client.ask('ONCE', id, '2', 'TRANSACTION', '2', 'INCR', 'a'), '[:2]');
  const replies = pipeline(world, client, 'MULTI', `ONCE ${id} 3 INCR a`, 'EXEC');
  assert.equal(replies[1], '-ERR Command not allowed inside a transaction');
});

test('a transaction can contain no other one', () => {
  const { world, leader } = started(19);
  const client = world.client(leader);
  const replies = pipeline(world, client, 'MULTI', 'TRANSACTION 2 INCR a', 'INCR a', 'EXEC');
  assert.equal(replies[1], '-ERR Command not allowed inside a transaction');
  assert.match(replies.at(-1)!, /^-EXECABORT /);
  assert.match(
    client.ask('TRANSACTION', '3', 'TRANSACTION', '1', 'PING'),
    /can't contain 'transaction'/,
  );
  assert.equal(client.ask('GET', 'a'), '(nil)');
});

test('EXEC applies nothing if a command reaches a limit, in its parser or while it runs', () => {
  const world = new World(18, 1);
  world.startAll();
  const [client, ann] = [world.client(world.elect()), world.client(world.elect())];
  world.upgraded();
  client.ask('ACL', 'SETUSER', 'ann', 'on', 'nopass', '+@all');
  assert.equal(ann.ask('AUTH', 'ann', 'any'), '+OK');
  for (const line of ['SETBIT k 1000000000 1', 'SETRANGE k 100000000 x']) {
    pipeline(world, client, 'MULTI', 'SET a 1', 'ACL SETUSER ann off', line, 'EXEC');
    assert.match(show(client.replies.at(-1)!), /^-EXECABORT command 3 .* limit valueBytesMax, /);
    assert.equal(client.ask('EXISTS', 'a'), ':0');
    assert.equal(ann.ask('ACL', 'WHOAMI'), '$ann');
  }
  // Redis refuses this offset too.
  pipeline(world, client, 'MULTI', 'SET a 1', 'SETBIT k 5000000000 1', 'EXEC');
  assert.equal(client.ask('EXISTS', 'a'), ':1');
});
