import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytesOf } from '../../../src/base/bytes/bytes.ts';
import { parseScore, parseScoreLimit } from '../../../src/kv/commands/sorted-sets/scores.ts';
import { parseNumber } from '../../../src/lua/numbers/parse-number.ts';

test('integers around 2^53 and with many digits are read as the nearest double', () => {
  for (const middle of [10n ** 15n, 2n ** 53n, 10n ** 16n, 10n ** 18n]) {
    for (let value = middle - 100n; value < middle + 100n; value++) {
      assert.equal(parseNumber(`${value}`), Number(value));
      assert.equal(parseScore(bytesOf(`${value}`)), Number(value));
      assert.deepEqual(parseScoreLimit(bytesOf(`(${value}`)), {
        score: Number(value),
        isOpen: true,
      });
    }
  }
});
