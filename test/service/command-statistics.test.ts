import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { type SimClient, World } from '../replica/world.ts';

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

describe('SLOWLOG', () => {
  function withSlowCommands(): SimClient {
    const { world, client } = start();
    for (const [delayMs, line] of [
      [40, 'SET secret-key secret-value'],
      [0, 'GET secret-key'],
      [20, 'ACL SETUSER ann on >secret +@all -@admin'],
    ] as const) {
      world.run(300);
      for (const node of world.nodes) node.diskDelayMs = delayMs;
      askAll(client, line);
    }
    for (const node of world.nodes) node.diskDelayMs = 0;
    return client;
  }

  it('has the slow commands of EXPLAIN RECENT, the newest first, without their arguments', () => {
    const client = withSlowCommands();
    const [set, acl] = JSON.parse(client.ask('EXPLAIN', 'RECENT').slice(1));
    const entry = (id: number, { arrivedMs, totalUs }: typeof set, words: string) =>
      `[:${id} :${Math.floor(arrivedMs / 1000)} :${totalUs} [${words}] $ $]`;
    const [newer, older] = [entry(2, acl, '$ACL $SETUSER'), entry(0, set, '$SET')];
    assert.deepEqual(
      askAll(
        client,
        'SLOWLOG GET',
        'SLOWLOG GET -1',
        'SLOWLOG GET 1',
        'SLOWLOG GET 0',
        'SLOWLOG LEN',
      ),
      [`[${newer} ${older}]`, `[${newer} ${older}]`, `[${newer}]`, '[]', ':2'],
    );
    assert.deepEqual(askAll(client, 'SLOWLOG RESET', 'SLOWLOG LEN'), ['+OK', ':0']);
  });

  it('follows the settings of Redis', { skip: slow }, () => {
    const client = withSlowCommands();
    for (const [setting, length] of [
      ['slowlog-log-slower-than 30000', ':1'],
      ['slowlog-log-slower-than -1', ':0'],
      ['slowlog-log-slower-than 0 slowlog-max-len 3', ':3'],
      ['slowlog-max-len 1', ':1'],
    ] as const) {
      assert.deepEqual(askAll(client, `CONFIG SET ${setting}`, 'SLOWLOG LEN'), ['+OK', length]);
    }
  });

  it('refuses a wrong count, and a user who is no administrator', () => {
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
