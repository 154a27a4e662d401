import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { slow } from '../amount.ts';
import { OneNode } from '../client/database/one-node.ts';
import { fileOf, runImport, text } from './importing.ts';

describe('an import into a node with sessions', { skip: slow }, () => {
  const node = new OneNode();
  const run = (input: string | Uint8Array, ...flags: string[]) =>
    runImport(input, '--connect', node.address, '--timeout=120s', ...flags);
  const linesOf = (keys: readonly object[]) => keys.map((key) => JSON.stringify(key)).join('\n');

  test('replaces collections and keys that expire without a script for each', async () => {
    const db = node.connect();
    await db.call('RPUSH', 'h0', 'old');
    const expiresAtMs = Date.now() + 3_600_000;
    const keys = Array.from({ length: 100 }, (_, i) => [
      { key: `s${i}`, value: `é${i}`, expiresAtMs },
      { key: `h${i}`, hash: { b: '1', 2: 'x' }, expiresAtMs },
      { key: `z${i}`, zset: { a: '1.5' } },
    ]).flat();
    const list = [
      { key: 'l', list: ['a', 'a'], more: true },
      { key: 'l', list: ['b'], offset: 2 },
    ];
    assert.equal((await run(linesOf([...keys, ...list]))).err, '301 keys set\n');
    // The one script gives the list of two lines its name.
    assert.match(await db.call<string>('INFO', 'commandstats'), /cmdstat_eval:calls=1,/);
    assert.deepEqual(await db.call('HGETALL', 'h0'), ['2', 'x', 'b', '1']);
    assert.equal(await db.call('PEXPIRETIME', 'h99'), expiresAtMs);
    assert.equal(await db.call('PEXPIRETIME', 's99'), expiresAtMs);
    assert.deepEqual([await db.get('s7'), await db.call('ZSCORE', 'z7', 'a')], ['é7', '1.5']);
    assert.deepEqual(await db.call('LRANGE', 'l', 0, -1), ['a', 'a', 'b']);
  });

  test('keeps the old value of a key that is refused, and imports its neighbours', async () => {
    const db = node.connect();
    await db.set('bad', 'old');
    const keys = [
      { key: 'left', set: ['a'] },
      { key: 'bad', zset: { a: 'no score' } },
      { key: 'right', set: ['b'] },
    ];
    const { err } = await run(linesOf(keys), '--skip');
    assert.match(err, /^left out: line 2: .*\n2 keys set, 1 left out\n$/);
    assert.deepEqual([await db.get('bad'), await db.call('EXISTS', 'left', 'right')], ['old', 2]);
  });

  test('notices a member that a corrupt file has twice, and keeps the old value', async () => {
    const db = node.connect();
    await db.set('twice', 'old');
    const { code, err } = await run(fileOf(2, text('twice'), 2, text('a'), text('a')));
    assert.match(err, /key "twice": it has 1 elements instead of 2/);
    assert.deepEqual([code, await db.get('twice')], [1, 'old']);
  });

  test('tells the keys that --nx has kept from those that it has set', async () => {
    await node.connect().set('kept', 'old');
    const keys = ['new1', 'kept', 'new2'].map((key) => ({ key, value: 'new' }));
    const { err } = await run(linesOf(keys), '--nx');
    assert.match(err, /kept: "kept" has another value\n2 keys set, 1 skipped/);
  });
});
