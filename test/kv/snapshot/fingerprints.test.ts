import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fingerprints } from '../../../src/kv/snapshot/fingerprints.ts';
import { bytes } from '../commands.ts';

function hasDuplicate(texts: readonly string[]): boolean {
  const fingerprints = new Fingerprints(texts.length, { low: 1, high: 2 });
  for (const text of texts) fingerprints.add(bytes(text), 0, text.length);
  return fingerprints.hasDuplicate;
}

test('a duplicate is found wherever it falls in a batch, also in the last one', () => {
  const texts = Array.from({ length: 300 }, (_, i) => `key ${i}`);
  assert.equal(hasDuplicate(texts), false);
  for (let at = 1; at < texts.length; at++) {
    assert.ok(hasDuplicate(texts.with(at, texts[0]!)), `the first again at ${at}`);
    assert.ok(hasDuplicate(texts.with(at, texts[at - 1]!)), `a neighbour at ${at}`);
  }
});

test('a table of several pages finds duplicates, and only those', () => {
  const texts = Array.from({ length: 15_000 }, (_, i) => `key ${i}`);
  assert.equal(hasDuplicate(texts), false);
  for (const at of [0, 7000, 14_999]) assert.ok(hasDuplicate([...texts, texts[at]!]));
});
