import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { OneNode } from '../database/one-node.ts';

const node = new OneNode();

test('locks, elections and held keys work on a full cluster, and cache writes are refused', {
  skip: slow,
}, async () => {
  const db = node.connect();
  await db.set('data', 'value');
  await db.call('CONFIG', 'SET', 'maxmemory', 1);
  await assert.rejects(db.call('SET', 'cached', 'v', 'NX', 'PX', 1000), { replyCode: 'OOM' });
  assert.equal(await db.withLock('cleanup', () => 'done'), 'done');
  const held = await db.map('members:').hold('a', 1);
  await held.set('a longer value');
  await db.map('members:').set('a', 'an even longer value');
  assert.equal(await held.release(), true);
  await new Promise<void>((elected) => db.elect('leader', () => elected()));
});
