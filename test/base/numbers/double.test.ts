import assert from 'node:assert/strict';
import { test } from 'node:test';
import { doubleBytes, formatDouble, readDouble } from '../../../src/base/numbers/double.ts';

test('numbers have the digits that Redis 7.2 returns for scores', () => {
  // ZADD k <number> m, and then ZSCORE k m.
  const returned: readonly [number, string][] = [
    [0.1, '0.1'],
    [2.5, '2.5'],
    [1e22, '1e+22'],
    [123456789012, '123456789012'],
    [1e-7, '1e-7'],
    [5e-324, '5e-324'],
    [Number.MAX_VALUE, '1.7976931348623157e+308'],
    [Number.POSITIVE_INFINITY, 'inf'],
    [Number.NEGATIVE_INFINITY, '-inf'],
  ];
  for (const [value, text] of returned) {
    assert.equal(formatDouble(value), text);
    assert.equal(readDouble(doubleBytes(value), 0), value);
  }
});
