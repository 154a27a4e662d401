import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { nowOf } from '../jobs/helpers.ts';
import { worlds } from '../test-world.ts';

const start = worlds();

test('a mirror opens with whole transactions while writes to other keys replace the history', {
  skip: slow,
}, async () => {
  const { cluster, warnings } = await start({ nodes: 1 });
  const db = cluster.connect();
  const keys = Array.from({ length: 8000 }, (_, i) => `n:${1000 + i}`);
  await db.command(['MSET', ...keys.flatMap((key) => [key, 0])]);
  const { revision } = (await db.entry('n:1000'))!;
  let isOpen = false;
  await db.bytes.set('filler', new Uint8Array(1_000_000));
  const write = async () => {
    for (let i = 1; !isOpen; i++) {
      const copying = db.command(['COPY', 'filler', 'other', 'REPLACE']);
      await Promise.all([copying, db.command(['MSET', 'n:1000', i, 'n:8999', i])]);
    }
  };
  const writing = write();
  const mirror = await cluster.connect().map<number>('n:').mirror();
  isOpen = true;
  const [first, last] = [mirror.get('1000'), mirror.get('8999')];
  await writing;
  assert.equal(first, last);
  await assert.rejects(db.call('CHANGES', 'n:', 'FROM', revision + 10), /TOOOLD/);
  assert.deepEqual(warnings, []);
});

for (const rule of ['+strlen', '-strlen']) {
  test(`a mirror of 20 MB loads at 1 MB/s, for a user with ${rule}`, { skip: slow }, async () => {
    const { cluster, warnings } = await start({ nodes: 1 });
    const [db, reader] = [cluster.connect(), cluster.connect()];
    const value = 'x'.repeat(40_000);
    for (let i = 0; i < 500; i++) await db.map('m:').set(`${i}`, value);
    await db.call('ACL', 'SETUSER', 'default', rule);
    const link = { megabitsPerSecond: 8, roundTripMs: 2 };
    cluster['network'].shape('n1', cluster['clientHosts'].slice(-1), link);
    const startMs = nowOf(db);
    const opening = reader.map('m:').mirror();
    await cluster.advance('5s');
    await db.call('MSET', 'm:0', 1, 'm:99', 1);
    const mirror = await opening;
    assert.ok(nowOf(db) - startMs > 19_000);
    assert.deepEqual([mirror.size, mirror.get('0'), mirror.get('99'), warnings], [500, 1, 1, []]);
    assert.equal(mirror.get('98'), value);
  });
}
