import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { describe, it } from 'node:test';
import { cachedDataVersionTag } from 'node:v8';
import { INLINING_FLAGS, inlineMore } from '../../src/host/inlining.ts';
import { slow } from '../amount.ts';

describe('the limits on inlining', () => {
  it('are flags that this version of V8 knows', { skip: slow }, () => {
    const { status, stderr } = spawnSync(process.execPath, [...INLINING_FLAGS, '-e', ''], {
      encoding: 'utf8',
    });
    assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
  });

  it('are raised only for a node that can spare the memory', () => {
    // The tag depends on V8's flags.
    const before = cachedDataVersionTag();
    inlineMore(256 * 2 ** 20);
    assert.equal(cachedDataVersionTag(), before);
    inlineMore(512 * 2 ** 20);
    assert.notEqual(cachedDataVersionTag(), before);
  });
});
