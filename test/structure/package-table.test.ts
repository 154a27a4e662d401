import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { page } from './documents.ts';
import { ROOT } from './sources.ts';

interface Result {
  readonly name: string;
  readonly version: string;
  readonly client: string;
  readonly clientVersion: string;
  readonly recoveriesMs: readonly number[];
  readonly problem: string | null;
}

interface PackageTable {
  withPackageTable(page: string, results: readonly Result[]): string;
  readonly RESULTS: string;
}

const { withPackageTable, RESULTS }: PackageTable = await import(
  join(ROOT, 'scripts/ecosystem/table.mjs')
);

test('the table of packages shows what was measured: `npm run docs` generates it', () => {
  const { text } = page('docs/from-redis/packages.md');
  assert.equal(text, withPackageTable(text, JSON.parse(readFileSync(RESULTS, 'utf8'))));
});

test('a package that failed once is shown as failing', () => {
  const result = {
    name: 'redlock',
    version: '4.2.0',
    client: 'ioredis Cluster',
    clientVersion: '5',
  };
  const tableOf = (problem: string | null) =>
    withPackageTable('<!-- packages -->\n<!-- /packages -->', [
      { ...result, recoveriesMs: [90, 310, 200], problem },
    ]);
  assert.match(tableOf(null), /^\| redlock \| 4\.2\.0 \| works \| {2}\| {2}\| {2}\|$/m);
  assert.match(tableOf('no reply'), /^\| redlock \| 4\.2\.0 \| \*\*fails\*\* \|/m);
});

test('the example on the page is the code that `npm run packages` tries', () => {
  const tried = readFileSync(join(ROOT, 'test', 'packages', 'messages.mjs'), 'utf8');
  const examples = page('docs/from-redis/packages.md').blocks.flatMap(({ lines }) => lines);
  assert.ok(examples.length > 0);
  for (const line of examples) assert.ok(tried.includes(line), line);
});
