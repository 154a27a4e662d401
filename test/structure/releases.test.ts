import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { RELEASE_TABLE } from '../releases.ts';
import { ROOT } from './sources.ts';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

test('the manual names the same commits as the table of releases', () => {
  const rows = read('docs/operating/versions.md').matchAll(/^\| ([\d.]+) \|.* `([\da-f]{7})` \|/gm);
  assert.deepEqual(
    [...rows].map(([, version, commit]) => [version, commit]).reverse(),
    RELEASE_TABLE.map(({ version, commit }) => [version, commit]),
  );
});

test('only the newest version of the changelog may be missing from the table of releases', () => {
  const [, ...older] = [...read('CHANGELOG.md').matchAll(/^## ([\d.]+)$/gm)];
  assert.ok(older.length > 0);
  for (const [, version] of older) {
    const isListed = RELEASE_TABLE.some((row) => row.version === version);
    assert.ok(isListed, `add ${version} to test/releases.ts`);
  }
});
