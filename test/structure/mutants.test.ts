import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { runsAll } from '../amount.ts';
import { ROOT } from './sources.ts';

interface Mutant {
  readonly name: string;
  readonly file: string;
  readonly text: string;
  readonly id: string;
  readonly suite: string | null;
}

const { readMutants }: { readMutants(): Mutant[] } = await import(
  join(ROOT, 'scripts/mutants/main.mjs')
);
const { patched, readPatch } = await import(join(ROOT, 'scripts/mutants/patch.mjs'));
const { typeErrors } = await import(join(ROOT, 'scripts/mutants/types.mjs'));

// `npm run search` checks that they are caught, which takes long.
describe('the planted bugs', () => {
  const mutants = readMutants();

  it('all apply', () => {
    assert.ok(mutants.length > 40);
    const read = (...path: string[]) => readFileSync(join(ROOT, ...path), 'utf8');
    for (const { file } of mutants) {
      for (const { path, hunks } of readPatch(read('test', 'mutants', file))) {
        assert.doesNotThrow(() => patched(read(path), hunks), file);
      }
    }
  });

  it('all have the right types', { skip: !runsAll && 'only with --all' }, () => {
    assert.deepEqual(typeErrors(mutants.map(({ file }) => file)), []);
  });

  it('have a description, a source and a row in results.md', () => {
    const document = readFileSync(join(ROOT, 'test', 'mutants', 'results.md'), 'utf8');
    for (const { name, text, id, suite } of mutants) {
      if (name === 'no-assertions') continue;
      assert.ok(text.length > 20, name);
      assert.match(id, /^own$|\w\/\w|, /, `${name}: name a repository or a publication, or "own"`);
      assert.ok(document.includes(`| ${name} | ${id} | ${text} |`), name);
      if (suite === null) continue;
      assert.ok(existsSync(join(ROOT, 'test', suite.replace(/\.js$/, '.ts'))), suite);
    }
  });
});
