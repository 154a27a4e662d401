import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { slow } from '../amount.ts';

/** Runs the check in a new process, because it changes the flags of V8. */
function isRefused(
  limitMib: number,
  freeMib: number,
  env = {},
  hasSwap = false,
  dataMib = 0,
): boolean {
  const source = `
    import { memoryCheck } from ${JSON.stringify(new URL('../../src/cli/sources/container-memory.js', import.meta.url))};
    globalThis.data = Buffer.alloc(${dataMib} * 2 ** 20, 1);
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
  assert.equal(isRefused(256, 30), false, 'a small replay beside a node');
  assert.equal(isRefused(256, 30, {}, false, 50), true, 'a large one');
  assert.equal(isRefused(110, 30, {}, false, 50), false, 'the replay is alone');
  assert.equal(isRefused(256, 15, {}, true), false, 'the machine can swap');
  assert.equal(isRefused(1500, 70), false);
  assert.equal(isRefused(Number.POSITIVE_INFINITY, 1), false);
  assert.equal(isRefused(256, 15, { DKVS_MEMORY_LIMIT: 'off' }), false);
});
