import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { slow } from '../../amount.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

const names = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const pageOf = (kv: TestMachine, line: string) => kv.plain(line) as [string, string[]];

function withKeys(keys: readonly string[], level = 10, isPostponed = false): TestMachine {
  const kv = new TestMachine({}, machineOfLevel(level));
  if (isPostponed) kv.machine.postponeOrder();
  kv.runWords(['MSET', ...keys.flatMap((key) => [key, 'v'])]);
  return kv;
}

function pagesOf(kv: TestMachine, options: string, each = (_: string) => {}): string[][] {
  const pages: string[][] = [];
  for (let cursor = '0'; pages.length === 0 || cursor !== '0';) {
    const [next, keys] = pageOf(kv, `SCAN ${cursor} ${options}`);
    assert.ok(pages.push(keys) < 100, 'a scan ends');
    keys.forEach(each);
    cursor = next;
  }
  return pages;
}

describe('SCAN for a prefix', { skip: slow }, () => {
  const keys = [...names('cache:', 1000), ...names('other:', 9000)];

  it('takes one call if its keys fit a page, in the same order as before level 10', () => {
    const before = pagesOf(withKeys(keys, 9), 'MATCH cache:*');
    assert.equal(before.length, 3);
    assert.deepEqual(pagesOf(withKeys(keys), 'MATCH cache:*'), [before.flat()]);
  });

  it('returns each key once while the prefix shrinks to a page', () => {
    const kv = withKeys(keys);
    const pages = pagesOf(kv, 'MATCH other:*', (key) => void kv.run(`DEL ${key}`));
    assert.deepEqual(pages.flat(), names('other:', 9000).reverse());
  });

  it('costs little, and the same whether or not the node has sorted its keys', () => {
    for (const line of ['SCAN 0 MATCH cache:7?', 'SCAN 0 MATCH cache:7? SORTED', 'KEYS cache:7?']) {
      const [sorted, postponed] = [false, true].map((isPostponed) => {
        const kv = withKeys(keys, 10, isPostponed);
        const { work } = kv.machine;
        return { reply: kv.plain(line), work: kv.machine.work - work };
      });
      assert.deepEqual(postponed, sorted);
      assert.ok(sorted!.work < 100, `${line}: ${sorted!.work}`);
    }
  });
});

describe('SCAN … SORTED', () => {
  it('returns pages in byte order, and ends although each key is replaced by a later one', () => {
    const kv = withKeys(['b\xff', 'a', 'b', 'b\0', 'c', 'b\0\0', 'bb']);
    const pages = pagesOf(
      kv,
      'SORTED MATCH b* COUNT 2',
      (key) => void kv.run(`RENAME ${key} ${key}z`),
    );
    assert.deepEqual(pages.flat(), ['b', 'b\0', 'b\0\0', 'bb', 'b\xff']);
    assert.equal(pages.length, 3);
  });

  it('leaves out other types and expired keys', () => {
    const kv = withKeys(['a', 'sorted']);
    kv.run('SADD s x');
    kv.run('PEXPIRE a 5');
    kv.clockMs += 10;
    assert.deepEqual(pagesOf(kv, 'SORTED'), [['s', 'sorted']]);
    assert.deepEqual(pagesOf(kv, 'TYPE set SORTED'), [['s']]);
    assert.deepEqual(pagesOf(kv, 'MATCH sorted'), [['sorted']]);
  });

  it('refuses other cursors', () => {
    const kv = withKeys(['a']);
    for (const cursor of ['7-', '""', '1-6', '1-zz', '1-0-61', `1-${'61'.repeat(70_000)}`])
      assert.equal(kv.plain(`SCAN ${cursor} SORTED`), 'ERR invalid cursor');
  });

  it('stays a syntax error in a script below level 10', () => {
    const script = ['EVAL', "return redis.pcall('SCAN', '0', 'SORTED')", '0'];
    assert.equal(plain(withKeys(['a'], 9).runWords(script)), 'ERR syntax error');
    assert.deepEqual(plain(withKeys(['a']).runWords(script)), ['0', ['a']]);
  });
});
