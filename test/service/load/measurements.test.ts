import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { replicatedCommands } from '../../../src/kv/commands/definitions.ts';
import type { TopReport } from '../../../src/protocol/top.ts';
import type { FollowerMode } from '../../../src/service/options.ts';
import { slow } from '../../amount.ts';
import { type Node, type SimClient, show, World } from '../../replica/world.ts';
import { examples } from '../permissions/examples.ts';

/** Simulated commands take no time. test/real/load/ has the times. */

function start(follower: FollowerMode = 'redirect') {
  const world = new World(1, 3);
  world.follower = follower;
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const client = (at: Node, ...lines: readonly string[]) => {
    const one = world.client(at);
    askAll(one, ...lines);
    return one;
  };
  /** Begins a TOP. @returns what waits for its end */
  const top = (operator: SimClient = client(leader), ms = 2000) => {
    const before = operator.replies.length;
    operator.send('TOP', `${ms}`);
    world.run(20);
    return (): TopReport => {
      assert.ok(world.reaches(() => operator.replies.length > before));
      return JSON.parse(show(operator.replies[before]!).slice(1));
    };
  };
  return { world, leader, client, top };
}

const askAll = (client: SimClient, ...lines: readonly string[]): readonly string[] =>
  lines.map((line) => client.ask(...line.split(' ')));

const sorted = (texts: readonly string[]) => [...texts].sort();
const keysIn = ({ keys }: TopReport) =>
  sorted(keys.map(({ commands, database, key }) => `${database} ${key} ${commands}`));
const commandsIn = ({ commands: rows }: TopReport) =>
  sorted(rows.map(({ commands, name }) => `${name} ${commands}`));
const programsIn = ({ programs }: TopReport) =>
  sorted(programs.map((one) => `${one.user} ${one.name} ${one.connections} ${one.commands}`));

/** Whether the state machine of a node reports keys, as it does for any measurement. */
const isMeasuring = ({ machine }: Node): boolean =>
  (machine as unknown as { observers: { onCommand: unknown } }).observers.onCommand !== null;

