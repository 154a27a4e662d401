import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Status } from '../../../src/protocol/status.ts';
import { slow } from '../../amount.ts';
import { type SimClient, World } from '../../replica/world.ts';

function start(size = 1) {
  const world = new World(1, size);
  world.follower = 'proxy';
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const admin = world.client(leader);
  ask(admin, 'ACL SETUSER ann on >right ~a:* &news +@all -flushdb -del');
  const ann = world.client(leader);
  ask(ann, 'AUTH ann right', 'CLIENT SETNAME shop');
  const problems = () => (JSON.parse(admin.ask('STATUS').slice(1)) as Status).problems;
  return { admin, ann, leader, problems, world };
}

const ask = (client: SimClient, ...lines: readonly string[]): string =>
  lines.map((line) => client.ask(...line.split(' '))).at(-1)!;

const ENTRY =
  /\$count :(\d+) \$reason \$(\S+) \$context \$(\S+) \$object \$(\S+) \$username \$(\S+)/g;
const logOf = (client: SimClient, count = 200): readonly string[] =>
  [...ask(client, `ACL LOG ${count}`).matchAll(ENTRY)].map((match) => match.slice(1).join(' '));

describe('ACL LOG', () => {
  it('has each kind of denial, the newest first, and joins equal ones', () => {
    const { admin, ann } = start();
    ask(ann, 'FLUSHDB', 'MGET a:1 b:1 b:2', 'PUBLISH gossip x', 'FLUSHDB', 'AUTH ann wrong');
    ask(ann, 'AUTH right ann', 'MULTI', 'GET b:3', 'EXEC');
    ask(ann, "EVAL redis.pcall('GET','b:4');redis.pcall('GET','b:4');redis.call('DEL','a:1') 0");
    ask(ann, "EVAL return(redis.error_reply('NOPERM')) 0");
    assert.deepEqual(logOf(admin), [
      '1 command lua del ann',
      '2 key lua b:4 ann',
      '1 key multi b:3 ann',
      '1 auth toplevel AUTH (unknown)',
      '1 auth toplevel AUTH ann',
      '2 command toplevel flushdb ann',
      '1 channel toplevel gossip ann',
      '1 key toplevel b:1 ann',
    ]);
    assert.match(ask(admin, 'ACL LOG 1'), /\$client-info \$id=\d+ .* name=shop .* user=ann /);
    assert.match(ask(admin, 'INFO stats'), /denied_auth:2\s+\S+cmd:3\s+\S+key:4\s+\S+channel:1/);
    assert.doesNotMatch(logOf(ann).join(), /b:\d|gossip/);
    assert.equal(ask(admin, 'ACL LOG RESET', 'ACL LOG'), '[]');
  });

  it('has a permission that was lost before EXEC, and keeps 128 entries', { skip: slow }, () => {
    const { admin, ann, world } = start();
    ask(ann, 'MULTI', 'GET a:1');
    ask(admin, 'ACL SETUSER ann -get');
    ask(ann, 'EXEC', 'FLUSHDB');
    world.run(61_000);
    ask(ann, 'FLUSHDB');
    const flush = '1 command toplevel flushdb ann';
    assert.deepEqual(logOf(admin), [flush, flush, '1 command multi get ann']);
    for (let i = 0; i < 140; i++) ask(ann, `SET b:${i} v`);
    assert.equal(logOf(admin).length, 128);
    assert.deepEqual([logOf(admin, 2).length, logOf(admin, -1).length], [2, 0]);
  });
});

describe('errors', { skip: slow }, () => {
  it('are a problem while they are frequent, which names the program', () => {
    const { admin, ann, problems, world } = start();
    for (let i = 0; i < 150; i++)
      ask(admin, 'CLIENT MAINT_NOTIFICATIONS ON', "EVAL redis.pcall('X') 0");
    for (let i = 0; i < 98; i++) ask(ann, 'FLUSHDB');
    ask(admin, 'NOSUCH');
    assert.deepEqual(problems(), []);
    ask(ann, 'FLUSHDB');
    const [storm] = problems();
    assert.equal(storm?.code, 'error-storm');
    assert.match(storm.message, /100 errors .* NOPERM at \S+ \(user ann, client shop\)/);
    for (let i = 0; i < 10_000; i++) admin.send('PING');
    world.run(2000);
    assert.deepEqual(problems(), [], 'fewer than 1 % of the commands');
  });

  it('are a problem for a minute after ten wrong passwords', () => {
    const { leader, problems, world } = start();
    const stranger = world.client(leader);
    for (let i = 0; i < 10; i++) ask(stranger, 'HELLO 3 AUTH ann wrong');
    assert.match(problems()[0]!.message, /refused 10 logins .*\(user ann\)/);
    world.run(60_000);
    assert.deepEqual(problems(), []);
  });

  it('count once in the cluster if a follower forwards the command', () => {
    const { admin, world } = start(3);
    const program = world.client(world.followers[0]!);
    ask(program, 'RPUSH list x', 'INCR list');
    assert.match(ask(program, 'INFO errorstats'), /WRONGTYPE:count=1\b/);
    assert.doesNotMatch(ask(admin, 'INFO errorstats'), /errorstat_/);
  });

  it('are not caused by what redis_exporter asks', () => {
    const { admin } = start();
    assert.deepEqual([ask(admin, 'LATENCY LATEST'), ask(admin, 'LATENCY HISTOGRAM')], ['[]', '[]']);
  });
});
