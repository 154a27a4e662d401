import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { portableNative } from '../../src/base/bytes/native.ts';
import { nodeNative } from '../../src/nodejs/native.ts';

describe("Node's own search for zeros", () => {
  it('finds every other byte, like the portable version', () => {
    const bytes = new Uint8Array(5000);
    const both = (from: number, to: number) => {
      const answer = nodeNative.isZero(bytes, from, to);
      assert.equal(answer, portableNative.isZero(bytes, from, to), `${from} to ${to}`);
      return answer;
    };
    assert.ok(both(0, 5000) && both(3, 4000) && both(7, 7));
    for (const at of [100, 101, 2000, 4098, 4099]) {
      bytes[at] = 1;
      assert.ok(!both(100, 4100), `byte ${at}`);
      assert.ok(both(at + 1, 5000) && both(0, at));
      bytes[at] = 0;
    }
    // All are the same, but not zeros.
    assert.ok(!nodeNative.isZero(bytes.fill(7), 0, 5000));
  });
});

describe("Node's own byte strings", () => {
  // A slice that doesn't begin at the start of its buffer.
  const memory = new Uint8Array(600);
  const bytes = memory.subarray(44);
  for (let i = 0; i < bytes.length; i++) bytes[i] = (i * 7) & 0xff;

  it('equal those of the portable version', () => {
    for (let length = 0; length <= 300; length++) {
      for (const from of [0, 1, 2, 255]) {
        const text = nodeNative.byteString(bytes, from, from + length);
        assert.equal(text, portableNative.byteString(bytes, from, from + length));
        assert.equal(text.length, length);
      }
    }
  });

  it('are copies', () => {
    const source = Uint8Array.of(0x66, 0xff, 0x00, 0x80);
    for (const array of [source.slice(), Buffer.from(source)]) {
      const text = nodeNative.byteString(array, 0, 4);
      array.fill(0x2e);
      assert.equal(text, 'f\u00ff\u0000\u0080');
    }
  });
});
