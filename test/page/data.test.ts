import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../src/base/prng.ts';
import { bytesOfHex, hexOf, patternOf, piecesOf, textOf } from '../../src/page/data/bytes.ts';
import { brokenJson, formatJson, pagesOf } from '../../src/page/data/formats.ts';
import { KeyScan } from '../../src/page/data/key-scan.ts';
import { KeyTree } from '../../src/page/data/key-tree.ts';
import { slow } from '../amount.ts';

describe('an edited value', () => {
  it('is broken JSON only if it is meant to be JSON', () => {
    for (const [before, after, isBroken] of [
      ['{"a":1}', '{"a":1,}', true],
      ['"Ada"', 'Ada', true],
      ['', '{a:1}', true],
      ['{"a":1}', 'null', false],
      ['1', 'one', false],
      ['[info] started', '[info] ended', false],
    ] as const) {
      assert.equal(brokenJson(before, after) !== null, isBroken, after);
    }
  });
});

describe('bytes on the data page', () => {
  it('are text only if they are UTF-8 without control characters', () => {
    const texts = ['a\tb\r\n', '\xc3\xa4', '\xef\xbb\xbfa', '\xff', '\x00', '\xc2\x85'].map(textOf);
    assert.deepEqual(texts, ['a\tb\r\n', 'ä', '\ufeffa', null, null, null]);
  });

  it('never look like other bytes, and come back from hex', { skip: slow }, () => {
    const random = new Prng(1);
    const parts = ['a', '\\', 'n', '\n', '\xc3', '\xa4', '\xed', '\xa0', '\x80', '\xe2', '\x8b'];
    const seen = new Map<string, string>();
    for (let i = 0; i < 3000; i++) {
      const length = random.below(5);
      const bytes = Array.from({ length }, () => parts[random.below(parts.length)]).join('');
      const shown = JSON.stringify(piecesOf(bytes));
      assert.equal(seen.get(shown) ?? bytes, bytes);
      seen.set(shown, bytes);
      assert.equal(bytesOfHex(hexOf(bytes)), bytes);
    }
  });

  it('show a space at their start or end', () => {
    const shown = (bytes: string) =>
      piecesOf(bytes)
        .map(({ text }) => text)
        .join('');
    assert.deepEqual([' ', 'a b ', '\xc2\xa0'].map(shown), ['\\x20', 'a b\\x20', '\\xc2\\xa0']);
  });

  it('are searched with two backslashes for one', () => {
    const patterns = ['\\xff', '\\\\xff', '\\\\xff*', '\\\\\\xff'].map(patternOf);
    assert.deepEqual(patterns, ['*\xff*', '*\\\\xff*', '\\\\xff*', '*\\\\\xff*']);
  });

  it('are searched as they are typed, unless the search has a star', () => {
    assert.deepEqual(['a?[', 'a?*', '\\x2a'].map(patternOf), ['*a\\?\\[*', 'a?*', '*\\**']);
  });
});

describe('formatted JSON', () => {
  it('is indented as usual', () => {
    const value = { a: [1, {}, [], [[null]]], 'b:,"': { c: '{\\', d: true } };
    assert.equal(formatJson(JSON.stringify(value)), JSON.stringify(value, null, 2));
  });

  it('keeps every number and field as it is', () => {
    assert.equal(
      formatJson('{"2":1.0,"1":1e999,"1":-0}'),
      '{\n  "2": 1.0,\n  "1": 1e999,\n  "1": -0\n}',
    );
  });

  it('is not made of other text, or if it would be huge', () => {
    for (const text of ['{a}', '12', '['.repeat(5000) + ']'.repeat(5000)]) {
      assert.equal(formatJson(text), null);
    }
  });

  it('is split into pages between lines and characters', () => {
    assert.deepEqual(pagesOf('ab\ncde😀f', 4), ['ab\n', 'cde', '😀f']);
  });
});

describe('the scan of the data page', () => {
  /** A scan of the keys 1 to `size`, newest first. */
  function scanOf(size: number, keyOf: (serial: number) => string) {
    const data = { size, deleted: 0, reads: 0 };
    const scan = new KeyScan(async (cursor) => {
      data.reads++;
      const first = cursor === '0' ? data.size : Number(cursor) - 1;
      const serials = Array.from({ length: Math.min(first, 1000) }, (_, i) => first - i);
      const keys = serials.filter((serial) => serial !== data.deleted).map(keyOf);
      return { keys, cursor: first > 1000 ? String(serials.at(-1)) : '0', total: data.size };
    });
    const finish = async () => {
      while (scan.isScanning) await scan.step();
    };
    return { data, scan, finish };
  }

  it('shows a new key after one step, and drops a deleted one after a pass', async () => {
    const { data, scan, finish } = scanOf(1_000_000, String);
    await finish();
    assert.deepEqual([data.reads, scan.count, scan.isPartial], [5, 5000, true]);
    await scan.step();
    data.size++;
    data.deleted = 996_000;
    await scan.step();
    assert.ok(scan.keys.has('1000001') && scan.keys.has('996000'));
    // Without the deleted key, the pass needs a sixth page for its 5,000 keys.
    for (let i = 0; i < 4; i++) await scan.step();
    assert.ok(scan.keys.has('1000001') && !scan.keys.has('996000'));
  });

  it('finds every folder among many keys, and only counts most keys of a large one', {
    skip: slow,
  }, async () => {
    const { scan, finish } = scanOf(200_000, (n) => (n <= 2 ? `config:${n}` : `session:${n}`));
    scan.scanAll();
    await finish();
    assert.deepEqual([scan.count, scan.keys.size, scan.isPartial], [200_000, 10_002, false]);
    const tree = new KeyTree();
    const rows = () => tree.rows(scan.keys, scan.omitted);
    const counts = () =>
      rows().flatMap((row) => ('count' in row ? `${row.kind} ${row.count}` : []));
    assert.deepEqual(counts(), ['folder 2', 'folder 199998']);
    tree.setOpen('session:', true);
    assert.deepEqual(counts().slice(2), ['more 9900', 'omitted 189998']);
    assert.equal(rows().length, 104);
  });

  it('makes only a few folders of thousands of colons', () => {
    const keys = new Set(['a', 'b'].map((last) => ':'.repeat(8000) + last));
    assert.equal(new KeyTree().rows(keys, new Map()).length, 10);
  });
});
