import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../amount.ts';
import { sourcesBelow } from './sources.ts';

interface Copy {
  readonly helper: string;
  readonly pattern: RegExp;
  readonly example: string;
  readonly allowed: readonly string[];
}

/** Code that repeats a helper of test/README.md#which-harness, and the files that may contain it. */
const COPIES: readonly Copy[] = [
  {
    helper: 'runDkvs',
    pattern: /await main\(.*\n(?:.*\n)?? *return .*\.std(?:out|err)\.text/,
    example: 'const code = await main(argv, io);\n  return { code, out: io.stdout.text };',
    allowed: ['test/cli/run-dkvs.ts'],
  },
  {
    helper: 'spawnDkvs',
    pattern: /\] = DKVS;\n(?:.*\n){0,6}.*\b(?:execFile|spawnSync)\b/,
    example: 'const [file, ...first] = DKVS;\n  return spawnSync(file, [...first, ...args]);',
    allowed: [],
  },
  {
    helper: 'readReplies',
    pattern: /\bnew RespReader\(/,
    example: 'const reader = new RespReader();',
    // The last three test the reader itself.
    allowed: [
      'test/protocol/raw-replies.ts',
      'test/protocol/resp-reader.test.ts',
      'test/protocol/resp-writer.test.ts',
      'test/fuzz/targets.ts',
    ],
  },
];

describe('no test has its own copy', { skip: slow }, () => {
  const sources = sourcesBelow('test');
  for (const { helper, pattern, example, allowed } of COPIES) {
    it(`of ${helper}`, () => {
      assert.match(example, pattern);
      const paths = sources.filter(({ code }) => pattern.test(code)).map(({ path }) => path);
      const copies = paths.filter((path) => !allowed.includes(path));
      assert.deepEqual(copies, []);
    });
  }
});
