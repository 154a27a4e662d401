import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString } from '../../src/base/bytes/bytes.ts';
import { ArgumentCache } from '../../src/lua/redis/argument-cache.ts';

describe('the cache of the arguments of redis.call', () => {
  it('keeps the bytes of texts apart that share a slot', () => {
    const cache = new ArgumentCache();
    const texts = ['a1cde', 'a2cde', '', 'a1cde', '\xff\0', 'x'.repeat(100)];
    const arrays = texts.map((text) => cache.bytesOf(text));
    assert.deepEqual(
      arrays.map((bytes) => byteString(bytes)),
      texts,
    );
  });

  it('shares an array only until many other bytes were converted', () => {
    const cache = new ArgumentCache();
    const first = cache.bytesOf('HSET');
    assert.equal(cache.bytesOf('HSET'), first);
    for (let i = 0; i < 300; i++) cache.bytesOf('x'.repeat(1000));
    assert.notEqual(cache.bytesOf('HSET'), first);
  });
});
