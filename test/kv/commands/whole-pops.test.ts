import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FeatureLevel } from '../../../src/base/log/feature-level.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { TestMachine } from '../test-machine.ts';

const MIB = 2 ** 20;

/** A set of 64 members of 1 MiB. */
function withSet(level: FeatureLevel): TestMachine {
  const kv = new TestMachine({ entryBytesMax: 4 * MIB }, machineOfLevel(level));
  for (let i = 0; i < 64; i++) kv.runWords(['SADD', 'set', `${i}`.padEnd(MIB, 'x')]);
  return kv;
}

test('SPOP returns all that it was asked for, or takes nothing', { skip: slow }, () => {
  const kv = withSet(16);
  assert.match(JSON.stringify(kv.run('SPOP set 64')), /ERR the reply would be/);
  assert.equal(kv.plain('SCARD set'), 64);
  assert.equal((kv.plain('SPOP set 20') as unknown[]).length, 20);
  assert.equal((kv.plain('SPOP set 64') as unknown[]).length, 44);
});

test('below feature level 16, SPOP ends its reply after 16 MiB', { skip: slow }, () => {
  const kv = withSet(15);
  assert.equal((kv.plain('SPOP set 64') as unknown[]).length, 16);
  assert.equal(kv.plain('SCARD set'), 48);
});
