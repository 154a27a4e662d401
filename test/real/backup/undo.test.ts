import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import { connect as connectDatabase } from '../../../src/api/index.ts';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import type { Client } from '../../../src/client/client.ts';
import { PATIENCE_MS, until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { GuidePage } from '../guide-page.ts';
import { Operator } from '../operator.ts';
import { DKVS } from '../program.ts';

const KEYS = Array.from({ length: 1000 }, (_, i) => `user:${i}`);

async function valuesIn(client: Client): Promise<readonly (string | null)[]> {
  const reply = await client.command(['MGET', ...KEYS]);
  assert.ok(reply.kind === 'array');
  return reply.items.map((item) => (item.kind === 'bulk' ? byteString(item.bytes) : null));
}

const page = new GuidePage('docs/operating/undo.md');
const linesOf = (heading: string, count: number) =>
  page.stepsOf(heading, count).flatMap(({ script }) => script.trim().split('\n'));
const [history, ...bringBack] = linesOf('Bring back deleted keys', 2);
const [findFlushall, ...bringAllBack] = linesOf('Undo FLUSHALL or FLUSHDB', 2);
const [findFlush, leaveOut] = linesOf('Leave out a command', 1);

test('the steps of "Undo a mistake" bring back deleted keys, and then a destroyed cluster', async (t) => {
  assert.deepEqual(page.left, []);
  const [, restore, start] = /`(dkvs restore .*?)`[^`]*`(dkvs cluster --data .*?)`/.exec(
    new GuidePage('docs/operating/recovery.md').text,
  )!;
  const operator = await Operator.create();
  t.after(() => operator.close());

  await withCluster({ program: () => DKVS }, async (cluster) => {
    const { client } = cluster;
    const type = (line: string) =>
      operator.type(`export DKVS_CONNECT=${cluster.addresses.join()}\n${line}`);
    const run = async (line: string) => {
      const program = type(line);
      assert.equal(await program.ended(), 0, program.output);
      return program.stdout;
    };
    const follower = type('dkvs backup --follow ./archive');
    const writers = cluster.startWriters(4, 'w');
    const expected = KEYS.map((key) => `the value of ${key}`);
    await Promise.all(KEYS.map((key, i) => client.command(['SET', key, expected[i]!])));
    await Promise.all(KEYS.map((key) => client.command(['DEL', key])));
    expected[7] = 'written after the mistake';
    await client.command(['SET', KEYS[7]!, expected[7]]);

    const acknowledgedBefore = writers.acknowledged;
    const deletions = [...(await run(history!)).matchAll(/^(\d+) {2}\S+Z {2}default {2}del /gm)];
    assert.equal(deletions.length, KEYS.length);
    for (const line of bringBack)
      await run(line.replace('5011', `${Number(deletions[0]![1]) - 1}`));
    assert.deepEqual(await valuesIn(client), expected);
    assert.ok(writers.acknowledged > acknowledgedBefore, 'the load went on');
    for (const name of cluster.names) assert.doesNotMatch(cluster.log(name), /"event":"snapshot/);

    // These writers are cut off by the disaster. Everything before them must survive it.
    const lastWriters = cluster.startWriters(4, 'last');
    await cluster.verify(writers);
    const { commitIndex } = await cluster.runningStatus(await cluster.leader());
    const isArchived = async () =>
      (await type(`dkvs export /dev/null --from archive --until ${commitIndex}`).ended()) === 0;
    await until(isArchived, () => `entry ${commitIndex} in the archive`);
    await Promise.all([cluster.killAll(), follower.end('SIGKILL')]);
    lastWriters.close();
    for (const name of cluster.names) rmSync(cluster.dataDirectory(name), { recursive: true });

    const port = `--port ${operator.address(0).split(':')[1]}`;
    assert.match(await run(`${restore} ${port}`), /this is the data after entry \d+ at 20/);
    const restored = operator.type(`${start} ${port}`);
    const reader = connect(
      [0, 1, 2].map((i) => operator.address(i)),
      { deadlineMs: PATIENCE_MS },
    );
    t.after(() => reader.close());
    assert.deepEqual(await valuesIn(reader), expected);
    assert.deepEqual((await writers.verify(reader)).faults, []);
    await restored.end('SIGTERM');
  });
});

test('the steps bring back all databases after FLUSHALL, and keep a later write', async (t) => {
  const operator = await Operator.create();
  t.after(() => operator.close());
  const address = operator.address(0);
  const run = (line: string) => operator.run(`export DKVS_CONNECT=${address}\n${line}`);
  await operator.serve(`dkvs serve --name n1 --cluster n1=${address} --data n1 --allow-flushall`);
  const open = (database: number) => connectDatabase(address, { database, timeout: PATIENCE_MS });
  const [first, third] = [open(0), open(2)];
  t.after(() => [first, third].map((db) => db.close()));
  await Promise.all([first.set('a', 'old'), first.set('b', 'old'), third.set('c', 'old')]);
  await first.command(['FLUSHALL']);
  await first.set('b', 'new');

  const [, index] = /^(\d+) .*FLUSHALL/m.exec(await run(findFlushall!))!;
  for (const line of bringAllBack) await run(line.replace('5011', `${Number(index) - 1}`));
  const values = await Promise.all([first.get('a'), first.get('b'), third.get('c')]);
  assert.deepEqual(values, ['old', 'new', 'old']);
});

test('the steps bring back 50 jobs after FLUSHDB, and keep a new one, with or without a worker', async (t) => {
  const operator = await Operator.create();
  t.after(() => operator.close());
  const address = operator.address(0);
  const member = `--name n1 --cluster n1=${address}`;
  const run = (line: string) => operator.run(`export DKVS_CONNECT=${address}\n${line}`);
  const node = await operator.serve(`dkvs serve ${member} --data old --allow-flushdb 0`);
  const db = connectDatabase(address, { timeout: PATIENCE_MS });
  t.after(() => db.close());
  const queues = [
    db.queue<number>('mail'),
    db.queue<number>('worked', { lease: '2s' }),
    db.queue<number>('once', { lease: '2s', attempts: 1 }),
  ];
  const work = async (queue: (typeof queues)[number]) => {
    const worker = queue.work((job, { tx }) => void tx.increment(`done:${queue.name}:${job}`, 1), {
      concurrency: 5,
    });
    const isEmpty = async () => {
      for await (const { id, error } of queue.failed())
        if (/its lease expired/.test(error)) await queue.retry(id);
      return Object.values(await queue.counts()).every((count) => count === 0);
    };
    await until(isEmpty, () => `the jobs of ${queue.name}`);
    await worker.close();
  };
  const old = Array.from({ length: 50 }, (_, i) => i);
  await Promise.all(queues.flatMap((queue) => old.map((job) => queue.add(job))));
  await db.command(['FLUSHDB']);
  for (const queue of queues) await queue.add(50);
  await Promise.all(queues.slice(1).map(work));

  const [, index] = /^(\d+) .*FLUSH/m.exec(await run(findFlush!))!;
  assert.match(await run(leaveOut!.replace('5012', index!)), /left out entry/);
  await node.end('SIGTERM');
  await run(`dkvs restore rescued.backup ${member} --data new --token ${new Date().toISOString()}`);
  await operator.serve(`dkvs serve ${member} --data new`);
  assert.equal((await queues[0]!.counts()).waiting, 51);
  assert.ok((await queues[1]!.counts()).running > 0, 'the replay has given old jobs to the worker');
  await Promise.all(queues.map(work));
  const keys = queues.flatMap(({ name }) => [...old, 50].map((job) => `done:${name}:${job}`));
  assert.deepEqual(
    await db.call('MGET', ...keys),
    keys.map(() => '1'),
  );
});
