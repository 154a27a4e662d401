import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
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
