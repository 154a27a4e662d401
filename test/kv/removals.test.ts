import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/log/feature-level.ts';
import { machineOfLevel } from './snapshots.ts';
import { plain, TestMachine } from './test-machine.ts';

function commands(): (...words: string[]) => unknown {
  const kv = new TestMachine({ allowFlushall: true }, machineOfLevel(FEATURE_LEVEL));
  return (...words) => plain(kv.runWords(words));
}

describe('the revision of a missing key', () => {
  it('changes if the key is created and flushed', () => {
    const run = commands();
    const before = run('KEYREV', 'k');
    run('SET', 'k', 'v');
    run('FLUSHALL');
    assert.equal(Number(run('EXISTS', 'k')), 0);
    assert.notDeepEqual(run('KEYREV', 'k'), before);
  });

  it('changes with a removal in its slot, unless that is undone', () => {
    const run = commands();
    run('SET', '{k}other', 'v');
    const before = run('KEYREV', 'k');
    run('EVAL', "redis.call('DEL', KEYS[1]) error('failed')", '1', '{k}other');
    assert.deepEqual(run('KEYREV', 'k'), before);
    run('DEL', '{k}other');
    assert.notDeepEqual(run('KEYREV', 'k'), before);
  });
});
