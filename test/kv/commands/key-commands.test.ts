import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slow } from '../../amount.ts';
import { fc } from '../../properties.ts';
import { machineOfLevel } from '../snapshots.ts';
import { plain, TestMachine } from '../test-machine.ts';

type Page = [cursor: string, keys: string[]];

/** Runs a whole SCAN, with `between` after each call, and returns all keys. */
function scanAll(kv: TestMachine, options: string, between: () => void = () => {}): string[] {
  const found: string[] = [];
  let cursor = '0';
  do {
    const [next, keys] = kv.plain(`SCAN ${cursor} ${options}`.trimEnd()) as Page;
    assert.match(next, /^\d+$/);
    found.push(...keys);
    cursor = next;
    between();
  } while (cursor !== '0');
  return found;
}

function filled(count: number, kv = new TestMachine()): TestMachine {
  for (let i = 0; i < count; i++) kv.run(`SET key:${i} ${i}`);
  return kv;
}

const kvOfLevel7 = () => new TestMachine({}, machineOfLevel(7));

test('SCAN returns every key once, for any COUNT', { skip: slow }, () => {
  const all = Array.from({ length: 1200 }, (_, i) => `key:${i}`);
  for (const kv of [filled(all.length), filled(all.length, kvOfLevel7())]) {
    for (const options of ['', 'COUNT 1', 'COUNT 7', 'COUNT 1000', 'COUNT 999999999999']) {
      assert.deepEqual(scanAll(kv, options).sort(), [...all].sort(), options);
    }
    assert.deepEqual(scanAll(kv, 'COUNT 100 MATCH key:119?').sort(), all.slice(1190).sort());
    assert.deepEqual(scanAll(kv, 'TYPE string COUNT 50').length, all.length);
    assert.deepEqual(kv.plain('SCAN 0 TYPE list'), ['0', []]);
  }
});

test('from feature level 7 on, a page of SCAN goes on after COUNT keys', { skip: slow }, () => {
  const kv = filled(5000, kvOfLevel7());
  const sizes = (options: string) => {
    const found: number[] = [];
    let cursor = '0';
    do {
      const [next, keys] = kv.plain(`SCAN ${cursor} ${options}`) as Page;
      found.push(keys.length);
      cursor = next;
    } while (cursor !== '0');
    return found;
  };
  assert.deepEqual(sizes('COUNT 10'), [1000, 1000, 1000, 1000, 1000]);
  assert.deepEqual(sizes('COUNT 3000'), [3000, 2000]);
  assert.deepEqual(sizes('MATCH key:1'), [0, 1], 'it visits more keys if few match');
  const costly = `MATCH ${'*a'.repeat(20)}`;
  assert.ok(sizes(costly).length < 20);
  const script = "return #redis.call('scan', '0', 'count', '7')[2]";
  assert.equal(plain(kv.runWords(['EVAL', script, '0'])), 7, 'a script needs no large pages');
});

test('a page that goes on after COUNT keys has little data, so that MGET can read all of it', () => {
  const kv = kvOfLevel7();
  const value = 'v'.repeat(300_000);
  for (let i = 0; i < 12; i++) kv.run(`SET key:${i} ${value}`);
  const [, few] = kv.plain('SCAN 0') as Page;
  assert.equal(few.length, 10, 'as many as COUNT asks for');
  const [, fewer] = kv.plain('SCAN 0 COUNT 1') as Page;
  assert.equal(fewer.length, 4);
});

test('a SCAN with large pages returns the remaining keys while others come and go', {
  skip: slow,
}, () => {
  const kv = filled(4000, kvOfLevel7());
  let page = 0;
  const found = scanAll(kv, '', () => {
    for (let i = 0; i < 500; i++) {
      kv.run(`DEL key:${i * 8 + page}`);
      kv.run(`SET new:${page}:${i} v`);
    }
    page++;
  });
  const stays = found.filter((key) => Number(key.slice(4)) % 8 > 4);
  assert.equal(stays.length, 1500);
  assert.equal(new Set(found).size, found.length);
  assert.ok(found.every((key) => key.startsWith('key:')));
});

test('SCAN visits at most COUNT keys per call, matching or not, and never more than 4096', () => {
  const kv = filled(10_000);
  const [cursor, keys] = kv.plain('SCAN 0 COUNT 100 MATCH none') as Page;
  assert.deepEqual([keys.length, cursor], [0, '9901']);
  const [, many] = kv.plain('SCAN 0 COUNT 10000') as Page;
  assert.equal(many.length, 4096);
});

test('SCAN returns a remaining key exactly once while others are created and deleted', {
  skip: slow,
}, async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom('SET', 'DEL', 'RENAME'), fc.nat({ max: 29 })), {
    maxLength: 100,
  });
  await fc.assert(
    fc.property(steps, fc.integer({ min: 1, max: 5 }), (steps, count) => {
      const kv = new TestMachine();
      for (let i = 0; i < 30; i++) kv.run(`SET ${i % 3 === 0 ? 'stays' : 'goes'}:${i} v`);
      const rest = steps.values();
      const found = scanAll(kv, `COUNT ${count}`, () => {
        const [what, i] = rest.next().value ?? ['EXISTS', 0];
        kv.run(what === 'RENAME' ? `RENAME goes:${i} new:${i}` : `${what} goes:${i} v`);
      });
      const stayed = found.filter((key) => key.startsWith('stays'));
      assert.deepEqual(stayed.length, 10);
      assert.equal(new Set(stayed).size, 10);
    }),
  );
});

test('SCAN ends even if keys are created faster than it reads them', () => {
  const kv = filled(50);
  let created = 0;
  const found = scanAll(kv, 'COUNT 1', () => {
    for (let i = 0; i < 3; i++) kv.run(`SET more:${created++} v`);
  });
  assert.deepEqual(found.length, 50);
});

