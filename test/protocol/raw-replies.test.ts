import assert from 'node:assert/strict';
import { test } from 'node:test';
import { itemsOf, splitReplies, valuesIn } from './raw-replies.ts';

const REPLIES = [
  ...[
    '+OK',
    '-ERR no',
    ':1',
    '$-1',
    '$0\r\n',
    '$4\r\na\r\nb',
    '*-1',
    '*0',
    '*2\r\n*1\r\n:1\r\n$1\r\na',
  ],
  ...['_', ',1.5', '#t', '(12', '!3\r\nERR', '=6\r\ntxt:\r\n', '~1\r\n:1', '>2\r\n+a\r\n+b'],
  ...['%1\r\n+a\r\n*1\r\n:1', '|1\r\n+a\r\n+b\r\n:1'],
].map((reply) => `${reply}\r\n`);

test("the tests' splitter finds the end of each type of reply where the product's reader does", () => {
  const stream = Buffer.from(REPLIES.join(''));
  assert.deepEqual(splitReplies(stream).map(String), REPLIES);
  assert.deepEqual(itemsOf(Buffer.from(`*${REPLIES.length}\r\n${stream}`)).map(String), REPLIES);
  for (let length = 0; length <= stream.length; length++) {
    const start = stream.subarray(0, length);
    assert.equal(splitReplies(start).length, valuesIn(start).length, `after ${length} bytes`);
  }
});
