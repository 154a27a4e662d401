import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8Decode, utf8Encode, writeIfAscii } from '../../../src/base/bytes/utf8.ts';
import { slow } from '../../amount.ts';
import { fc } from '../../properties.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

test('encodes as TextEncoder does, halves of pairs included', async () => {
  // Any sequence of UTF-16 code units, with many surrogates.
  const unit = fc.oneof(
    fc.integer({ min: 0, max: 0xffff }),
    fc.integer({ min: 0xd800, max: 0xdfff }),
    fc.constantFrom(0, 0x7f, 0x80, 0x7ff, 0x800, 0xd7ff, 0xe000, 0xfeff, 0xffff),
  );
  await fc.assert(
    fc.property(fc.array(unit), (units) => {
      const text = String.fromCharCode(...units);
      assert.deepEqual(utf8Encode(text), encoder.encode(text));
    }),
    { numRuns: 1000 },
  );
});

test('decodes any bytes as TextDecoder does', { skip: slow }, async () => {
  const lead = fc.constantFrom(0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5, 0xff);
  const next = fc.constantFrom(0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0);
  const bytes = fc.array(fc.oneof(lead, next, next, fc.integer({ min: 0, max: 255 })));
  await fc.assert(
    fc.property(bytes, (list) => {
      const broken = Uint8Array.from(list);
      assert.equal(utf8Decode(broken), decoder.decode(broken));
    }),
    { numRuns: 3000 },
  );
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (s) => assert.equal(utf8Decode(utf8Encode(s)), s)),
  );
});

test('converts text of each length around its thresholds, with any last character', () => {
  for (const length of [0, 1, 62, 63, 64, 65, 255, 256, 257]) {
    for (const last of ['', '\x7f', '\x80', '€', '😀']) {
      const text = 'a'.repeat(length) + last;
      const bytes = new TextEncoder().encode(text);
      assert.deepEqual([utf8Encode(text), utf8Decode(bytes)], [bytes, text]);
      const into = new Uint8Array(text.length + 9);
      const isAscii = bytes.length === text.length;
      assert.equal(writeIfAscii(into, 1, text), isAscii);
      if (isAscii) assert.deepEqual(into.subarray(1, -8), bytes);
      assert.ok(into.subarray(-8).every((byte) => byte === 0));
    }
  }
});

test('decodes long text', () => {
  const text = 'aé€😀'.repeat(1500);
  assert.equal(utf8Decode(utf8Encode(text)), text);
  assert.equal(utf8Decode(new Uint8Array(0)), '');
});
