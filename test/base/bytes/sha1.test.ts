import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { it } from 'node:test';
import { sha1Hex } from '../../../src/base/bytes/sha1.ts';
import { Prng } from '../../../src/base/prng.ts';

it('SHA-1 agrees with OpenSSL for every length around a block', () => {
  const random = new Prng(1);
  for (let length = 0; length < 200; length++) {
    const bytes = random.bytes(length);
    assert.equal(sha1Hex(bytes), createHash('sha1').update(bytes).digest('hex'));
  }
});
