import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { page } from './documents.ts';
import { ROOT } from './sources.ts';

describe('src/README.md', () => {
  const rows = page('src/README.md').text.matchAll(/^\| `([\w/-]+\/)` \|/gm);
  const listed = [...rows].map(([, folder]) => folder!);
  const foldersIn = (parent: string): string[] =>
    readdirSync(join(ROOT, 'src', parent), { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => `${parent}${name}/`);

  it('has a row for each folder of src/, replica/, service/, base/ and nodejs/, and for no other', () => {
    const folders = ['', 'replica/', 'service/', 'base/', 'nodejs/'].flatMap(foldersIn);
    assert.deepEqual(listed.toSorted(), folders.sort());
  });
});

describe('src/GLOSSARY.md', () => {
  const rows = page('src/GLOSSARY.md').text.match(/^\| (?!term \||---).*/gm) ?? [];

  it('names for each term a file that uses it', () => {
    assert.ok(rows.length > 80);
    const wrong = rows.filter((row) => {
      const [, term, file] = /^\| ([a-z ]+) \| .+ \| `(.+)` \|$/.exec(row) ?? [];
      if (term === undefined || !existsSync(join(ROOT, 'src', file!))) return true;
      // A word may have an ending, or be a part of a name in camel case.
      const words = page(`src/${file}`).text.replaceAll(/([a-z])([A-Z])/g, '$1 $2');
      return !new RegExp(`\\b${term}`, 'i').test(words);
    });
    assert.deepEqual(wrong, []);
  });
});