test('a cursor has the same meaning on all replicas', () => {
  const [one, other] = [filled(100), filled(100)];
  const [cursor] = one.plain('SCAN 0 COUNT 30') as Page;
  assert.deepEqual(other.plain(`SCAN ${cursor}`), one.plain(`SCAN ${cursor}`));
  const [, all] = one.plain('SCAN 18446744073709551615 COUNT 100') as Page;
  assert.equal(all.length, 100, 'a cursor beyond every key starts at the newest');
});

test('KEYS visits only keys with the prefix of its pattern, up to a limit', { skip: slow }, () => {
  const kv = new TestMachine();
  for (let i = 0; i < 40_000; i += 1000) {
    const pairs = Array.from({ length: 1000 }, (_, j) => [`many:${i + j}`, 'v']).flat();
    kv.runWords(['MSET', ...pairs]);
  }
  kv.run('MSET few:b 1 few:a 2 few:c 3');
  assert.deepEqual(kv.plain('KEYS few:*'), ['few:a', 'few:b', 'few:c']);
  assert.deepEqual(kv.plain('KEYS few:[^b]'), ['few:a', 'few:c']);
  assert.deepEqual(kv.plain('KEYS few:b'), ['few:b']);
  assert.equal((kv.plain('KEYS many:1*') as string[]).length, 11_111);
  assert.match(
    kv.plain('KEYS *') as string,
    /^ERR KEYS would visit more than 32768 keys: use SCAN/,
  );
});

test('KEYS rejects patterns and keys that take too long, and SCAN continues later', {
  skip: slow,
}, () => {
  const kv = new TestMachine();
  for (let i = 0; i < 3; i++) kv.runWords(['SET', `${'a'.repeat(8000)}${i}`, 'v']);
  const slow = `*${'a'.repeat(4000)}b`;
  const refusal = 'ERR the pattern takes too long to match: use fewer stars';
  assert.equal(kv.plain(`KEYS ${slow}`), refusal);
  assert.equal(kv.plain(`SCAN 0 MATCH ${slow}`), refusal);
  assert.deepEqual(scanAll(kv, `MATCH *${'a'.repeat(60)}b`), []);
  for (let i = 0; i < 600; i++) kv.runWords(['SET', `${'b'.repeat(8000)}${i}`, 'v']);
  assert.equal(kv.plain('KEYS b*'), 'ERR KEYS would return more than 4194304 bytes: use SCAN');
  assert.ok((kv.plain('SCAN 0 COUNT 4096') as Page)[1].length < 200);
  assert.equal(scanAll(kv, 'COUNT 4096').length, 603);
});

test('RANDOMKEY returns the same key on all replicas, and varies with the log index', () => {
  const [one, other] = [filled(100), filled(100)];
  assert.equal(new TestMachine().plain('RANDOMKEY'), null);
  const drawn = new Set<unknown>();
  for (let i = 0; i < 200; i++) {
    const key = one.plain('RANDOMKEY');
    assert.equal(other.plain('RANDOMKEY'), key);
    drawn.add(key);
  }
  assert.ok(drawn.size > 60, `${drawn.size} of 100`);
});

test('RENAME, RENAMENX and COPY behave as in Redis', () => {
  const kv = new TestMachine();
  const lines: [string, unknown][] = [
    ['MSET a 1 b 2', 'OK'],
    ['RENAME none x', 'ERR no such key'],
    ['RENAMENX none none', 'ERR no such key'],
    ['RENAME a a', 'OK'],
    ['RENAMENX a a', 0],
    ['RENAMENX a b', 0],
    ['RENAMENX a c', 1],
    ['RENAME c b', 'OK'],
    ['MGET a b c', [null, '1', null]],
    ['COPY b b', 'ERR source and destination objects are the same'],
    ['COPY b d', 1],
    ['SET b 9', 'OK'],
    ['COPY b d', 0],
    ['COPY b d DB 0 REPLACE', 1],
    ['GET d', '9'],
    ['COPY b d DB 1', 'ERR DB index is out of range'],
    ['COPY none none', 'ERR source and destination objects are the same'],
    ['COPY none d', 0],
    ['DBSIZE', 2],
  ];
  for (const [line, reply] of lines) assert.deepEqual(kv.plain(line), reply, line);
});

test('TTL and similar commands distinguish a key without a TTL from a missing key', () => {
  const kv = new TestMachine();
  kv.run('SET k v');
  for (const name of ['TTL', 'PTTL', 'EXPIRETIME', 'PEXPIRETIME']) {
    assert.equal(kv.plain(`${name} k`), -1);
    assert.equal(kv.plain(`${name} none`), -2);
  }
  assert.equal(kv.plain('TYPE k'), 'string');
  assert.equal(kv.plain('TYPE none'), 'none');
});

test('a renamed or copied key has its own expiry time, not that of the key that it replaces', () => {
  for (const value of ["SET a 'x'", 'RPUSH a x']) {
    for (const command of ['RENAME a b', 'COPY a b REPLACE']) {
      for (const [own, other] of [
        [0, 0],
        [0, 9000],
        [5000, 0],
        [5000, 9000],
      ] as const) {
        const kv = new TestMachine({}, machineOfLevel(7));
        for (const words of [value, 'SET b y']) kv.run(words);
        if (own > 0) kv.run(`PEXPIRE a ${own}`);
        if (other > 0) kv.run(`PEXPIRE b ${other}`);
        kv.run(command);
        assert.equal(kv.plain('PTTL b'), own === 0 ? -1 : own, `${value}, ${command}, ${other}`);
      }
    }
  }
});
