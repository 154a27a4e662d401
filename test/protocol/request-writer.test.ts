import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Arena } from '../../src/base/bytes/arena.ts';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { defaultLimits } from '../../src/base/limits.ts';
import { RespParser, requestLimits } from '../../src/protocol/resp/request-parser.ts';
import {
  encodeRequest,
  encodeRequestIn,
  encodeRequests,
} from '../../src/protocol/resp/request-writer.ts';
import { slow } from '../amount.ts';
import { fc } from '../properties.ts';
import { pullAll } from './chunks.ts';

test('requests are arrays of bulk strings, with text as UTF-8', () => {
  assert.equal(
    byteString(encodeRequest(['SET', 'ключ', Uint8Array.of(0, 255)])),
    '*3\r\n$3\r\nSET\r\n$8\r\n\xd0\xba\xd0\xbb\xd1\x8e\xd1\x87\r\n$2\r\n\0\xff\r\n',
  );
});

test('a request in an arena is the same, and takes no second buffer unless a text is not ASCII', () => {
  const arena = new Arena(2 ** 20);
  const lengths = [0, 9, 10, 99, 100, 128, 129, 999, 1000];
  for (const words of [
    ...lengths.map((length) => ['AS', new Uint8Array(length).fill(7), 'x'.repeat(length)]),
    ...lengths.map((length) => Array<string>(length).fill('a')),
  ]) {
    const encoded = encodeRequestIn(arena, words);
    assert.deepEqual(encoded, encodeRequest(words));
    assert.equal(encoded.buffer.byteLength % 4096, 0, 'it is a piece of a block');
  }
  assert.deepEqual(encodeRequestIn(arena, ['GET', 'é']), encodeRequest(['GET', 'é']));
});

test('the request parser reads what the writer wrote', { skip: slow }, async () => {
  const arg = fc.oneof(fc.string({ unit: 'binary' }), fc.uint8Array({ maxLength: 300 }));
  const requests = fc.array(fc.array(arg, { minLength: 1, maxLength: 5 }), { maxLength: 5 });
  const encoder = new TextEncoder();
  await fc.assert(
    fc.property(requests, (requests) => {
      // Some were encoded before.
      const mixed = requests.map((args, i) => (i % 3 === 2 ? encodeRequest(args) : args));
      const parser = new RespParser(requestLimits(defaultLimits));
      const { values, error } = pullAll(parser, [encodeRequests(mixed)]);
      assert.equal(error, null);
      const expected = requests.map((args) => {
        return args.map((a) => (typeof a === 'string' ? encoder.encode(a) : a));
      });
      assert.deepEqual(
        values.map((value) => 'args' in value && value.args),
        expected,
      );
    }),
  );
});
