import assert from 'node:assert/strict';
import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import { connect } from '../../src/api/client.ts';
import { type NodeOptions, startNode } from '../../src/api/server.ts';
import { memoryPool } from '../../src/nodejs/memory/memory-limit.ts';
import { slow } from '../amount.ts';
import { freePorts } from '../cli/ports.ts';
import { PATIENCE_MS, until } from '../until.ts';

it('an embedded node takes the memory of its container or machine as its limit', {
  skip: slow,
}, async (t) => {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const data = mkdtempSync(join(tmpdir(), 'dkvs-options-'));
  const node = await startNode({ name: 'a', data, cluster: { a: address }, log() {} });
  t.after(() => node.stop());
  await node.ready();
  const client = connect([address], { deadlineMs: PATIENCE_MS });
  t.after(() => client.close());
  const { memory } = JSON.parse(Buffer.from(await client.statusOf(address)).toString());
  assert.equal(memory.limitBytes, memoryPool().limitBytes);
});

it('each option of `startNode` reaches the node', { skip: slow }, async (t) => {
  const [root, port] = [mkdtempSync(join(tmpdir(), 'dkvs-options-')), await freePorts(4)];
  const at = (offset: number) => `127.0.0.1:${port + offset}`;
  const loggers = new Set<string>();
  const start = async (name: string, options: Partial<NodeOptions>) => {
    const settings = { 'memory-limit': '3gb' };
    const log = () => loggers.add(name);
    const node = await startNode({ name, data: join(root, name), settings, log, ...options });
    t.after(() => node.stop());
    await node.ready();
    return node;
  };
  const cluster = { a: at(0), b: at(1), c: at(2) };
  const [a, b, c] = await Promise.all(Object.keys(cluster).map((name) => start(name, { cluster })));
  assert.ok(existsSync(join(root, 'b', 'state.0')));
  await assert.rejects(start('a', { cluster, wait: 0 }), /has the directory/);

  await c!.stop();
  const d = await start('d', { join: [at(0)], address: at(3), replace: 'c' });
  assert.deepEqual([d.address, [...loggers].sort().join()], [at(3), 'a,b,c,d']);
  const client = connect([at(0)], { deadlineMs: PATIENCE_MS });
  t.after(() => client.close());
  const status = async () => JSON.parse(Buffer.from(await client.statusOf(at(0))).toString());
  assert.equal((await status()).memory.limitBytes, 3 * 2 ** 30);
  const members = async () => (await status()).members.map(({ name }: { name: string }) => name);
  const hasMembers = (names: string) =>
    until(
      async () => `${await members()}` === names,
      () => `the members ${names}`,
    );
  await hasMembers('a,b,d');

  await d.leave({ timeout: '120s' });
  await hasMembers('a,b');
  await b!.stop();
  await until(
    () => a!.whyNotReady(),
    () => 'a node without a majority to be unready',
  );
});
