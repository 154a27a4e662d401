import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../src/base/feature-level.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { VERSION } from '../../src/base/version.ts';
import { page } from './documents.ts';
import { ROOT } from './sources.ts';

const { referencePages }: { referencePages(): Promise<ReadonlyMap<string, string>> } = await import(
  join(ROOT, 'scripts', 'reference-docs.mjs')
);

test('the references are up to date: `npm run docs` generates them', async () => {
  for (const [path, text] of await referencePages()) assert.equal(page(path).text, text, path);
});

test('the reference of limits describes every limit of a node, without its name in the code', () => {
  const { text } = page('docs/reference/limits.md');
  const source = page('src/base/limits.ts').text.replaceAll(/\s*\n\s*(\*(?!\/)\s*)?/g, ' ');
  const { flushableDatabases: _bitMask, ...limits } = defaultLimits;
  assert.doesNotMatch(text, /FLUSHDB/);
  for (const [name, value] of Object.entries({ ...limits, ...defaultLimits.sessions })) {
    if (typeof value !== 'number') continue;
    const comment = new RegExp(`/\\*\\* ([^(*]+)[^*]*\\*/ readonly ${name}:`).exec(source)?.[1];
    assert.ok(comment !== undefined && text.includes(`| ${comment.trim()}`), name);
    assert.ok(!text.includes(`| \`${name}\``), name);
  }
});

test('the minor version is the feature level, and the table of versions has it', () => {
  assert.equal(VERSION.split('.')[1], String(FEATURE_LEVEL));
  assert.ok(page('docs/operating/versions.md').text.includes(`\n| 0.${FEATURE_LEVEL} |`));
});
