import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { importsOf, ROOT } from './sources.ts';

const importsIn = (folder: string) =>
  readdirSync(join(ROOT, folder))
    .filter((name) => name.endsWith('.mjs'))
    .map((name) => `${folder}/${name}`)
    .flatMap((path) => importsOf({ path, text: readFileSync(join(ROOT, path), 'utf8'), code: '' }));

test('scripts/ imports site/, and site/ imports nothing from scripts/', () => {
  assert.ok(importsIn('scripts').some(({ target }) => target === 'site/main.mjs'));
  const back = importsIn('site').filter(({ target }) => target.startsWith('scripts/'));
  assert.deepEqual(back, []);
});
