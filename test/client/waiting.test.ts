import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { testCluster } from '../../src/api/testing.ts';
import { Client } from '../../src/client/client.ts';
import { UnknownOutcomeError } from '../../src/client/errors.ts';
import { show } from '../replica/world.ts';
import { FakeCluster, silence } from './fake-cluster.ts';

const cluster = await testCluster();
after(() => cluster.close());

test('a command that waits outlives the deadline, and holds up no other', async () => {
  const db = cluster.connect({ timeout: '1s' });
  const waiting = db.command(['BLPOP', 'queue', '0']);
  await cluster.advance('10s');
  await db.set('key', 'value');
  assert.equal(await db.get('key'), 'value');
  await db.command(['RPUSH', 'queue', 'job']);
  assert.equal(show(await waiting), '[$queue $job]');
  db.close();
});

test('it ends with null after its own time', async () => {
  const db = cluster.connect({ timeout: '1s' });
  assert.equal(show(await db.command(['BZPOPMIN', 'queue', '5'])), '(nil)');
  assert.equal(show(await db.command(['BLMPOP', '0.01', '1', 'queue', 'LEFT'])), '(nil)');
  await assert.rejects(db.command(['BLPOP', 'queue', '-1']), /timeout is negative/);
  db.close();
});

test('a group with the name of an option holds up no other command', async () => {
  const db = cluster.connect({ timeout: '1s' });
  for (const name of ['streams', 'block', 'count']) {
    await db.command(['XGROUP', 'CREATE', 'events', name, '$', 'MKSTREAM']);
    const read = ['XREADGROUP', 'GROUP', name, '1', 'BLOCK', '5000', 'STREAMS', 'events', '>'];
    const waiting = db.command(read);
    await cluster.advance('2s');
    assert.equal(await db.set('key', name), true);
    await db.command(['XADD', 'events', '*', 'type', name]);
    assert.match(show(await waiting), new RegExp(`\\[\\$type \\$${name}\\]`));
  }
  db.close();
});

test('it goes on at the next leader, for the rest of its time', async () => {
  const db = cluster.connect({ timeout: '1s' });
  const [short, long] = [5, 60].map((seconds) => db.command(['BRPOP', 'queue', `${seconds}`]));
  await cluster.advance('4s');
  await db.command(['TRANSFER']);
  assert.equal(show(await short!), '(nil)');
  await db.command(['RPUSH', 'queue', 'job']);
  assert.equal(show(await long!), '[$queue $job]');
  db.close();
});

test('it takes nothing once it was aborted', async () => {
  const db = cluster.connect();
  const abort = new AbortController();
  const aborted = db.command(['BLPOP', 'queue', '0'], { signal: abort.signal });
  await cluster.advance('100ms');
  abort.abort();
  await assert.rejects(aborted, { name: 'UnknownOutcomeError' });
  await cluster.advance('100ms');
  await db.command(['RPUSH', 'queue', 'job']);
  assert.equal(show(await db.command(['BLPOP', 'queue', '5'])), '[$queue $job]');
  db.close();
});

test('its connection is closed when its node does not answer in time', async () => {
  const fake = new FakeCluster();
  const node = fake.node(1, () => silence);
  const client = new Client(fake, { nodes: ['127.0.0.1:1'] });
  const late = assert.rejects(client.command(['BLPOP', 'queue', '1']), UnknownOutcomeError);
  await fake.run(100);
  const [line] = node.streams;
  await fake.run(2900);
  assert.ok(node.streams.has(line!));
  await fake.run(3100);
  await late;
  assert.ok(!node.streams.has(line!));
});

test('it ends with the client', async () => {
  const db = cluster.connect();
  const waiting = db.command(['BLPOP', 'queue', '0']);
  await cluster.advance('1s');
  db.close();
  await assert.rejects(waiting, /closed/);
});
