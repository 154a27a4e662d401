import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { slow } from '../amount.ts';

/** Runs the check in a new process, because it changes the flags of V8. */
function isRefused(limitMib: number, freeMib: number, env = {}, hasSwap = false): boolean {
  const source = `
    import { memoryCheck } from ${JSON.stringify(new URL('../../src/cli/sources/container-memory.js', import.meta.url))};
    try {
      memoryCheck({ limitBytes: ${limitMib} * 2 ** 20, availableBytes: () => ${freeMib} * 2 ** 20 },
        ${hasSwap})();
    } catch (error) {
      console.log(error.hint);
    }`;
  return execFileSync(process.execPath, ['--input-type=module', '-e', source], { env }).includes(
    'container of its own',
  );
}

test('a replay is refused only when its container is almost full', { skip: slow }, () => {
  assert.equal(isRefused(256, 15), true);
  assert.equal(isRefused(256, 40), true, 'a node may run there');
  assert.equal(isRefused(70, 30), false, 'the replay is alone');
  assert.equal(isRefused(256, 15, {}, true), false, 'the machine can swap');
  assert.equal(isRefused(1500, 70), false);
  assert.equal(isRefused(Number.POSITIVE_INFINITY, 1), false);
  assert.equal(isRefused(256, 15, { DKVS_MEMORY_LIMIT: 'off' }), false);
});
