import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Compiled, CompiledScripts } from '../../../src/kv/scripts/compiled-scripts.ts';
import type { Script } from '../../../src/lua/script.ts';

const compiled = (): Compiled => ({
  sha: '',
  script: { heapBytes: 1000 } as Script,
  flags: null,
  isUsed: true,
});

test('the cache drops only the scripts that were not needed between two calls', () => {
  const cache = new CompiledScripts();
  cache.add('used', compiled());
  const { heapBytes } = cache;
  cache.add('unused', compiled());
  for (let round = 0; round < 3; round++) {
    cache.dropUnused();
    assert.ok(cache.get('used'));
  }
  assert.deepEqual([cache.get('unused'), cache.heapBytes], [undefined, heapBytes]);
});
