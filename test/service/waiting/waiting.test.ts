import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { FollowerMode } from '../../../src/service/options.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

interface Started {
  readonly world: World;
  readonly leader: Node;
}

function started(seed: number, follower: FollowerMode = 'redirect'): Started {
  const world = new World(seed, 3, { ...smallLimits, allowFlushall: true });
  world.follower = follower;
  world.startAll();
  world.elect();
  world.upgraded();
  return { world, leader: world.elect() };
}

/** A client that waits. */
function waiting(world: World, node: Node, ...args: readonly string[]): SimClient {
  const client = world.client(node);
  client.ask('PING');
  client.send(...args);
  world.run(5);
  return client;
}

/** What a client has got after its PING, once there are as many replies. */
function replies(world: World, client: SimClient, count = 1): readonly string[] {
  world.until(() => client.replies.length > count);
  return client.replies.slice(1).map(show);
}

describe('a blocking command', () => {
  test('takes what is there at once', () => {
    const { world, leader } = started(1);
    const client = world.client(leader);
    client.ask('RPUSH', 'l', 'a', 'b', 'c', 'd', 'e', 'f', 'g');
    client.ask('ZADD', 'z', '1', 'x', '2', 'y', '3', 'm', '4', 'n');
    assert.equal(client.ask('BLPOP', 'none', 'l', '0'), '[$l $a]');
    assert.equal(client.ask('BRPOP', 'l', 'none', '0'), '[$l $g]');
    assert.equal(client.ask('BLMPOP', '0', '2', 'none', 'l', 'LEFT', 'COUNT', '2'), '[$l [$b $c]]');
    assert.equal(client.ask('BLMOVE', 'l', 'other', 'RIGHT', 'LEFT', '0'), '$f');
    assert.equal(client.ask('BRPOPLPUSH', 'l', 'other', '0'), '$e');
    assert.equal(client.ask('LRANGE', 'other', '0', '-1'), '[$e $f]');
    assert.equal(client.ask('BZPOPMIN', 'none', 'z', '0'), '[$z $x $1]');
    assert.equal(client.ask('BZPOPMAX', 'z', '0'), '[$z $n $4]');
    assert.equal(client.ask('BZMPOP', '0', '1', 'z', 'MIN'), '[$z [[$y $2]]]');
  });

  test('waits for an element, and later commands of its client wait for it', () => {
    const { world, leader } = started(2);
    const client = waiting(world, leader, 'BLPOP', 'a', 'b', '0');
    client.send('GET', 'k');
    const other = world.client(leader);
    other.ask('SET', 'k', 'v');
    const { lastIndex } = leader.replica!.view;
    world.run(5000);
    assert.deepEqual(replies(world, client, 0), []);
    assert.equal(leader.replica!.view.lastIndex, lastIndex, 'the log is at rest');
    assert.match(other.ask('INFO', 'clients'), /blocked_clients:1\r\ntotal_blocking_keys:2\r\n/);
    other.ask('LPUSH', 'b', 'x');
    assert.deepEqual(replies(world, client, 2), ['[$b $x]', '$v']);
    assert.equal(other.ask('EXISTS', 'b'), ':0');
  });

  test('counts as blocked only once it has found nothing', () => {
    const { world, leader } = started(2);
    const client = world.client(leader);
    const other = world.client(leader);
    other.ask('XADD', 's', '1-0', 'f', 'v');
    client.ask('PING');
    client.send('XREAD', 'BLOCK', '0', 'STREAMS', 's', '$');
    assert.ok(world.until(() => /blocked_clients:1\r\n/.test(other.ask('INFO', 'clients'))));
    // So a program that has waited for that can be sure that the stream was read.
    other.ask('SET', 's', 'text');
    other.ask('DEL', 's');
    other.ask('XADD', 's', '2-0', 'f', 'v');
    assert.deepEqual(replies(world, client), ['[[$s [[$2-0 [$f $v]]]]]']);
  });

  test('ends with null after its time, to the millisecond', () => {
    const { world, leader } = started(3);
    for (const [command, timeoutMs] of [
      ['BLPOP a b 0.25', 250],
      ['BZPOPMIN a 1', 1000],
      ['BLMOVE a b LEFT LEFT 1e-3', 1],
      ['BZMPOP 0x2 1 a MAX', 2000],
    ] as const) {
      const client = world.client(leader);
      client.ask('PING');
      const startMs = world.scheduler.nowMs;
      client.heard = '';
      assert.equal(client.ask(...command.split(' ')), '(nil)');
      const tookMs = world.scheduler.nowMs - startMs;
      assert.ok(tookMs >= timeoutMs && tookMs < timeoutMs + 5, `${command}: ${tookMs} ms`);
      assert.equal(client.heard, '*-1\r\n');
    }
  });

  test('refuses a wrong timeout', () => {
    const { world, leader } = started(4);
    const client = world.client(leader);
    const wrong = {
      '-1': '-ERR timeout is negative',
      x: '-ERR timeout is not a float or out of range',
      ' 1': '-ERR timeout is not a float or out of range',
      '1e300': '-ERR timeout is out of range',
      inf: '-ERR timeout is out of range',
    };
    for (const [timeout, text] of Object.entries(wrong)) {
      assert.equal(client.ask('BLPOP', 'k', timeout), text);
      assert.equal(client.ask('BLMPOP', timeout, '1', 'k', 'LEFT'), text);
      assert.equal(client.ask('BZPOPMAX', 'k', timeout), text);
    }
  });

  test('of another type is an error at once, and while it waits it takes no notice', () => {
    const { world, leader } = started(5);
    const other = world.client(leader);
    other.ask('SET', 's', 'v');
    assert.match(other.ask('BLPOP', 's', '0'), /^-WRONGTYPE/);
    const client = waiting(world, leader, 'BLPOP', 'k', '0');
    other.ask('ZADD', 'k', '1', 'm');
    world.run(20);
    other.ask('DEL', 'k');
    other.ask('SET', 'k', 'v');
    world.run(20);
    assert.deepEqual(replies(world, client, 0), []);
    other.ask('DEL', 'k');
    other.ask('RPUSH', 'k', 'x');
    assert.deepEqual(replies(world, client), ['[$k $x]']);
    const moving = waiting(world, leader, 'BLMOVE', 'k', 's', 'LEFT', 'LEFT', '0');
    other.ask('RPUSH', 'k', 'y');
    assert.match(replies(world, moving)[0]!, /^-WRONGTYPE/);
    assert.equal(other.ask('LRANGE', 'k', '0', '-1'), '[$y]');
  });

  test('gets what other commands make', () => {
    const { world, leader } = started(6);
    const other = world.client(leader);
    const cases: readonly (readonly (readonly string[])[])[] = [
      [
        ['RPUSH', 'src', 'x'],
        ['RENAME', 'src', 'k'],
      ],
      [
        ['RPUSH', 'src', 'x'],
        ['COPY', 'src', 'k'],
        ['DEL', 'src'],
      ],
      [['MULTI'], ['RPUSH', 'k', 'gone'], ['DEL', 'k'], ['RPUSH', 'k', 'x'], ['EXEC']],
      [['EVAL', "redis.call('rpush', 'k', 'x')", '0']],
      [
        ['RPUSH', 'src', 'x'],
        ['LMOVE', 'src', 'k', 'LEFT', 'LEFT'],
      ],
    ];
    for (const commands of cases) {
      const client = waiting(world, leader, 'BLPOP', 'k', '0');
      for (const command of commands) other.ask(...command);
      assert.deepEqual(replies(world, client), ['[$k $x]'], commands.join(' · '));
    }
  });

  test('gets nothing from a transaction that leaves nothing', () => {
    const { world, leader } = started(7);
    const other = world.client(leader);
    const client = waiting(world, leader, 'BLPOP', 'k', '0');
    for (const command of ['MULTI', 'RPUSH k x', 'DEL k', 'EXEC']) other.ask(...command.split(' '));
    other.ask('EVAL', "redis.call('rpush', 'k', 'x') return redis.call('lpop', 'k')", '0');
    world.run(50);
    assert.deepEqual(replies(world, client, 0), []);
  });

  test("doesn't wait in a transaction or a script", () => {
    const { world, leader } = started(8);
    const client = world.client(leader);
    for (const command of ['MULTI', 'BLPOP k 0', 'RPUSH k x y', 'BRPOP k 0', 'BZPOPMIN z 0']) {
      client.ask(...command.split(' '));
    }
    assert.equal(client.ask('EXEC'), '[(nil) :2 [$k $y] (nil)]');
    const script = "return {redis.call('blpop', 'k', 0), redis.call('blpop', 'k', 0)}";
    assert.equal(client.ask('EVAL', script, '0'), '[[$k $x] (nil)]');
  });
});

