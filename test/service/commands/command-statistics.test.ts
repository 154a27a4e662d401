import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { type SimClient, World } from '../../replica/world.ts';

function start(): { world: World; client: SimClient } {
  const world = new World(1, 3);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  world.run(1000); // until no disk is busy
  return { world, client: world.client(leader) };
}

const askAll = (client: SimClient, ...lines: readonly string[]): readonly string[] =>
  lines.map((line) => client.ask(...line.split(' ')));

describe('INFO commandstats', () => {
  const LINE = new RegExp(
    String.raw`^cmdstat_(\S+):calls=(\d+),usec=(\d+),usec_per_call=\d+\.\d\d,` +
      String.raw`rejected_calls=(\d+),failed_calls=(\d+)\r$`,
    'gm',
  );
  const linesOf = (client: SimClient) => [...client.ask('INFO', 'commandstats').matchAll(LINE)];
  /** Calls, rejected calls and failed calls, by name. */
  const countsOf = (client: SimClient) =>
    Object.fromEntries(
      linesOf(client).map(([, name, calls, , rejected, failed]) => [
        name,
        `${calls} ${rejected} ${failed}`,
      ]),
    );

  it('counts each command once, under the name that the client has sent', () => {
    const { client } = start();
    askAll(client, 'PING', 'CONFIG RESETSTAT', 'SET k v', 'INCR k', 'SET k v EX 0', 'CLIENT ID');
    askAll(client, 'WATCH k', 'MULTI', 'SET k w', 'PING', 'EXEC', 'BLPOP list 0.01');
    askAll(client, 'READS index GET k', 'EXPLAIN GET k');
    assert.deepEqual(countsOf(client), {
      'config|resetstat': '1 0 0',
      set: '3 0 1',
      incr: '1 0 1',
      'client|id': '1 0 0',
      watch: '1 0 0',
      multi: '1 0 0',
      ping: '1 0 0',
      exec: '1 0 0',
      blpop: '1 0 0',
      get: '2 0 0',
    });
  });

  it('counts a redirected or forbidden command as rejected', () => {
    const { world, client } = start();
    const follower = world.client(world.followers[0]!);
    follower.ask('SET', 'k', 'v');
    assert.equal(countsOf(follower)['set'], '0 1 0');
    askAll(client, 'ACL SETUSER ann on nopass +info', 'AUTH ann any', 'GET k');
    assert.equal(countsOf(client)['get'], '0 1 0');
  });

  it('adds up the time from arrival to reply', () => {
    const { world, client } = start();
    for (const node of world.nodes) node.diskDelayMs = 20;
    const startMs = world.scheduler.nowMs;
    askAll(client, 'SET a 1', 'SET b 1');
    const waitedUs = 1000 * (world.scheduler.nowMs - startMs);
    const usec = Number(linesOf(client).find(([, name]) => name === 'set')![3]);
    assert.ok(40_000 <= usec && usec <= waitedUs, `${usec} of ${waitedUs} µs`);
  });

  it('is part of all and everything, but not of the default sections', () => {
    const { client } = start();
    const replies = askAll(client, 'INFO', 'INFO default', 'INFO all', 'INFO everything');
    assert.deepEqual(
      replies.map((reply) => reply.includes('# Commandstats')),
      [false, false, true, true],
    );
  });
});

describe('INFO errorstats', () => {
  const errorsOf = (client: SimClient) =>
    client.ask('INFO').match(/(errorstat_.*|total_error_replies.*)/g);

  it('counts error replies by their code, also in a transaction, until CONFIG RESETSTAT', {
    skip: slow,
  }, () => {
    const { client } = start();
    askAll(
      client,
      'SET k v',
      'LLEN k',
      'NOSUCH',
      'MULTI',
      'LLEN k',
      'EXEC',
      'CONFIG SET maxmemory 1',
      'SET a 1',
    );
    assert.deepEqual(errorsOf(client), [
      'total_error_replies:4',
      'errorstat_ERR:count=1',
      'errorstat_OOM:count=1',
      'errorstat_WRONGTYPE:count=2',
    ]);
    client.ask('CONFIG', 'RESETSTAT');
    assert.deepEqual(errorsOf(client), ['total_error_replies:0']);
  });

  it('takes only plain codes from scripts, and at most 128', { skip: slow }, () => {
    const { client } = start();
    const fail = (text: string) => client.ask('EVAL', 'return {err = ARGV[1]}', '0', text);
    for (const text of ['\x1b[2J', 'A:count=9', 'user:secret is wrong']) fail(text);
    assert.deepEqual(errorsOf(client), ['total_error_replies:3', 'errorstat_ERR:count=3']);
    for (let i = 0; i < 200; i++) fail(`CODE${i} text`);
    const [total, ...codes] = errorsOf(client)!;
    assert.deepEqual([total, codes.length], ['total_error_replies:203', 128]);
  });
});

