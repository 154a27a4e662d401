import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { defaultLimits, type Limits } from '../../../src/base/limits.ts';
import { slow } from '../../amount.ts';
import { WorldClient } from '../../client/world-client.ts';
import { type SimClient, show, smallLimits, World } from '../../replica/world.ts';

function start(limits: Limits = smallLimits): World {
  const world = new World(1, 3, limits);
  world.follower = 'proxy';
  world.startAll();
  world.elect();
  world.upgraded();
  world.run(200);
  return world;
}

const script = (source: string): string[] => ['EVAL', source, '0'];
const NESTED = 'local t = 1 for i = 1, 100 do t = {t} end return t';
const LONG_ERROR = "return {err = 'E ' .. string.rep('x', 70000)}";
const READS: readonly (readonly string[])[] = [
  script(NESTED),
  ['TRANSACTION', '3', ...script(NESTED)],
  script(LONG_ERROR),
  script("return {ok = string.rep('x', 70000)}"),
  script("return {err = 'E größe 日本'}"),
  script("return {{ok = 'größe'}, {err = '\\255\\0\\200'}, {}, false, 2^62, ''}"),
  script("return {err = ''}"),
  script("local t = {} for i = 1, 10000 do t[i] = {i, 'x', {err = 'é'}} end return t"),
  ...[
    'LPOP none 2',
    'LMPOP 1 none LEFT',
    'ZRANK z none WITHSCORE',
    'XREAD STREAMS none 0',
    'XREAD STREAMS x 0',
    'XINFO STREAM x FULL',
    'TRANSACTION 3 LPOP none 2 2 GET none 2 SMEMBERS none 2 HGETALL none',
    'ZRANGE z 0 -1 WITHSCORES',
    'ZRANGE none 0 -1 WITHSCORES',
    'ZRANDMEMBER one -20000 WITHSCORES',
    'SMEMBERS s',
    'HGETALL h',
  ].map((words) => words.split(' ')),
];

/** The bytes of the reply. */
function heard(client: SimClient, args: readonly string[]): string {
  client.heard = '';
  client.ask(...args);
  return client.heard;
}

/** The id of each connection that a follower has to this node. */
const linksOf = (client: SimClient) =>
  client.ask('CLIENT', 'LIST').match(/id=\d+(?=.*dkvs-follower)/g);

describe('a follower that forwards', () => {
  test('passes on every reply byte for byte, on one connection', { skip: slow }, () => {
    const world = start();
    const direct = world.client(world.leader!);
    const forwarded = world.client(world.followers[0]!);
    for (const words of [
      'ZADD z -inf a -0 b 0.1 c 1e300 d',
      'ZADD one 1.5 a',
      'SADD s a b',
      'HSET h a 1',
      'XADD x 1-1 a 1',
    ]) {
      forwarded.ask(...words.split(' '));
    }
    const links = linksOf(direct);
    assert.equal(links?.length, world.followers.length);
    for (const protocol of ['2', '3']) {
      for (const client of [direct, forwarded]) client.ask('HELLO', protocol);
      for (const args of READS) {
        const [got, expected] = [heard(forwarded, args), heard(direct, args)];
        assert.ok(got === expected, `RESP${protocol} ${args.join(' ')}: ${got.slice(0, 80)}`);
      }
    }
    assert.deepEqual(linksOf(direct), links);
  });

  test('can look into long replies', () => {
    const world = start();
    const client = world.client(world.followers[0]!);
    const value = 'v'.repeat(16_000);
    const fields = ['a', value, 'b', value];
    for (const key of ['x', 'y', 'z']) client.ask('XADD', key, '1-1', ...fields);
    const entry = `[$1-1 [$a $${value} $b $${value}]]`;
    client.ask('MULTI');
    client.ask('SET', 'k', 'v', 'NONSENSE');
    for (const key of ['x', 'y', 'z']) client.ask('XRANGE', key, '-', '+');
    client.ask('PING');
    assert.ok(client.ask('EXEC') === `[-ERR syntax error [${entry}] [${entry}] [${entry}] +PONG]`);
    // It asks for the last entry of each stream first.
    assert.equal(
      client.ask('XREAD', 'BLOCK', '50', 'STREAMS', 'x', 'y', 'z', '$', '$', '$'),
      '(nil)',
    );
  });

  test('keeps its connection if the replies to its clients together are longer than one client may have', {
    skip: slow,
  }, () => {
    const limits = {
      ...smallLimits,
      clientPauseOutputBytes: 50_000,
      clientOutputBytesMax: 200_000,
    };
    const world = start(limits);
    const direct = world.client(world.leader!);
    const clients = Array.from({ length: 12 }, () => world.client(world.followers[0]!));
    for (const client of clients) client.ask('INCR', 'n');
    const links = linksOf(direct);
    const counted = "return {redis.call('INCR', 'n'), string.rep('x', 150000)}";
    for (const [i, client] of clients.entries()) {
      if (i % 2 === 0) client.send(...script(counted));
      else client.send('EVAL_RO', "return {0, string.rep('x', 150000)}", '0');
    }
    assert.ok(world.until(() => clients.every(({ replies }) => replies.length === 2)));
    for (const { replies } of clients)
      assert.match(show(replies[1]!).slice(0, 80), /^\[:\d+ \$xxx/);
    assert.deepEqual([direct.ask('GET', 'n'), linksOf(direct)], ['$18', links]);
  });

  for (const becomes of ['leader', 'follower', 'late follower'] as const) {
    test(`returns a reply that the session can't keep after a failover, as the next ${becomes}`, {
      skip: slow,
    }, () => {
      const sessions = { ...defaultLimits.sessions, replyBytesMax: 1000 };
      const seen = new Set<string>();
      for (let seed = 1; !seen.has(becomes); seed++) {
        assert.ok(seed < 30);
        const world = new World(seed, 5, { ...smallLimits, sessions });
        world.follower = 'proxy';
        world.startAll();
        const leader = world.elect();
        world.upgraded();
        world.run(200);
        const follower = world.followers[seed % 4]!;
        const client = world.client(follower);
        const value = 'v'.repeat(2000);
        client.ask('RPUSH', 'jobs', bytesOf(value), 'next');
        world.run(100);
        const last = leader.replica!.view.lastIndex + 1;
        client.send('LPOP', 'jobs');
        assert.ok(
          world.until(() =>
            world.followers.every(({ replica }) => replica!.view.lastIndex === last),
          ),
        );
        world.kill(leader);
        // It then hears the new leader's reply before it has applied anything.
        if (becomes === 'late follower') follower.diskDelayMs = 300;
        assert.ok(world.until(() => client.replies.length === 2));
        assert.equal(show(client.replies[1]!), `$${value}`, `seed ${seed}`);
        assert.equal(client.ask('LRANGE', 'jobs', '0', '-1'), '[$next]');
        seen.add(
          world.leader === follower ? 'leader' : becomes === 'leader' ? 'follower' : becomes,
        );
      }
    });
  }
});

test('the client library reads deeply nested replies and long errors', () => {
  const client = new WorldClient(start(), { exactlyOnce: true });
  assert.equal(client.ask(...script(NESTED)), `${'['.repeat(100)}:1${']'.repeat(100)}`);
  assert.ok(client.ask(...script(LONG_ERROR)) === `-E ${'x'.repeat(70_000)}`);
});