describe('TOP', () => {
  it('counts the programs, commands and keys of its time, and writes nothing to the log', () => {
    const { client, leader, top } = start();
    const shop = client(leader, 'CLIENT SETNAME shop', 'SET before 1');
    const lastApplied = leader.machine.lastApplied;
    const end = top();
    askAll(shop, 'SET a 12345', 'GET a', 'READS index GET a', 'MGET a b', 'PING');
    const report = end();
    assert.deepEqual(programsIn(report), ['default shop 1 5']);
    assert.deepEqual(commandsIn(report), ['get 2', 'mget 1', 'ping 1', 'set 1']);
    assert.deepEqual(keysIn(report), ['0 a 4', '0 b 1']);
    const replies = '+OK\r\n$5\r\n12345\r\n$5\r\n12345\r\n*2\r\n$5\r\n12345\r\n$-1\r\n+PONG\r\n';
    assert.deepEqual(
      [report.programs[0]!.outBytes, report.total.outBytes],
      Array(2).fill(replies.length),
    );
    assert.equal(report.keys.find(({ key }) => key === 'b')!.outBytes, (20 * 5) / 16);
    assert.equal(leader.machine.lastApplied, lastApplied + 3);
    assert.ok(!JSON.stringify(report).includes('12345'));
  });

  it('has the keys within scripts and transactions, in their databases', { skip: slow }, () => {
    const { client, leader, top } = start();
    const program = client(leader);
    const end = top();
    const script =
      "redis.call('INCR','job:'..1);redis.call('GET','job:1');redis.call('SELECT',3);redis.call('GET','job:1')";
    askAll(
      program,
      `EVAL ${script} 1 declared`,
      'MULTI',
      'RPUSH list x',
      'SELECT 2',
      'SET t 1',
      'EXEC',
    );
    askAll(program, 'SET plain 1', 'BRPOP empty 0.01');
    const report = end();
    assert.deepEqual(commandsIn(report), [
      'brpop 1',
      'eval 1',
      'exec 1',
      'multi 1',
      'rpush 1',
      'select 1',
      'set 2',
    ]);
    assert.deepEqual(keysIn(report), [
      ...['0 declared 1', '0 job:1 1', '0 list 1'],
      ...['2 empty 1', '2 plain 1', '2 t 1', '3 job:1 1'],
    ]);
  });

  it('counts every replicated command under its own name', { skip: slow }, () => {
    const { client, leader, top } = start();
    const program = client(leader);
    const specs = replicatedCommands.filter(({ name, waiting }) => name in examples && !waiting);
    for (let from = 0; from < specs.length; from += 50) {
      const end = top(client(leader), 4000);
      const names = specs.slice(from, from + 50).map(({ name }) => name);
      askAll(program, ...names.map((name) => [examples[name]!].flat()[0]!));
      const counted = end().commands.map(({ name }) => name);
      assert.deepEqual(
        names.filter((name) => !counted.includes(name)),
        [],
      );
    }
  });

  it('counts connections that last for one command under their user and name', {
    skip: slow,
  }, () => {
    const { client, leader, top, world } = start();
    const operator = client(leader, 'ACL SETUSER ann on nopass allkeys +@all');
    const end = top(operator);
    for (let i = 0; i < 5; i++) client(leader, 'HELLO 2 AUTH ann any SETNAME cron', 'INCR n').end();
    world.run(50);
    // Each simulated client has a host of its own.
    assert.deepEqual(programsIn(end()), Array(5).fill('ann cron 0 2'));
  });

  it('has idle connections, and the messages that subscribers get', { skip: slow }, () => {
    const { client, leader, top } = start();
    client(leader, 'CLIENT SETINFO LIB-NAME redis-py');
    client(leader, 'CLIENT SETNAME reader', 'SUBSCRIBE news');
    const publisher = client(leader, 'CLIENT SETNAME writer');
    const end = top();
    publisher.ask('PUBLISH', 'news', 'x'.repeat(1000));
    const report = end();
    assert.deepEqual(programsIn(report), [
      'default (redis-py) 1 0',
      'default reader 1 0',
      'default writer 1 1',
    ]);
    assert.ok(report.programs.find(({ name }) => name === 'reader')!.outBytes > 1000);
    assert.deepEqual(report.keys, []);
  });

  it('counts a command where its program is connected, and its keys where it runs', {
    skip: slow,
  }, () => {
    const { client, leader, top, world } = start('proxy');
    const follower = world.followers[0]!;
    const program = client(follower, 'CLIENT SETNAME shop', 'SET connected 1');
    world.run(1000); // until both followers have connected to the leader
    const ends = [top(client(leader)), top(client(follower))];
    askAll(program, 'SET written 1', 'READS index GET read');
    const [atLeader, atFollower] = ends.map((end) => end()) as [TopReport, TopReport];
    assert.deepEqual([atLeader, atFollower].map(keysIn), [['0 written 1'], ['0 read 1']]);
    assert.deepEqual([atLeader, atFollower].map(commandsIn), [['set 0'], ['get 1', 'set 1']]);
    assert.deepEqual(programsIn(atFollower), ['default shop 1 2']);
    assert.match(programsIn(atLeader).join(), /^ \(dkvs-follower-n\d\) 1 \d+$/);
    assert.deepEqual([atLeader.isLeader, atFollower.isLeader], [true, false]);
  });

  it('gives each of two operators its own measurement', { skip: slow }, () => {
    const { client, leader, top } = start();
    const program = client(leader);
    const first = top(client(leader), 500);
    program.ask('INCR', 'early');
    const second = top(client(leader), 1500);
    program.ask('INCR', 'both');
    assert.deepEqual(keysIn(first()), ['0 both 1', '0 early 1']);
    program.ask('INCR', 'late');
    assert.deepEqual(keysIn(second()), ['0 both 1', '0 late 1']);
    assert.ok(!isMeasuring(leader));
  });

  it('ends with its connection, and refuses a ninth measurement', { skip: slow }, () => {
    const { client, leader, top, world } = start();
    const operators = Array.from({ length: 8 }, () => client(leader));
    for (const operator of operators) top(operator, 600_000);
    assert.match(client(leader).ask('TOP', '1'), /^-ERR this node already runs 8 measurements/);
    for (const [i, operator] of operators.entries()) {
      assert.ok(isMeasuring(leader));
      if (i % 2 === 0) operator.abandon();
      else operator.end();
      world.run(50);
    }
    assert.ok(!isMeasuring(leader));
  });

  it('does not wait if its client has already closed its side', { skip: slow }, () => {
    const { client, leader, world } = start();
    const operator = client(leader);
    const { length } = operator.replies;
    operator.send('TOP', '600000');
    operator.send('TOP', '600000');
    operator.end();
    world.run(500);
    assert.equal(operator.replies.length, length + 2);
  });

  it('refuses a wrong duration, and does not wait in a transaction', { skip: slow }, () => {
    const { client, leader } = start();
    const operator = client(leader);
    for (const reply of askAll(operator, 'TOP 0', 'TOP 600001', 'TOP 1s'))
      assert.equal(reply, '-ERR the duration must be between 1 and 600000 milliseconds');
    assert.match(askAll(operator, 'MULTI', 'TOP 600000', 'EXEC')[2]!, /"programs":\[\]/);
    assert.ok(!isMeasuring(leader));
  });
});

