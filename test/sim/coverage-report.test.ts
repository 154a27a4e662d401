import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { slow } from '../amount.ts';
import { ROOT } from '../structure/sources.ts';

const SCRIPT = join(ROOT, 'scripts', 'sim-coverage.mjs');

interface Range {
  readonly startOffset: number;
  readonly endOffset: number;
}

interface Coverage {
  unreachedRanges(functions: object[]): Range[];
  unreachedByBoth(some: Range[], others: Range[]): Range[];
  blocksOf(ranges: Range[], source: string): { readonly from: number; readonly text: string }[];
}

const { unreachedRanges, unreachedByBoth, blocksOf }: Coverage = await import(
  pathToFileURL(SCRIPT).href
);

const source = 'function a() { if (x) { b(); if (y) { c(); } } assert(z, () => `z`); }';

function range(text: string, count = 0) {
  const startOffset = source.indexOf(text);
  return { startOffset, endOffset: startOffset + text.length, count };
}

test('the report names the outermost block that never ran, and no message', () => {
  const functions = [
    { ranges: [range(source, 1), range('{ b(); if (y) { c(); } }'), range('{ c(); }')] },
    { ranges: [range('() => `z`')] },
  ];
  assert.deepEqual(blocksOf(unreachedRanges(functions), source), [
    { from: source.indexOf('b();'), text: 'b(); if (y) { c(); } }' },
  ]);
});

test('a block is unreached if no thread has executed it', () => {
  const some = unreachedRanges([{ ranges: [range('{ b(); if (y) { c(); } }')] }]);
  const others = unreachedRanges([{ ranges: [range('{ c(); }'), range('() => `z`')] }]);
  assert.deepEqual(blocksOf(unreachedByBoth(some, others), source), [
    { from: source.indexOf('c();'), text: 'c(); }' },
  ]);
});

test('one seed: the report names branches by file and line', { skip: slow }, async () => {
  const run = promisify(execFile);
  const { stdout } = await run(process.execPath, [SCRIPT, '--seeds', '1..1', '--core', 'raft']);
  assert.match(stdout, /^src\/raft\/[a-z-]+\.ts:\d+ {2}\S/m);
  assert.match(
    stdout,
    /^raft: [\d.]+ % of \d+ lines executed\n\d+ branches never executed by 1 seeds$/m,
  );
});
