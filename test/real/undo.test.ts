import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { connect } from '../../src/api/client.ts';
import { byteString } from '../../src/base/bytes.ts';
import type { Client } from '../../src/client/client.ts';
import { PATIENCE_MS, until } from '../until.ts';
import { withCluster } from './cluster.ts';
import { GuidePage } from './guide-page.ts';
import { Operator } from './operator.ts';
import { DKVS } from './program.ts';

const KEYS = Array.from({ length: 1000 }, (_, i) => `user:${i}`);

async function valuesIn(client: Client): Promise<readonly (string | null)[]> {
  const reply = await client.command(['MGET', ...KEYS]);
  assert.ok(reply.kind === 'array');
  return reply.items.map((item) => (item.kind === 'bulk' ? byteString(item.bytes) : null));
}

test('the steps of "Undo a mistake" bring back deleted keys, and then a destroyed cluster', async (t) => {
  const page = new GuidePage('docs/operating/undo.md');
  const linesOf = (heading: string, count: number) =>
    page.stepsOf(heading, count).flatMap(({ script }) => script.trim().split('\n'));
  const [history, ...bringBack] = linesOf('Bring back deleted keys', 2);
  const [verify, restore, start] = linesOf('Go back with the whole cluster', 1);
  assert.deepEqual(page.left, []);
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
    await run(verify!);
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
