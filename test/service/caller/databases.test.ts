import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Limits } from '../../../src/base/limits.ts';
import { slow } from '../../amount.ts';
import { writeOldDirectories } from '../../replica/old-directories.ts';
import { type Node, type SimClient, show, smallLimits, World } from '../../replica/world.ts';

function cluster(limits: Partial<Limits> = {}) {
  const world = new World(1, 3, { ...smallLimits, ...limits });
  world.follower = 'proxy';
  world.secret = new Uint8Array(32).fill(7);
  /** Pipelines the commands between semicolons. @returns their replies */
  const talk = (lines: string, client: SimClient = world.client(world.followers[0]!)): string => {
    const commands = lines.split('; ');
    for (const line of commands) client.send(...line.split(' '));
    world.until(() => client.closed || client.replies.length >= commands.length);
    return client.replies.splice(0).map(show).join(' ');
  };
  return { world, talk };
}

function started(limits: Partial<Limits> = {}) {
  const { world, talk } = cluster(limits);
  world.startAll();
  world.elect();
  world.upgraded();
  world.run(200);
  return { world, talk, follower: world.followers[0]! };
}

const notices = ({ logs }: Node) =>
  logs.filter(({ event }) => event === 'limit-reached').map(({ fields }) => fields['limit']);

describe('a database', { skip: slow }, () => {
  it('is shown by INFO and CLIENT INFO, until RESET or an EXEC changes it', () => {
    const { talk, world } = started();
    const client = world.client(world.leader!);
    talk('SET a 0; SELECT 12; MSET a 12 b 12; EXPIRE a 100', client);
    assert.match(talk('INFO keyspace', client), /db0:keys=1,expires=0.*db12:keys=2,expires=1/s);
    assert.match(
      talk('MULTI; SELECT 1; DISCARD; SELECT 16; CLIENT INFO', client),
      /range.* db=12 /,
    );
    assert.equal(talk('READS stale; GET a; INDB 0 GET a; GET a', client), '+OK $12 $0 $12');
    assert.equal(talk('INDB 1 BLPOP l 0; INDB 1 ONCE WAIT BLPOP l 0', client), '(nil) :1');
    assert.equal(talk('RESET; GET a', client), '+RESET $0');
    assert.match(talk('MULTI; SELECT 12; PING; EXEC; GET a'), /\[\+OK \+PONG\] \$12$/);
  });

  it('wakes only its own blocked clients and readers of changes', () => {
    const { follower, talk, world } = started();
    const clients = ['0', '1'].flatMap((database) =>
      ['BLPOP l 0', 'CHANGES l FROM NOW BLOCK 0 COUNT 1'].map((line) => {
        const client = world.client(follower);
        talk(`SELECT ${database}`, client);
        client.type(line);
        return client;
      }),
    );
    world.run(100);
    talk('SELECT 2; RPUSH l x; MOVE l 1');
    world.run(200);
    assert.deepEqual(
      clients.map(({ replies }) => replies.map(show).join().replace(/:\d+ /g, '')),
      ['', '', '[$l $x]', '[[[$update $l (nil) $list]]]'],
    );
  });

  it('gets each forwarded write once through a failover, also at the next leader', () => {
    const { talk, world } = started();
    const clients = world.followers.map((node) => world.client(node));
    for (const client of clients) talk('SELECT 5; INCR n', client);
    const leader = world.leader!;
    const { lastIndex } = leader.replica!.view;
    for (const client of clients) client.send('INCR', 'n');
    world.until(() => leader.replica!.view.lastIndex > lastIndex);
    world.kill(leader);
    world.until(() => clients.every(({ replies }) => replies.length === 1));
    assert.equal(talk('GET n; SELECT 5; GET n'), '(nil) +OK $4');
  });

  it('other than 0 needs +select on every way, and hides the events of forbidden keys', () => {
    const { follower, talk, world } = started();
    talk('ACL SETUSER u on nopass ~a* &* +@all; CONFIG SET notify-keyspace-events E$');
    world.run(200);
    const [client, subscriber] = [world.client(follower), world.client(follower)];
    talk('AUTH u x; SUBSCRIBE __keyevent@11__:set', subscriber);
    assert.match(talk('AUTH u x; SELECT 11; SET a 1; GET b', client), /^(\+OK ){3}-NOPERM/);
    for (const line of ['TRANSACTION 2 SELECT 1 2 GET b', 'INDB 1 GET b', 'INDB 1 READS log GET b'])
      assert.match(talk(line, client), /^-NOPERM/);
    talk('SELECT 11; SET b 1; ACL SETUSER u -select');
    world.run(200);
    assert.deepEqual(subscriber.replies.map(show), ['[$message $__keyevent@11__:set $a]']);
    const refused = (line: string) =>
      assert.match(talk(line, client), /the 'select' command/, line);
    ['GET a', 'READS stale GET a', 'CHANGES a FROM NOW'].forEach(refused);
    assert.equal(talk('SELECT 0; SET a 0', client), '+OK +OK');
    [
      'SELECT 1',
      'MOVE a 1',
      'COPY a a DB 1',
      'INDB 1 GET a',
      "EVAL redis.call('SELECT',1) 0",
    ].forEach(refused);
    ['TRANSACTION 2 SELECT 1 2 DEL a', 'TRANSACTION IFREV a 1:0'].forEach(refused);
    assert.deepEqual(notices(follower), ['selectPermission']);
  });

  it('can be named around a command with a password, which is hashed', () => {
    const { talk, world } = started();
    assert.equal(talk('INDB 1 ACL SETUSER u on >pw'), '+OK');
    assert.equal(talk('AUTH u pw', world.client(world.leader!)), '+OK');
  });

  it('can be flushed only if --allow-flushdb names it', () => {
    const { follower, talk } = started({ flushableDatabases: 1 << 9 });
    const ways = (n: number) => [
      `SELECT ${n}; FLUSHDB`,
      `MULTI; SELECT ${n}; FLUSHDB; EXEC`,
      `SELECT 9; EVAL redis.call('SELECT',${n})redis.call('FLUSHDB') 0`,
      `SELECT ${n}; MULTI; EVAL redis.call('FLUSHDB') 0; EXEC`,
    ];
    talk('SET job 1');
    for (const way of [...ways(0), ...ways(2), 'SELECT 9; FLUSHALL'])
      assert.match(talk(way), /NOPERM/, way);
    for (const way of ways(9))
      assert.match(talk(`INDB 9 SET k v; ${way}; INDB 9 DBSIZE`), /^[^-]*:0$/, way);
    for (const way of ways(16).slice(0, 2)) assert.match(talk(`SELECT 9; ${way}`), /not run/, way);
    assert.equal(talk('GET job; CONFIG GET allow-flushdb'), '$1 [$allow-flushdb $9]');
    assert.deepEqual(notices(follower), ['allowFlushdb', 'allowFlushall', 'databaseIndex']);
  });

  for (const [database, limits] of [
    [0, { allowFlushall: true }],
    [9, { flushableDatabases: 1 << 9 }],
  ] as const) {
    it(`can't be flushed in any way after a refused SELECT, in database ${database}`, () => {
      const { follower, talk, world } = started(limits);
      const source = "redis.call('FLUSHDB')";
      const script = `EVAL ${source} 0`;
      const sha = talk(`SCRIPT LOAD ${source}`).slice(1);
      talk('ACL SETUSER u on nopass ~* +@all');
      world.run(200);
      const select = `SELECT ${database}`;
      const refused = [
        ...['FLUSHDB', script, `EVALSHA ${sha} 0`].flatMap((flush) => [
          `SELECT 16; ${flush}`,
          `AUTH u x; SELECT 16; ${flush}`,
          `SELECT 16; MULTI; ${flush}; ${select}; EXEC`,
          `MULTI; SELECT 16; ${flush}; EXEC`,
          `MULTI; SELECT 16; EXEC; ${flush}`,
          `SELECT 16; TRANSACTION ${flush.split(' ').length} ${flush}`,
        ]),
        'SELECT 16; EXPLAIN FLUSHDB',
      ];
      const allowed = [
        script, // also on the follower's connection to the leader, which all its clients share
        `SELECT 16; ${select}; ${script}`,
        `SELECT 16; MULTI; ${select}; ${script}; EXEC`,
        `MULTI; ${script}; SELECT 16; EXEC`,
        `SELECT 16; EVAL redis.call(${database === 0 ? "'FLUSHALL'" : "'DEL','k'"}) 0`,
      ];
      for (const node of [world.leader!, follower]) {
        const run = (way: string) => talk(`${select}; SET k v; ${way}; DBSIZE`, world.client(node));
        for (const way of refused) assert.match(`${way}: ${run(way)}`, /SELECT before it.*:1$/);
        for (const way of allowed) assert.match(`${way}: ${run(way)}`, /:0$/);
      }
    });
  }
});

