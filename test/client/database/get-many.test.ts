import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { worlds } from '../test-world.ts';

const start = worlds();

test("a map's getMany applies the schema, and sees its transaction's writes", async () => {
  const db = (await start({ nodes: 1 })).cluster.connect();
  const map = db.map('m:', { schema: (n: unknown) => 10 * Number(n) });
  await db.call('MSET', 'm:a', 1, 'm:invalid', '{');
  assert.deepEqual(await map.getMany(['a', 'b', 'a']), [10, null, 10]);
  assert.deepEqual(await map.getMany([]), []);
  await assert.rejects(map.getMany(['a', 'invalid']), { code: 'USAGE', key: 'm:invalid' });
  await assert.rejects(map.getMany('a' as never), /must be a list/);
  const seen = await db.transaction((tx) => {
    tx.in(map).set('b', 2);
    return tx.in(map).getMany(['a', 'b']);
  });
  assert.deepEqual(seen, [10, 20]);
});

test("a map's getMany reads thousands of keys at one instant", { skip: slow }, async () => {
  const { cluster } = await start();
  const [db, map] = [cluster.connect(), cluster.connect().map<number>('')];
  const keys = Array.from({ length: 2000 }, (_, i) => `${i}`);
  const seen = new Set<unknown>();
  const writing = (async () => {
    for (let n = 0; seen.size < 20; n++) await db.call('MSET', 0, n, 1999, n);
  })();
  while (seen.size < 20) {
    const values = await map.getMany(keys);
    assert.equal(values[0], values.at(-1));
    seen.add(values[0]);
  }
  await writing;
});
