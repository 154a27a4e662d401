import assert from 'node:assert/strict';
import { test } from 'node:test';
import { families, removal } from '../../bench/complexity/cases.ts';
import { causesOfGrowth } from '../../bench/complexity/growth.ts';
import { requestsOf } from '../../bench/complexity/measure.ts';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { slow } from '../amount.ts';
import { machineOfLevel } from '../kv/snapshots.ts';
import { TestMachine } from '../kv/test-machine.ts';

test('a cost is marked if it grows faster than that of Redis', () => {
  const flat = { bySize: [2, 2, 3], beside: 2 };
  const linear = { bySize: [10, 100, 1000], beside: 10 };
  assert.deepEqual(causesOfGrowth(flat, flat), []);
  assert.deepEqual(causesOfGrowth(linear, linear), []);
  assert.deepEqual(causesOfGrowth(linear, flat), ['size']);
  assert.deepEqual(causesOfGrowth(linear, null), ['size']);
  assert.deepEqual(causesOfGrowth({ ...flat, beside: 200 }, flat), ['unrelated data']);
});

test('the cases about collections succeed, and leave the size of their data as it was', {
  skip: slow,
}, () => {
  const lengths = { lists: 'LLEN', sets: 'SCARD', 'sorted sets': 'ZCARD', streams: 'XLEN' };
  for (const [name, length] of Object.entries(lengths)) {
    const family = families.find((each) => each.name === name)!;
    const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
    const runAll = (lines: readonly string[]) => {
      for (const line of lines) assert.notEqual(kv.run(line).kind, 'error', line);
    };
    runAll(family.fill(100));
    for (const commands of family.cases) {
      runAll(requestsOf(commands, 100)());
      assert.equal(kv.plain(`${length} a`), 100, commands);
    }
    runAll(removal(family, 100));
    assert.equal(kv.machine.size, 0, name);
  }
});
