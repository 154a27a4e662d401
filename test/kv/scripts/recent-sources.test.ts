import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { RecentSources } from '../../../src/kv/scripts/recent-sources.ts';

test('sources of the same length are not mistaken for each other', () => {
  const sources = new RecentSources();
  for (const text of ['return 1', 'return 1', 'return 2', 'return 1'])
    assert.equal(sources.of(bytesOf(text)), text);
});