describe('TOP and HOTKEYS', { skip: slow }, () => {
  it('show a key only to a user who may read it, and select its database', () => {
    const { client, leader, top } = start();
    const program = client(
      leader,
      'ACL SETUSER ann on nopass %R~a:* %W~b:* +top +hotkeys +select|1',
    );
    const ann = client(leader, 'AUTH ann any');
    program.ask('HOTKEYS', 'START', 'METRICS', '1', 'NET');
    const end = top(ann);
    askAll(program, 'MSET a:0 v b:0 v c:0 v', 'SELECT 1', 'SET a:1 v', 'SELECT 2', 'SET a:2 v');
    assert.deepEqual(keysIn(end()), ['0 a:0 1', '1 a:1 1']);
    const namesFor = (one: SimClient) => sorted(one.ask('HOTKEYS', 'GET').match(/[abc]:\d/g)!);
    assert.deepEqual(namesFor(ann), ['a:0', 'a:1']);
    assert.deepEqual(namesFor(program), ['a:0', 'a:1', 'a:2', 'b:0', 'c:0']);
  });

  it('are refused to a user without @admin', () => {
    const { client, leader } = start();
    const app = client(leader, 'ACL SETUSER app on nopass allkeys +@all -@admin', 'AUTH app any');
    for (const reply of askAll(app, 'TOP 1', 'HOTKEYS START METRICS 1 CPU', 'HOTKEYS GET'))
      assert.match(reply, /^-NOPERM/);
  });
});

describe('HOTKEYS', { skip: slow }, () => {
  const fieldOf = (client: SimClient, name: string) =>
    new RegExp(`\\$${name} (:\\d+|\\[[^\\]]*\\])`).exec(client.ask('HOTKEYS', 'GET'))![1]!;

  for (const [options, seconds] of [
    [' DURATION 5', 5],
    ['', 3600],
  ] as const) {
    it(`stops by itself after ${seconds} s, and keeps its result`, () => {
      const world = new World(1, 1);
      world.startAll();
      const client = world.client(world.elect());
      askAll(client, `HOTKEYS START METRICS 1 NET${options}`, 'SET early 1');
      world.run(1000 * seconds - 1000);
      assert.equal(fieldOf(client, 'tracking-active'), ':1');
      world.run(1000);
      client.ask('SET', 'late', '1');
      assert.equal(fieldOf(client, 'tracking-active'), ':0');
      assert.equal(fieldOf(client, 'collection-duration-ms'), `:${1000 * seconds}`);
      assert.match(fieldOf(client, 'by-net-bytes'), /^\[\$early :\d+\]$/);
      assert.ok(!isMeasuring(world.leader!));
    });
  }

  it('takes a sample, and only the selected slots', () => {
    const { client, leader, world } = start();
    const program = client(leader);
    const slot = program.ask('CLUSTER', 'KEYSLOT', 'a').slice(1);
    askAll(program, `HOTKEYS START METRICS 1 NET SAMPLE 4 SLOTS 1 ${slot}`);
    for (let i = 0; i < 400; i++) program.send('GET', i % 2 === 0 ? 'a' : 'b');
    world.run(500);
    const [sampled, selected] = ['sampled', 'all'].map((which) =>
      Number(fieldOf(program, `net-bytes-${which}-commands-selected-slots`).slice(1)),
    ) as [number, number];
    assert.equal(fieldOf(program, 'by-net-bytes'), `[$a :${sampled}]`);
    assert.ok(sampled > selected / 8 && sampled < selected / 2, `${sampled} of ${selected}`);
  });
});