describe('the number of databases', { skip: slow }, () => {
  it('is awaited by SELECT while a new cluster forms', () => {
    const { talk, world } = cluster();
    world.startAll();
    world.run(1);
    assert.equal(talk('SELECT 1; SET k v; INDB 0 GET k'), '+OK +OK (nil)');
  });

  it("ends a connection that selects one at a node that can't know it", () => {
    const { talk, world } = cluster();
    world.start(world.nodes[0]!);
    world.run(1);
    assert.match(talk('SELECT 1; PING'), /^-TRYAGAIN [^+]*$/);
    assert.match(talk('MULTI; SELECT 1; EXEC'), /^\+OK -TRYAGAIN .* -EXECABORT /);
  });

  it('is 16 in a new cluster that got writes before it had a leader', () => {
    const { talk, world } = cluster();
    world.startAll();
    world.run(1);
    assert.equal(talk('SET k v'), '+OK');
    world.upgraded();
    assert.equal(talk('SELECT 1'), '+OK');
  });

  for (const level of [1, 8]) {
    it(`stays 1 after an upgrade from level ${level}, until it is set`, () => {
      const { talk, world } = cluster({ allowFlushall: true });
      writeOldDirectories(world, level);
      world.startAll();
      world.elect();
      world.upgraded();
      assert.equal(talk('FLUSHDB; SET k v; DBSIZE'), '+OK +OK :1');
      world.run(100);
      const follower = world.followers[0]!;
      const [refused, other] = [world.client(follower), world.client(follower)];
      assert.match(
        talk('SELECT 1; SELECT 1; GET k; FLUSHDB', refused),
        /cluster mode \$v -ERR not run/,
      );
      assert.deepEqual(notices(follower), ['databases']);
      assert.equal(
        talk('CONFIG GET databases; CONFIG SET databases 16', other),
        '[$databases $1] +OK',
      );
      world.until(() => refused.closed);
      assert.equal(talk('MOVE k 1; SELECT 1; GET k', other), ':1 +OK $v');
    });
  }
});
