import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32Shift, crc32Shifted } from '../../../src/base/bytes/crc32-shift.ts';
import { portableNative } from '../../../src/base/bytes/native.ts';
import { fc } from '../../properties.ts';

const crcOf = (bytes: Uint8Array, seed = 0) => portableNative.crc32(bytes, 0, bytes.length, seed);
const bytes = fc.uint8Array({ maxLength: 400 });
const seed = fc.integer({ min: 0, max: 0xffffffff });

test('combines the checksums of two parts', async () => {
  await fc.assert(
    fc.property(bytes, bytes, seed, (first, second, start) => {
      const before = crcOf(first, start);
      const shifted = crc32Shifted(before, crc32Shift(second.length));
      assert.equal((shifted ^ crcOf(second)) >>> 0, crcOf(second, before));
    }),
  );
});

test('combines checksums of long and empty parts', () => {
  assert.equal(crc32Shifted(0xcbf43926, crc32Shift(0)), 0xcbf43926);
  for (const length of [65_535, 65_536, 65_544, 1_000_003]) {
    const zeros = new Uint8Array(length);
    const shifted = crc32Shifted(0xdeadbeef, crc32Shift(length));
    assert.equal((shifted ^ crcOf(zeros)) >>> 0, crcOf(zeros, 0xdeadbeef), `${length}`);
  }
});

test('shifts by lengths above 32 bits', () => {
  const half = crc32Shift(3 * 2 ** 31 + 7);
  assert.equal(crc32Shifted(half, half), crc32Shift(3 * 2 ** 32 + 14));
});
