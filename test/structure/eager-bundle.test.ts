import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const ROOT = new URL('../../../', import.meta.url);
const bundle = (name: string) => readFileSync(new URL(`build/bundles/${name}.cjs`, ROOT), 'latin1');

// Another version of esbuild may lay out modules or classes differently.
test('the bundle that a node runs has constants, and no module that is loaded on demand', () => {
  const isLazy = (name: string) => bundle(name).includes('__esm(');
  assert.deepEqual([isLazy('dkvs'), isLazy('dkvs-eager')], [true, false]);
  assert.ok(/\bvar ENTRY_HEADER_BYTES=\s*28;/.test(bundle('dkvs-eager')));
});

test('its classes assign their fields in the constructor, without defining them first', () => {
  assert.ok(/\bvar Arena=\s*class\{\s*constructor\(/.test(bundle('dkvs-eager')));
});
