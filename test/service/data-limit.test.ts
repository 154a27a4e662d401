import assert from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes } from '../../src/base/bytes/bytes.ts';
import { encodeRequest } from '../../src/protocol/resp/request-writer.ts';
import { type SimClient, show, World } from '../replica/world.ts';

const OOM = "-OOM command not allowed when used memory > 'maxmemory'.";
const REFUSED = `-EXECABORT Transaction discarded because of: ${OOM.slice(1)}`;

test('above maxmemory, all nodes refuse the same commands, and INFO and STATUS say why', () => {
  const world = new World(7, 3);
  world.startAll();
  const leader = world.elect();
  const client = world.client(leader);
  world.upgraded();
  assert.equal(client.ask('SET', 'a', '1'), '+OK');
  assert.equal(client.ask('CONFIG', 'SET', 'maxmemory', '10b'), '+OK');
  assert.equal(client.ask('CONFIG', 'GET', 'maxmemory'), '[$maxmemory $10]');
  assert.equal(client.ask('SET', 'b', '1'), OOM);
  assert.equal(client.ask('EXPIRE', 'a', '1000'), ':1');
  assert.equal(client.ask('GET', 'a'), '$1');
  assert.match(client.ask('INFO', 'memory'), /used_memory_dataset:66\r\nmaxmemory:10\r\n/);
  assert.match(client.ask('STATUS'), /"dataBytes":66,.*"dataBytesMax":10,/);
  assert.match(client.ask('STATUS'), /"code":"maxmemory-reached","severity":"error"/);
  assert.match(client.ask('INFO', 'memory'), /memory_refuses_writes:1/);
  client.ask('MULTI');
  assert.equal(client.ask('SET', 'b', '1'), '+QUEUED');
  assert.equal(client.ask('EXEC'), REFUSED);
  world.run(500);
  for (const { replica } of world.followers) {
    assert.equal(replica!.view.stats.dataBytesMax, 10);
    assert.equal(replica!.view.stateHash, leader.replica!.view.stateHash);
  }
  assert.equal(client.ask('DEL', 'a'), ':1');
  assert.doesNotMatch(client.ask('STATUS'), /maxmemory-reached/);
  assert.match(client.ask('INFO', 'memory'), /memory_refuses_writes:0/);
  assert.equal(client.ask('SET', 'b', '1'), '+OK');
});

/** Two clients of a node with one key, `a`. */
function twoClients(seed: number): [SimClient, SimClient, World] {
  const world = new World(seed, 1);
  world.startAll();
  const leader = world.elect();
  world.upgraded();
  const client = world.client(leader);
  client.ask('SET', 'a', '1');
  return [client, world.client(leader), world];
}

const ask = (client: SimClient, lines: string) =>
  lines.split('; ').map((line) => client.ask(...line.split(' ')));

test('above the limit, EXEC applies nothing if its commands would add data', () => {
  const [client, other] = twoClients(8);
  ask(client, 'MULTI; DEL a; SET b 12');
  ask(other, 'CONFIG SET maxmemory 1');
  assert.deepEqual(ask(client, 'EXEC; EXISTS a b'), [REFUSED, ':1']);
  assert.deepEqual(ask(client, 'MULTI; SET b 1; EXEC').at(-1), REFUSED);
  assert.deepEqual(ask(client, 'MULTI; GET a; PING; EXEC').at(-1), '[$1 +PONG]');
  assert.deepEqual(ask(client, 'MULTI; DEL a; SET b 2; EXEC').at(-1), '[:1 +OK]');
});

test('above the limit, locks can be renewed, released and taken over, but not created', () => {
  const [client, other] = twoClients(9);
  const take = (who: string) => `SET lock ${who} NX GET PX 5000`;
  assert.deepEqual(ask(client, take('x1')), ['(nil)']);
  ask(other, 'CONFIG SET maxmemory 1');
  assert.deepEqual(ask(client, 'SET lock x1 IFEQ x1 PX 5000'), ['+OK']);
  assert.deepEqual(ask(other, take('y1')), ['$x1']);
  assert.deepEqual(ask(client, 'MULTI; SET lock x1 XX PX 5000; EXEC').at(-1), '[+OK]');
  assert.deepEqual(ask(client, 'DELEX lock IFEQ x1'), [':1']);
  assert.deepEqual(ask(other, take('y1')), [OOM]);
});

test('a queued command is checked after the earlier commands of its client were applied', () => {
  const [client, , world] = twoClients(10);
  ask(client, 'CONFIG SET maxmemory 1');
  const before = client.replies.length;
  const lines = ['DEL a', 'MULTI', 'SET b 123', 'EXEC'];
  client.raw(concatBytes(lines.map((line) => encodeRequest(line.split(' ')))));
  assert.ok(world.until(() => client.replies.length === before + lines.length));
  const replies = client.replies.slice(before).map(show);
  assert.deepEqual(replies, [':1', '+OK', '+QUEUED', '[+OK]']);
});