describe('clients that wait for one key', () => {
  test('are served in the order in which they came', { skip: slow }, () => {
    const { world, leader } = started(10);
    const other = world.client(leader);
    const clients = Array.from({ length: 20 }, () => waiting(world, leader, 'BLPOP', 'k', '0'));
    other.ask('RPUSH', 'k', ...Array.from({ length: 5 }, (_, i) => `${i}`));
    for (const [i, client] of clients.slice(0, 5).entries()) {
      assert.deepEqual(replies(world, client), [`[$k $${i}]`]);
    }
    // Whoever comes later stands at the end, also while an element is on its way.
    other.send('RPUSH', 'k', '5');
    const late = world.client(leader);
    late.send('BLPOP', 'k', '0');
    assert.deepEqual(replies(world, clients[5]!), ['[$k $5]']);
    other.ask('RPUSH', 'k', ...Array.from({ length: 14 }, (_, i) => `${i + 6}`));
    for (const [i, client] of clients.entries()) {
      assert.deepEqual(replies(world, client), [`[$k $${i}]`]);
    }
    assert.equal(late.replies.length, 0);
    other.ask('RPUSH', 'k', 'last');
    assert.ok(world.until(() => late.replies.length === 1));
  });

  test('keep their place if another command is faster', () => {
    const { world, leader } = started(11);
    const other = world.client(leader);
    const [first, second] = [1, 2].map(() => waiting(world, leader, 'BLPOP', 'k', '0'));
    other.send('RPUSH', 'k', 'x');
    other.send('LPOP', 'k');
    world.run(50);
    assert.equal(show(other.replies.at(-1)!), '$x');
    other.ask('RPUSH', 'k', 'y');
    assert.deepEqual(replies(world, first!), ['[$k $y]']);
    assert.deepEqual(replies(world, second!, 0), []);
  });

  test('leave nothing lying there, whichever of their keys they were served from', () => {
    const { world, leader } = started(12);
    const other = world.client(leader);
    const both = waiting(world, leader, 'BLPOP', 'a', 'b', '0');
    const only = waiting(world, leader, 'BLPOP', 'b', '0');
    for (const command of ['MULTI', 'RPUSH a 1', 'RPUSH b 2', 'EXEC']) {
      other.ask(...command.split(' '));
    }
    assert.deepEqual(replies(world, both), ['[$a $1]']);
    assert.deepEqual(replies(world, only), ['[$b $2]']);
  });

  test('leave nothing lying there if the first has lost the right to it', () => {
    const { world, leader } = started(18);
    const other = world.client(leader);
    for (const loss of ['SETUSER ann -blpop', 'DELUSER ann']) {
      assert.equal(other.ask('ACL', 'SETUSER', 'ann', 'on', '>pw', '+@all', 'allkeys'), '+OK');
      const first = world.client(leader);
      assert.equal(first.ask('AUTH', 'ann', 'pw'), '+OK');
      first.send('BLPOP', 'k', '0');
      world.run(5);
      const second = waiting(world, leader, 'BLPOP', 'k', '0');
      other.ask('ACL', ...loss.split(' '));
      other.ask('RPUSH', 'k', 'x');
      if (loss === 'DELUSER ann') assert.ok(world.until(() => first.closed));
      else assert.match(replies(world, first)[0]!, /^-NOPERM /);
      assert.deepEqual(replies(world, second), ['[$k $x]'], loss);
    }
  });

  test('learn at once that it has another type, even behind others', () => {
    const { world, leader } = started(19);
    const other = world.client(leader);
    const first = waiting(world, leader, 'BLPOP', 'k', '0');
    other.ask('SET', 'k', 'v');
    assert.match(world.client(leader).ask('BLPOP', 'k', '0'), /^-WRONGTYPE /);
    assert.match(world.client(leader).ask('BZPOPMIN', 'k', '0'), /^-WRONGTYPE /);
    other.ask('DEL', 'k');
    other.ask('RPUSH', 'k', 'x');
    assert.deepEqual(replies(world, first), ['[$k $x]']);
  });

  test('nothing is taken for one that is gone, or sends no more', () => {
    const { world, leader } = started(13);
    const other = world.client(leader);
    const gone = waiting(world, leader, 'BLPOP', 'k', '0');
    const half = waiting(world, leader, 'BLPOP', 'k', '0');
    const killed = waiting(world, leader, 'BLPOP', 'k', '0');
    const last = waiting(world, leader, 'BLPOP', 'k', '0');
    gone.abandon();
    half.end();
    const id = /id=(\d+)/.exec(other.ask('CLIENT', 'LIST').split('\n').at(-3)!)![1]!;
    assert.equal(other.ask('CLIENT', 'KILL', 'ID', id), ':1');
    world.run(20);
    assert.deepEqual(replies(world, half), ['(nil)']);
    assert.ok(killed.closed);
    other.ask('RPUSH', 'k', 'x');
    assert.deepEqual(replies(world, last), ['[$k $x]']);
  });

  test('nothing is taken for one that leaves while an element is on its way', () => {
    const { world, leader } = started(14);
    const other = world.client(leader);
    const first = waiting(world, leader, 'BLPOP', 'k', '0');
    const leaving = waiting(world, leader, 'BLPOP', 'k', '0');
    const { view } = leader.replica!;
    const { lastIndex } = view;
    for (const node of world.nodes) node.diskDelayMs = 50;
    other.send('RPUSH', 'k', 'x');
    assert.ok(world.until(() => view.lastIndex > lastIndex));
    leaving.end();
    assert.deepEqual(replies(world, first), ['[$k $x]']);
    assert.deepEqual(replies(world, leaving), ['(nil)']);
  });

  test('the later commands of one that has left are dropped', () => {
    const { world, leader } = started(16);
    const other = world.client(leader);
    other.ask('RPUSH', 'full', 'x');
    const client = world.client(leader);
    for (const key of ['k', 'none', 'full']) client.send('BLPOP', key, '0');
    client.end();
    assert.ok(world.until(() => client.closed));
    assert.deepEqual(client.replies.map(show), ['(nil)']);
    assert.equal(other.ask('LLEN', 'full'), ':1');
    assert.equal(other.ask('RPUSH', 'none', 'y'), ':1');
    world.run(50);
    assert.equal(other.ask('LLEN', 'none'), ':1');
  });

  test('nothing is taken for one that leaves while there is no leader', () => {
    const { world, leader } = started(17, 'proxy');
    const [at, other] = world.followers as [Node, Node];
    world.client(leader).ask('RPUSH', 'k', 'x');
    for (const node of [leader, other]) world.kill(node);
    world.run(20);
    const client = world.client(at);
    client.send('BLPOP', 'k', '0');
    world.run(5);
    client.end();
    world.run(5);
    world.start(other);
    const next = world.elect();
    assert.ok(world.until(() => client.closed));
    assert.deepEqual(client.replies.map(show), ['(nil)']);
    assert.equal(world.client(next).ask('LLEN', 'k'), ':1');
  });

  test('nothing is taken for one that has left when the next leader drops its attempt', () => {
    const { world, leader } = started(24, 'proxy');
    const { followers } = world;
    const client = world.client(leader);
    client.ask('RPUSH', 'k', 'x');
    const { view } = leader.replica!;
    const { lastIndex } = view;
    for (const { member } of followers) world.network.cut(leader.member.host, member.host);
    client.send('BLPOP', 'k', '0');
    assert.ok(world.until(() => view.lastIndex > lastIndex));
    client.end();
    assert.ok(world.until(() => world.leader !== leader));
    world.network.healAll();
    assert.match(replies(world, client)[0]!, /^-NOTAPPLIED /);
    assert.equal(world.client(world.elect()).ask('LLEN', 'k'), ':1');
  });

  test('an element that woke one that has left goes to the next', () => {
    const { world, leader } = started(25, 'proxy');
    const [at, other] = world.followers as [Node, Node];
    const gone = waiting(world, at, 'BLPOP', 'k', '0');
    const next = waiting(world, at, 'BLPOP', 'k', '0');
    const client = world.client(other);
    client.ask('PING');
    world.network.refuse(other.member.host, world.scheduler.nowMs + 400);
    assert.equal(world.client(leader).ask('TRANSFER', other.member.name), `$${other.member.name}`);
    assert.ok(world.until(() => at.replica!.view.leader?.name === other.member.name));
    world.run(200);
    const { view } = at.replica!;
    const { lastApplied } = view;
    client.send('RPUSH', 'k', 'x');
    // This node has no connection to the new leader yet, so the first attempt has to wait.
    assert.ok(world.until(() => view.lastApplied > lastApplied));
    gone.abandon();
    assert.deepEqual(replies(world, next), ['[$k $x]']);
  });

  test('one that leaves is not told that it got nothing if that is unknown', () => {
    const { world, leader } = started(23, 'proxy');
    world.client(leader).ask('RPUSH', 'k', 'x');
    const client = world.client(world.followers[0]!);
    client.ask('PING');
    const { view } = leader.replica!;
    const { lastIndex } = view;
    for (const node of world.nodes) node.diskDelayMs = 50;
    client.send('BLPOP', 'k', '0');
    assert.ok(world.until(() => view.lastIndex > lastIndex));
    client.end();
    world.run(5);
    world.kill(leader);
    assert.match(replies(world, client)[0]!, /^-UNKNOWN /);
  });
});

