import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { PrefixReport } from '../../../src/protocol/prefixes.ts';
import { type Node, type SimClient, show, World } from '../../replica/world.ts';

function start() {
  const world = new World(1, 3);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const client = (at: Node, ...lines: readonly string[]) => {
    const one = world.client(at);
    askAll(one, ...lines);
    return one;
  };
  /** Begins a PREFIXES. @returns what waits for its reply */
  const begin = (operator: SimClient = client(leader), ms = 400) => {
    const before = operator.replies.length;
    operator.send('PREFIXES', `${ms}`, '20');
    world.run(20);
    return (): string => {
      assert.ok(world.reaches(() => operator.replies.length > before));
      return show(operator.replies[before]!);
    };
  };
  return { world, leader, client, begin };
}

const askAll = (client: SimClient, ...lines: readonly string[]): readonly string[] =>
  lines.map((line) => client.ask(...line.split(' ')));
const reportIn = (reply: string): PrefixReport => JSON.parse(reply.slice(1));
const writersIn = (reply: string) =>
  reportIn(reply)
    .rows.map(
      ({ pattern, writers }) => `${pattern} ${writers?.map((one) => `${one.name}=${one.writes}`)}`,
    )
    .sort();

describe('PREFIXES', () => {
  it('names the programs that write each prefix, and not those that read it', () => {
    const { begin, client, leader } = start();
    const shop = client(
      leader,
      'CLIENT SETNAME shop',
      'MSET rule:1 a rule:2 b order:1 c order:2 d',
    );
    const reader = client(leader, 'CLIENT SETNAME reader');
    const end = begin();
    askAll(reader, 'GET order:2');
    askAll(shop, 'SET order:3 x', 'GET order:3', 'MULTI', 'GET rule:1', 'RPUSH order:4 x', 'EXEC');
    askAll(reader, 'LLEN order:4', 'SET order:3 y NX');
    askAll(shop, "EVAL redis.call('GET','rule:2');redis.call('INCR','order:5') 0");
    assert.deepEqual(writersIn(end()), ['order:* shop=3', 'rule:* ']);
  });

  it('writes nothing to the log, and claims no writers at a follower', () => {
    const { begin, client, leader, world } = start();
    client(leader, 'MSET a:1 x a:2 y');
    const { lastApplied } = leader.machine;
    const reply = begin(client(world.nodes.find((node) => node !== leader)!))();
    assert.deepEqual(writersIn(reply), ['a:* undefined']);
    assert.ok(reportIn(reply).durationMs! >= 400);
    assert.equal(leader.machine.lastApplied, lastApplied);
  });

  it('hides the writes of hidden keys, and fails if the permissions change', () => {
    const { begin, client, leader } = start();
    const admin = client(leader, 'ACL SETUSER ops on nopass %R~a:* +prefixes', 'MSET a:1 x a:2 y');
    const ops = client(leader, 'AUTH ops any');
    const end = begin(ops);
    askAll(admin, 'SET a 1', 'SET b:1 1', 'SELECT 1', 'SET a:3 1');
    assert.deepEqual(writersIn(end()), ['a:* ']);
    const refused = begin(ops);
    askAll(admin, 'ACL SETUSER ops resetkeys');
    assert.match(refused(), /^-ERR the user's permissions have changed/);
  });

  it('runs twice at a time, and frees its place when its client leaves', () => {
    const { begin, client, leader, world } = start();
    const operators = [client(leader), client(leader)];
    for (const operator of operators) begin(operator, 600_000);
    assert.match(begin()(), /^-ERR this node already runs PREFIXES 2 times/);
    operators[0]!.abandon();
    world.run(20);
    assert.deepEqual(reportIn(begin()()).rows, []);
  });

  it('measures only sizes in a transaction, and refuses wrong arguments', () => {
    const { client, leader } = start();
    const replies = askAll(client(leader), 'MULTI', 'SET a 1', 'PREFIXES 600000 1', 'EXEC');
    assert.match(replies[3]!, /"durationMs":null.*"keys":1,.*"growth":null,"writers":null/);
    for (const words of ['-1 1', '600001 1', 'x 1', '0 0', '0 201'])
      assert.match(askAll(client(leader), `PREFIXES ${words}`)[0]!, /^-ERR the .* must be between/);
  });
});
