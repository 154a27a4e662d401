import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultLimits } from '../../../src/base/limits.ts';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

describe('a command with many keys', () => {
  it('sends a heartbeat at least for every 1,000 keys that it changes', { skip: slow }, () => {
    const kv = new TestMachine({}, machineOfLevel(FEATURE_LEVEL));
    const keys = Array.from({ length: 20_000 }, (_, i) => `${i}`);
    for (const words of [
      ['MSET', ...keys.flatMap((key) => [key, ''])],
      ['DEL', ...keys],
    ]) {
      let heartbeats = 0;
      kv.machine.whileBusy = () => heartbeats++;
      assert.notEqual(kv.runWords(words).kind, 'error');
      assert.ok(heartbeats >= keys.length / 1000, `${words[0]}: ${heartbeats} heartbeats`);
    }
  });

  it('leaves the limits of a transaction in a script to the feature level', () => {
    const script = `local a = {} for i = 1, 1025 do a[#a+1] = 'IFREV' a[#a+1] = i a[#a+1] = 0 end
      return redis.call('TRANSACTION', unpack(a))`;
    const replyAt = (level: number) =>
      plain(new TestMachine(defaultLimits, machineOfLevel(level)).runWords(['EVAL', script, '0']));
    assert.deepEqual(replyAt(FEATURE_LEVEL), []);
    assert.match(String(replyAt(11)), /^ERR too many keys: 1025; the limit is 1024/);
    // A released build takes the limit from the entry, so below level 8 this one has to do the same.
    assert.deepEqual(replyAt(7), []);
  });
});
