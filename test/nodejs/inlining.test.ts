import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import process from 'node:process';
import { describe, it } from 'node:test';
import { INLINING_FLAGS } from '../../src/nodejs/inlining.ts';
import { slow } from '../amount.ts';

describe('the limits on inlining', () => {
  it('are flags that this version of V8 knows', { skip: slow }, () => {
    const { status, stderr } = spawnSync(process.execPath, [...INLINING_FLAGS, '-e', ''], {
      encoding: 'utf8',
    });
    assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
  });

  // In a process of its own, because an earlier test may have started a node in this one.
  it('are raised only for a node that can spare the memory', { skip: slow }, () => {
    const module = new URL('../../src/nodejs/inlining.js', import.meta.url).href;
    // The tag depends on V8's flags.
    const program = `
      import { cachedDataVersionTag as tag } from 'node:v8';
      import { inlineMore } from ${JSON.stringify(module)};
      inlineMore(0);
      const before = tag();
      for (const mib of [512, 1024]) {
        inlineMore(mib * 2 ** 20);
        console.log(tag() === before ? 'same' : 'raised');
      }`;
    const printed = execFileSync(process.execPath, ['--input-type=module', '-e', program]);
    assert.equal(`${printed}`, 'same\nraised\n');
  });
});
