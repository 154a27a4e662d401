import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

/* The bytes are those of Redis 8.8. real/redis/hyperloglog.test.ts compares many more. */

const started = () => new TestMachine({}, machineOfLevel(8));
const header = (form: number, cache = '\0\0\0\0\0\0\0\x80') =>
  `HYLL${String.fromCharCode(form)}\0\0\0${cache}`;
const ONLY_A = 'q\xa6\x84NW';
const CORRUPT = 'INVALIDOBJ Corrupted HLL object detected';

test('a HyperLogLog has the bytes of Redis', () => {
  const kv = started();
  assert.equal(kv.plain('PFADD h'), 1);
  assert.equal(kv.plain('GET h'), `${header(1)}\x7f\xff`);
  assert.deepEqual([kv.plain('PFADD h a'), kv.plain('PFADD h a'), kv.plain('PFADD h')], [1, 0, 0]);
  assert.equal(kv.plain('GET h'), header(1) + ONLY_A);
  kv.run('PFADD h b');
  assert.equal(kv.plain('GET h'), `${header(1)}q\xa6\x84K\xfb\x80BZ`);
});

test('PFCOUNT uses the count that Redis has cached, and changes nothing', () => {
  const kv = started();
  kv.runWords(['SET', 'h', header(1, '\x07\0\0\0\0\0\0\0') + ONLY_A]);
  assert.deepEqual([kv.plain('PFCOUNT h'), kv.plain('PFCOUNT h none')], [7, 1]);
  kv.run('PFADD h b');
  const hash = kv.machine.hash();
  assert.equal(kv.plain('PFCOUNT h'), 2);
  assert.equal(kv.machine.hash(), hash);
});

test('a union of 50,000 elements is counted within 2 %, and keeps its time to live', {
  skip: slow,
}, () => {
  const kv = started();
  const elements = (from: number) => Array.from({ length: 30_000 }, (_, i) => `user:${from + i}`);
  kv.runWords(['PFADD', 'a', ...elements(0)]);
  kv.run('EXPIRE a 100');
  kv.runWords(['PFADD', 'b', ...elements(20_000)]);
  const count = kv.plain('PFCOUNT a b') as number;
  assert.ok(Math.abs(count - 50_000) < 1000, `${count}`);
  assert.equal(kv.plain('PFMERGE a b'), 'OK');
  assert.deepEqual(['PFCOUNT a', 'STRLEN a'].map(kv.plain, kv), [count, 12_304]);
  kv.run('PFADD a one two three four five six seven eight nine ten');
  assert.equal(kv.plain('TTL a'), 100);
});

test("other strings and corrupt values give Redis's errors, and change nothing", {
  skip: slow,
}, () => {
  const kv = started();
  const other = 'WRONGTYPE Key is not a valid HyperLogLog string value.';
  const cases = [
    ...['', 'text', header(2) + ONLY_A, header(0) + ONLY_A].map((value) => [value, other]),
    ...['', '\0', '\x7f', `${ONLY_A}\0`, '\x7f\xff'.repeat(70_000)].map((runs) => [
      header(1) + runs,
      CORRUPT,
    ]),
  ];
  const many = Array.from({ length: 3000 }, (_, i) => i).join(' ');
  for (const [value, expected] of cases) {
    kv.runWords(['SET', 'h', value!]);
    const hash = kv.machine.hash();
    const lines = ['PFCOUNT h', 'PFCOUNT none h', 'PFMERGE new h', 'PFMERGE h', `PFADD h ${many}`];
    for (const line of lines) assert.equal(kv.plain(line), expected, line.slice(0, 20));
    assert.equal(kv.machine.hash(), hash);
  }
});

test('registers that no hash can reach give the highest count', () => {
  const kv = started();
  kv.runWords(['SET', 'h', header(0) + '\xff'.repeat(12_288)]);
  assert.equal(plain(kv.run('PFCOUNT h')), 2n ** 63n - 1n);
});