describe('clients that wait for entries of a stream', () => {
  test('all get what comes after the last entry that there was', { skip: slow }, () => {
    const { world, leader } = started(30);
    const other = world.client(leader);
    other.ask('XADD', 's', '1-0', 'f', 'old');
    const readers = [1, 2].map(() =>
      waiting(world, leader, 'XREAD', 'BLOCK', '0', 'STREAMS', 'none', 's', '$', '$'),
    );
    const first = waiting(world, leader, 'XREAD', 'BLOCK', '0', 'STREAMS', 's', '0');
    assert.deepEqual(replies(world, first), ['[[$s [[$1-0 [$f $old]]]]]']);
    other.ask('XACK', 's', 'g', '1-0');
    other.ask('XDEL', 's', '1-0');
    world.run(20);
    for (const reader of readers) assert.deepEqual(replies(world, reader, 0), []);
    other.ask('XADD', 's', '2-0', 'f', 'new');
    for (const reader of readers) {
      assert.deepEqual(replies(world, reader), ['[[$s [[$2-0 [$f $new]]]]]']);
    }
    assert.equal(other.ask('XREAD', 'BLOCK', '20', 'STREAMS', 's', '$'), '(nil)');
    assert.equal(other.ask('XREAD', 'STREAMS', 's', '$'), '(nil)');
  });

  test('a reader through a follower needs no right but that to XREAD', () => {
    const world = new World(33, 3);
    world.follower = 'proxy';
    world.secret = new Uint8Array(32).fill(7);
    world.startAll();
    world.elect();
    world.upgraded();
    const other = world.client(world.elect());
    other.ask('XADD', 's', '1-0', 'f', 'old');
    assert.equal(other.ask(...'ACL SETUSER ann on >pw ~s +xread'.split(' ')), '+OK');
    const reader = world.client(world.followers[0]!);
    assert.equal(reader.ask('AUTH', 'ann', 'pw'), '+OK');
    reader.send(...'XREAD BLOCK 0 STREAMS s $'.split(' '));
    world.run(50);
    other.ask('XADD', 's', '2-0', 'f', 'new');
    assert.deepEqual(replies(world, reader), ['[[$s [[$2-0 [$f $new]]]]]']);
    assert.equal(reader.ask('XREAD', 'STREAMS', 's', '+'), '[[$s [[$2-0 [$f $new]]]]]');
  });

  test('a reader of a follower stays there when the leader changes', () => {
    const { world, leader } = started(34);
    world.client(leader).ask('XADD', 's', '1-0', 'f', 'old');
    world.run(50);
    const [follower] = world.followers as [Node];
    const readers = ['READS stale', 'READS index', 'READONLY'].map((words) => {
      const reader = world.client(follower);
      assert.equal(reader.ask(...words.split(' ')), '+OK');
      reader.send(...'XREAD BLOCK 0 STREAMS s $'.split(' '));
      return reader;
    });
    world.run(50);
    world.kill(leader);
    world.client(world.elect()).ask('XADD', 's', '2-0', 'f', 'new');
    for (const reader of readers)
      assert.deepEqual(replies(world, reader), ['[[$s [[$2-0 [$f $new]]]]]']);
  });

  test('a reader of old states waits without work while there is no leader', () => {
    const { world } = started(35);
    const [follower] = world.followers as [Node];
    const [stale, recent] = ['stale', 'index'].map((level) => {
      const reader = world.client(follower);
      assert.equal(reader.ask('READS', level), '+OK');
      reader.send(...'XREAD BLOCK 30000 STREAMS s 0'.split(' '));
      return reader;
    }) as [SimClient, SimClient];
    world.run(50);
    for (const node of world.nodes) if (node !== follower) world.kill(node);
    assert.match(replies(world, recent)[0]!, /^-MOVED /);
    const { view } = follower.replica!;
    assert.ok(world.until(() => view.hopefulUntilMs < world.scheduler.nowMs));
    // The scheduler finds an event loop that never rests.
    world.run(10_000);
    assert.deepEqual(replies(world, stale, 0), []);
    world.run(20_000);
    assert.deepEqual(replies(world, stale), ['(nil)']);
  });

  test('each entry goes to one consumer of a group, and the others keep their places', () => {
    const { world, leader } = started(31);
    const other = world.client(leader);
    other.ask('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
    const consumers = ['a', 'b', 'c'].map((name) =>
      waiting(
        ...([world, leader, 'XREADGROUP', 'GROUP', 'g', name, 'COUNT', '1', 'BLOCK', '0'] as const),
        ...['STREAMS', 's', '>'],
      ),
    );
    const { lastIndex } = leader.replica!.view;
    world.run(2000);
    assert.equal(leader.replica!.view.lastIndex, lastIndex, 'the log is at rest');
    other.ask('XADD', 's', '1-0', 'f', 'v');
    assert.deepEqual(replies(world, consumers[0]!), ['[[$s [[$1-0 [$f $v]]]]]']);
    for (const command of ['MULTI', 'XADD s 2-0 f v', 'XADD s 3-0 f v', 'EXEC']) {
      other.ask(...command.split(' '));
    }
    assert.deepEqual(replies(world, consumers[1]!), ['[[$s [[$2-0 [$f $v]]]]]']);
    assert.deepEqual(replies(world, consumers[2]!), ['[[$s [[$3-0 [$f $v]]]]]']);
  });

  test('several entries wake as many consumers as they are enough for, at once', () => {
    const { world, leader } = started(33);
    const other = world.client(leader);
    other.ask('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
    const consumers = ['a', 'b', 'c'].map((name) =>
      waiting(
        world,
        leader,
        ...`XREADGROUP GROUP g ${name} COUNT 2 BLOCK 0 STREAMS s >`.split(' '),
      ),
    );
    const { lastIndex } = leader.replica!.view;
    other.ask('EVAL', "for i = 1, 3 do redis.call('XADD', 's', i, 'f', 'v') end", '0');
    world.run(1000);
    const ids = consumers.map((each) => replies(world, each, 0).join().match(/\d-0/g));
    assert.deepEqual(ids, [['1-0', '2-0'], ['3-0'], null]);
    assert.equal(leader.replica!.view.lastIndex, lastIndex + 3);
  });

  for (const follower of ['redirect', 'proxy'] as const) {
    test(`a consumer with CLAIM gets an entry once it has been idle long enough (${follower})`, {
      skip: slow,
    }, () => {
      const { world, leader } = started(34, follower);
      const node = follower === 'proxy' ? world.nodes.find((each) => each !== leader)! : leader;
      const other = world.client(leader);
      other.ask('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
      const consumer = (name: string, options: string) =>
        waiting(world, node, ...`XREADGROUP GROUP g ${name} BLOCK 0 ${options} s >`.split(' '));
      const first = consumer('a', 'STREAMS');
      world.run(100);
      const patient = consumer('b', 'CLAIM 60000 STREAMS');
      const eager = ['c', 'd'].map((name) => consumer(name, 'CLAIM 3000 STREAMS'));
      world.run(5000);
      other.ask('XADD', 's', '1-0', 'f', 'v');
      assert.deepEqual(replies(world, first), ['[[$s [[$1-0 [$f $v]]]]]']);
      for (const [i, next] of eager.entries()) {
        world.run(100);
        const { lastIndex } = leader.replica!.view;
        world.run(2800);
        assert.equal(leader.replica!.view.lastIndex, lastIndex, 'the log is at rest');
        const expected = new RegExp(`\\$1-0 .* :30\\d\\d :${i + 1}\\]`);
        assert.match(replies(world, next)[0]!, expected);
      }
      other.ask('XCLAIM', 's', 'g', 'a', '0', '1-0', 'IDLE', '59000', 'JUSTID');
      assert.match(replies(world, patient)[0]!, /\$1-0 .* :600\d\d :3\]/);
    });
  }

  test('a consumer with CLAIM makes no attempts for entries that are acknowledged or deleted', () => {
    const { world, leader } = started(35);
    const other = world.client(leader);
    const ask = (line: string) => other.ask(...line.split(' '));
    for (const line of ['XADD s 1 f v', 'XADD s 2 f v', 'XGROUP CREATE s g 0']) ask(line);
    ask('XREADGROUP GROUP g a STREAMS s >');
    const words = 'XREADGROUP GROUP g b BLOCK 9000 CLAIM 1000 STREAMS s >'.split(' ');
    const consumer = waiting(world, leader, ...words);
    for (const line of ['XACK s g 1', 'XDEL s 2']) ask(line);
    world.run(2000); // one attempt finds out about the deleted entry
    const { lastIndex } = leader.replica!.view;
    world.run(8000);
    assert.deepEqual(replies(world, consumer), ['(nil)']);
    assert.equal(leader.replica!.view.lastIndex, lastIndex);
  });

  test('CLAIM needs the permission for its stream, also in a script', { skip: slow }, () => {
    const { world, leader } = started(36);
    const client = world.client(leader);
    const ask = (line: string) => client.ask(...line.split(' '));
    ask('ACL SETUSER ann on >pw ~own +@all');
    assert.equal(ask('AUTH ann pw'), '+OK');
    const line = 'XREADGROUP GROUP g a CLAIM 0 STREAMS s >';
    assert.match(ask(line), /^-NOPERM /);
    assert.match(ask(`EVAL return(redis.pcall(unpack(ARGV))) 0 ${line}`), /^-NOPERM /);
  });

  test('a consumer learns that its group is gone', { skip: slow }, () => {
    const { world, leader } = started(32);
    const other = world.client(leader);
    for (const command of ['XGROUP DESTROY s g', 'DEL s', 'SET s v', 'FLUSHALL']) {
      other.ask('DEL', 's');
      other.ask('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
      const words = 'XREADGROUP GROUP g a BLOCK 0 STREAMS s >'.split(' ');
      const consumer = waiting(world, leader, ...words);
      other.ask(...command.split(' '));
      assert.match(replies(world, consumer)[0]!, /^-(NOGROUP|WRONGTYPE) /, command);
    }
  });
});

describe('CLIENT UNBLOCK', () => {
  test('ends a wait as its timeout does, or with an error', { skip: slow }, () => {
    const { world, leader } = started(15);
    const other = world.client(leader);
    const clients = [
      waiting(world, leader, 'BLPOP', 'k', '0'),
      waiting(world, leader, 'BLPOP', 'k', '0'),
      waiting(world, leader, 'CHANGES', '', 'FROM', 'NOW', 'BLOCK', '0'),
      waiting(world, leader, 'WAIT', '3', '0'),
      waiting(world, leader, 'WAIT', '3', '0'),
    ];
    const ids = [...other.ask('CLIENT', 'LIST').matchAll(/id=(\d+) .*flags=b/g)].map(
      ([, id]) => id!,
    );
    assert.equal(ids.length, clients.length);
    const error = '-UNBLOCKED client unblocked via CLIENT UNBLOCK';
    const expected = ['(nil)', error, error, ':2', error];
    for (const [i, client] of clients.entries()) {
      const reason = expected[i] === error ? ['ERROR'] : i === 0 ? [] : ['timeout'];
      assert.equal(other.ask('CLIENT', 'UNBLOCK', ids[i]!, ...reason), ':1');
      assert.deepEqual(replies(world, client), [expected[i]]);
      assert.equal(other.ask('CLIENT', 'UNBLOCK', ids[i]!), ':0', 'it no longer waits');
      assert.equal(client.ask('PING'), '+PONG');
    }
    assert.equal(other.ask('CLIENT', 'UNBLOCK', '999'), ':0');
    assert.match(other.ask('CLIENT', 'UNBLOCK', 'x'), /^-ERR value is not an integer/);
    assert.match(other.ask('CLIENT', 'UNBLOCK', '1', 'x'), /^-ERR CLIENT UNBLOCK reason should be/);
  });
});

describe('a client that waits during a change of leader', () => {
  test('is sent to the new leader by its old one, which takes nothing for it', () => {
    const { world, leader } = started(20);
    const [client, typed] = [world.client(leader), world.client(leader)];
    client.send('BLPOP', 'k', '0');
    typed.type('BLPOP k 0');
    world.run(10);
    const next = world.followers[0]!;
    world.client(leader).ask('TRANSFER', next.member.name);
    assert.ok(world.until(() => client.replies.length === 1 && typed.replies.length === 1));
    assert.match(show(client.replies[0]!), new RegExp(`^-MOVED \\d+ ${next.member.host}:7001$`));
    assert.equal(show(typed.replies[0]!), `-REDIRECT ${next.member.host}:7001`);
    const other = world.client(next);
    assert.equal(other.ask('RPUSH', 'k', 'x'), ':1');
    world.run(100);
    assert.equal(other.ask('LLEN', 'k'), ':1');
  });

  test('learns that its node is cut off', () => {
    const { world, leader } = started(21);
    const client = waiting(world, leader, 'BLPOP', 'k', '0');
    for (const other of world.followers) world.kill(other);
    assert.match(replies(world, client)[0]!, /^-(CLUSTERDOWN|MOVED) /);
  });

  test('keeps waiting at a follower that forwards, and is served once', () => {
    const { world, leader } = started(22, 'proxy');
    const [at, from] = world.followers as [Node, Node];
    const clients = [1, 2, 3].map(() => waiting(world, at, 'BLPOP', 'k', '0'));
    const other = world.client(from);
    assert.equal(other.ask('RPUSH', 'k', '1'), ':1');
    assert.deepEqual(replies(world, clients[0]!), ['[$k $1]']);
    world.kill(leader);
    world.elect();
    assert.deepEqual(replies(world, clients[1]!, 0), []);
    assert.equal(other.ask('RPUSH', 'k', '2', '3'), ':2');
    assert.deepEqual(replies(world, clients[1]!), ['[$k $2]']);
    assert.deepEqual(replies(world, clients[2]!), ['[$k $3]']);
    assert.equal(other.ask('EXISTS', 'k'), ':0');
  });
});