describe('INFO', () => {
  const fieldOf = (client: SimClient, name: string) =>
    new RegExp(`^${name}:(\\w+)`, 'm').exec(client.ask('INFO'))![1]!;
  const lookupsOf = (client: SimClient) =>
    `${fieldOf(client, 'keyspace_hits')} ${fieldOf(client, 'keyspace_misses')}`;

  it('counts the keys that reads find and miss, at the node that answers', { skip: slow }, () => {
    const { world, client } = start();
    askAll(client, 'SET a 1', 'HSET h f 1', 'INCR a', 'GET a', 'MGET a b c', 'HGET h other');
    assert.equal(lookupsOf(client), '3 2');
    askAll(client, 'CONFIG RESETSTAT', 'MULTI', 'GET a', 'EXEC', "EVAL redis.call('GET','b') 0");
    const follower = world.client(world.followers[0]!);
    askAll(follower, 'READS index GET a');
    assert.deepEqual([client, follower].map(lookupsOf), ['1 1', '1 0']);
  });

  it('has the recent commands per second, and another run_id after a restart', {
    skip: slow,
  }, () => {
    const { world, client } = start();
    for (let i = 0; i < 300; i++) {
      client.send('PING');
      world.run(10);
    }
    assert.match(fieldOf(client, 'instantaneous_ops_per_sec'), /^(99|100|101)$/);
    const runId = fieldOf(client, 'run_id');
    assert.match(runId, /^[0-9a-f]{40}$/);
    world.run(3000);
    assert.equal(fieldOf(client, 'instantaneous_ops_per_sec'), '0');
    const node = world.leader!;
    world.kill(node);
    world.start(node);
    world.run(100);
    assert.notEqual(fieldOf(world.client(node), 'run_id'), runId);
  });
});

describe('SLOWLOG', () => {
  /** Simulated commands take no time, so the threshold is 0. */
  function withSlowCommands(): SimClient {
    const { client } = start();
    askAll(client, 'CLIENT SETNAME shop', 'CONFIG SET slowlog-log-slower-than 0', 'SLOWLOG RESET');
    askAll(client, 'SET a:1 secret', 'READS index GET b:1', 'EVAL return 1 a:2 secret');
    askAll(client, 'EVAL return 0 secret', 'MULTI', 'PUBLISH c secret', 'INCR b:2', 'EXEC');
    askAll(client, 'ACL SETUSER ann on >secret +@all -@admin');
    return client;
  }
  const commandsOf = (client: SimClient, count = '-1') =>
    Array.from(
      client.ask('SLOWLOG', 'GET', count).matchAll(/ \[([^[]*)\] \$client1:\d+ \$shop\]/g),
      ([, words]) => words!.replaceAll('$', ''),
    ).join(', ');

  it('has every slow command with its key and client, the newest first', () => {
    const client = withSlowCommands();
    assert.equal(commandsOf(client), 'ACL SETUSER, EXEC b:2, EVAL, EVAL a:2, GET b:1, SET a:1');
    askAll(client, `GET ${'k'.repeat(130)}`);
    assert.equal(commandsOf(client, '1'), `GET ${'k'.repeat(128)}... (2 more bytes)`);
    assert.deepEqual(askAll(client, 'SLOWLOG RESET', 'SLOWLOG LEN'), ['+OK', ':0']);
  });

  it('shows a key only to a user who may read it', { skip: slow }, () => {
    const client = withSlowCommands();
    askAll(client, 'ACL SETUSER ann +slowlog %R~a:* %W~b:*', 'AUTH ann secret');
    assert.match(commandsOf(client), /, EXEC, EVAL, EVAL a:2, GET, SET a:1$/);
  });

  it('follows the settings of Redis', { skip: slow }, () => {
    const client = withSlowCommands();
    for (const [setting, length] of [
      ['slowlog-log-slower-than 30000', ':6'],
      ['slowlog-log-slower-than -1', ':6'],
      ['slowlog-max-len 3', ':3'],
      ['slowlog-log-slower-than 0', ':3'],
    ] as const) {
      assert.deepEqual(askAll(client, `CONFIG SET ${setting}`, 'SLOWLOG LEN'), ['+OK', length]);
    }
    assert.deepEqual(
      askAll(client, 'CONFIG SET slowlog-max-len 5000', 'CONFIG GET slowlog-max-len'),
      ['+OK', '[$slowlog-max-len $1024]'],
    );
  });

  it('refuses a wrong count, and a user who is not an administrator', () => {
    const client = withSlowCommands();
    for (const reply of askAll(client, 'SLOWLOG GET -2', 'SLOWLOG GET x'))
      assert.equal(reply, '-ERR count should be greater than or equal to -1');
    askAll(client, 'AUTH ann secret');
    for (const reply of askAll(client, 'SLOWLOG GET', 'SLOWLOG LEN', 'SLOWLOG RESET'))
      assert.match(reply, /^-NOPERM/);
    assert.match(client.ask('SLOWLOG', 'HELP'), /GET \[count\]/);
  });
});

it('MODULE LIST is empty, and no module can be loaded', () => {
  const [list, load] = askAll(start().client, 'MODULE LIST', 'MODULE LOAD json.so');
  assert.equal(list, '[]');
  assert.match(load!, /^-ERR .*not supported/);
});
