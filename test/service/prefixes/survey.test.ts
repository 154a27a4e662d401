import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { byteString, hex } from '../../../src/base/bytes/bytes.ts';
import { Prng } from '../../../src/base/prng.ts';
import { growingRows, totalOf } from '../../../src/protocol/prefixes.ts';
import { KeyMemo } from '../../../src/service/prefixes/key-memo.ts';
import { BRANCHES_MAX, NameTree } from '../../../src/service/prefixes/name-tree.ts';
import { slow } from '../../amount.ts';
import { Surveyed } from './surveyed.ts';

/** Makers of ids, as programs have them. */
function idsFrom(random: Prng) {
  const encoded = (bytes: number, as: BufferEncoding) =>
    Buffer.from(random.bytes(bytes)).toString(as);
  const from = (alphabet: string, length: number) =>
    Array.from({ length }, () => alphabet[random.below(alphabet.length)]).join('');
  return {
    number: (i: number) => `${i}`,
    uuid: () => hex(random.bytes(16)).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
    sha: () => hex(random.bytes(20)),
    shortHex: (i: number) => hex(random.bytes(2)) + i.toString(16).padStart(4, '0'),
    base64: () => encoded(32, 'base64'),
    base64url: () => encoded(16, 'base64url'),
    ulid: () => `01${from('0123456789ABCDEFGHJKMNPQRSTVWXYZ', 24)}`,
    base36: () => from('0123456789abcdefghijklmnopqrstuvwxyz', 12),
    word: () => from('abcdefghijklmnopqrstuvwxyz', 7),
    binary: () => byteString(random.bytes(16)),
  };
}
const newIds = () => idsFrom(new Prng(1));

describe('the patterns of a survey', () => {
  for (const [kind, id] of Object.entries(newIds()))
    it(`have one row for ids of the kind ${kind}`, { skip: kind !== 'uuid' && slow }, () => {
      const keys = new Surveyed()
        .fill(2000, (i) => `app:session:${id(i)}`)
        .fill(500, (i) => `app:token:${id(i)}`);
      assert.deepEqual(keys.patterns(), ['app:session:* 2000', 'app:token:* 500']);
    });

  for (const kind of ['number', 'uuid', 'sha', 'word'] as const)
    it(`go on after an id of the kind ${kind}`, () => {
      const ids = Array.from({ length: 300 }, (_, i) => i).map(newIds()[kind]);
      const keys = new Surveyed();
      for (const part of ['cart', 'profile']) keys.fill(300, (i) => `user:${ids[i]}:${part}`);
      assert.deepEqual(keys.patterns(), ['user:*:cart 300', 'user:*:profile 300']);
    });

  for (const mark of ['/', '.', '_', '-', '|', '#', '::', ' '])
    it(`follow the separator "${mark}"`, () => {
      const { uuid } = newIds();
      const keys = new Surveyed()
        .fill(40, (i) => ['shop', 'order', i].join(mark))
        .fill(30, () => ['shop', 'user', uuid(), 'cart'].join(mark));
      const expected = ['shop order * 40', 'shop user * cart 30'];
      assert.deepEqual(
        keys.patterns(),
        expected.map((line) => line.replace(/ (?!\d)/g, mark)),
      );
    });

  it('fit the names of common programs', () => {
    const { base64url, binary, sha } = newIds();
    const keys = new Surveyed()
      .fill(50, () => `:1:django.contrib.sessions.cache${sha()}`)
      .fill(50, (i) => `{user${1000 + i}}.following`)
      .fill(50, (i) => `key${i}`)
      .fill(50, () => `laravel_cache_${base64url()}`)
      .fill(50, (i) => `limit:10.0.${i}.7`)
      .fill(50, () => `\x01${binary()}`)
      .fill(20, (i) => `app1:${i}`)
      .fill(30, (i) => `app2:${i}`)
      .fill(50, (i) => `${Buffer.from('größe').toString('latin1')}:${i}`)
      .fill(1, () => 'config');
    assert.deepEqual(keys.patterns(), [
      '\x01* 50',
      ':*:django.contrib.sessions.* 50',
      'app1:* 20',
      'app2:* 30',
      'config 1',
      'gr\xc3\xb6\xc3\x9fe:* 50',
      'key* 50',
      'laravel_cache_* 50',
      'limit:*.*.*.* 50',
      '{user*}.following 50',
    ]);
  });

  it('take no word that a few random ids share for a pattern', () => {
    const { sha } = newIds();
    const keys = new Surveyed()
      .fill(600, () => `cache_${sha()}`)
      .fill(40, (i) => `cache_${sha()}_${i < 2 ? 'word' : i}`);
    assert.deepEqual(keys.patterns(), ['cache_* 640']);
  });

  it('keep a large tenant apart from many small ones', () => {
    const { word } = newIds();
    const tenants = Array.from({ length: 60 }, word);
    const keys = new Surveyed()
      .fill(300, (i) => `${tenants[i % 60]}:mail:${i}`)
      .fill(100, (i) => `acme:mail:${i}`);
    assert.deepEqual(keys.patterns(), ['*:mail:* 300', 'acme:mail:* 100']);
  });

  it('show a large key alone, and small ones together', () => {
    const keys = new Surveyed()
      .fill(5, (i) => `cache:${'vwxyz'[i]}`, 1000)
      .fill(5, (i) => `queue:${'vwxyz'[i]}`)
      .fill(1, () => 'queue:mail', 5000);
    assert.deepEqual(keys.patterns(), ['cache:* 5', 'queue:* (rest) 5', 'queue:mail 1']);
  });

  it('are merged until the rows fit', () => {
    const keys = new Surveyed().fill(100, (i) => `big:${i}`, 1000);
    for (const name of 'one two three four five six'.split(' '))
      keys.fill(20, (i) => `app:${name}:${i}`);
    assert.deepEqual(keys.patterns({ rows: 2 }), ['app:* 120', 'big:* 100']);
    assert.equal(keys.patterns({ rows: 7 }).length, 7);
  });

  it('need bounded memory, whatever the names are', { skip: slow }, () => {
    const random = new Prng(2);
    const tree = new NameTree();
    const part = () =>
      `${'ghijk'[random.below(5)]!.repeat(1 + random.below(4))}${':/._'[random.below(4)]}`;
    const name = () => Array.from({ length: 12 }, part).join('');
    const size = () => [...tree.databases.values()].flatMap(({ all }) => all.slice(1)).length;
    for (let i = 0; i < 20_000; i++) tree.learn(i % 2, i % 50 ? name() : `known:${i}`, 100);
    Array.from(tree.settle());
    assert.ok(size() <= BRANCHES_MAX && size() === tree.size, `${size()} and ${tree.size}`);
    const names = Array.from({ length: 20_000 }, name);
    const branches = names.map((one) => tree.branchOf(0, one));
    assert.equal(size(), 2 * BRANCHES_MAX);
    assert.ok(names.every((one, i) => tree.branchOf(0, one) === branches[i]));
    assert.equal(tree.branchOf(0, 'known:1').part, 'known:');
  });
});

describe('the figures of a survey', () => {
  it('add up to the size of the data, for any names and any number of rows', { skip: slow }, () => {
    const random = new Prng(3);
    const pieces = [
      '',
      'a',
      'user',
      '7',
      '*',
      ':',
      '::',
      '/',
      '\0',
      '\xff',
      '\xc3\xa4',
      'x'.repeat(300),
    ];
    const keys = new Surveyed();
    for (const database of [0, 2, 15]) {
      keys.database = database;
      const name = () =>
        Array.from({ length: random.below(9) }, () => pieces[random.below(12)]).join('');
      keys.fill(2000, name).fill(500, name, 50, true);
      for (let i = 0; i < 500; i++) keys.run(`RPUSH list ${'x'.repeat(100)}`);
    }
    const { dataBytes, expiry, size } = keys.machine;
    for (const rows of [1, 20, 200]) {
      const report = keys.survey({ rows });
      const total = totalOf(report.rows);
      assert.deepEqual(
        [total.bytes, total.keys, total.keysWithoutTtl],
        [dataBytes, size, size - expiry.keys],
      );
      assert.ok(report.rows.length <= rows + 3);
      for (const { largestKey, pattern } of report.rows) {
        const form = pattern.replace(
          /[^*]/gs,
          (char) => `\\x${hex(Uint8Array.of(char.charCodeAt(0)))}`,
        );
        const isCut = largestKey!.key.length === 200;
        if (!isCut)
          assert.match(largestKey!.key, new RegExp(`^${form.replaceAll('*', '.*')}$`, 's'));
      }
    }
  });

  it('have a rare prefix that the sample of very many keys misses', { skip: slow }, () => {
    const keys = new Surveyed()
      .fill(3, (i) => `rare:${i}`)
      .fill(60_000, (i) => `user:${i}:cart`, 1);
    assert.deepEqual(keys.patterns({ between() {} }), ['rare:* 3', 'user:*:cart 60000']);
  });

  it('count each lasting key once while others come and go', () => {
    const keys = new Surveyed().fill(1500, (i) => `${i % 2 ? 'stays' : 'goes'}:${i}`);
    let step = 0;
    const meanwhile = () => {
      keys.fill(100, (i) => `comes:${step}:${i}`).fill(10, (i) => `stays:${2 * i + 1}`, ++step);
      for (let i = 0; i < 50; i++) keys.run(`DEL goes:${2 * (50 * step + i)}`);
    };
    assert.ok(keys.patterns({ meanwhile }).includes('stays:* 750'));
    assert.ok(step > 4);
  });

  it('show slow growth beside a busy cache, and beside far larger prefixes', { skip: slow }, () => {
    const { uuid } = newIds();
    const keys = new Surveyed();
    for (const name of 'one two three four five six'.split(' '))
      keys.fill(300, (i) => `${name}:${i}`, 500);
    const cache = (bytes: number) => keys.fill(5, (i) => `cache:${'vwxyz'[i]}`, bytes);
    cache(10_000).database = 2;
    keys
      .fill(500, () => `myapp:session:${uuid()}`, 100, true)
      .fill(2, () => `myapp:idempotency:${uuid()}`);
    const between = (pause: number) => {
      keys.database = 0;
      cache([30_000, 5000, 40_000, 50_000][pause - 1]!).fill(
        200,
        () => `warming:${uuid()}`,
        500,
        true,
      );
      keys.database = 2;
      if (pause % 2 === 0) keys.fill(1, () => `myapp:idempotency:${uuid()}`);
    };
    const { durationMs, rows } = keys.survey({ between, rows: 5 });
    const growing = growingRows(rows);
    assert.deepEqual(
      growing.map(({ database, pattern }) => `${database} ${pattern}`),
      ['2 myapp:idempotency:*', '0 warming:*'],
    );
    const bytes = 2 * (64 + 18 + 36 + 10);
    assert.deepEqual(
      [durationMs, growing[0]!.growth],
      [4000, { bytes, keys: 2, bytesWithoutTtl: bytes, keysWithoutTtl: 2, isSteady: true }],
    );
  });

  it('show a list that grows among its equals, and a database that was empty', () => {
    const keys = new Surveyed();
    for (const name of ['mail', 'sms', 'push']) keys.run(`RPUSH queue:${name} ${'x'.repeat(500)}`);
    const between = (pause: number) => {
      keys.database = 0;
      keys.run('RPUSH queue:sms job');
      keys.database = 1;
      keys.fill(2, (i) => `new:${pause}${i}`, 1, true);
    };
    assert.deepEqual(
      growingRows(keys.survey({ between }).rows).map(({ pattern }) => pattern),
      ['queue:sms', 'new:*'],
    );
  });

  it('are the same whether or not there are keys that the user may not read', () => {
    const reportWith = (hidden: number) => {
      const keys = new Surveyed();
      keys.run('ACL SETUSER shop on nopass %R~shop:*:open %R~cart:* %W~drop:* +prefixes +select|1');
      for (const database of [0, 1, 2]) {
        keys.database = database;
        for (const name of ['shop:#:open', 'cart:#'])
          keys.fill(database === 2 ? hidden : 9, (i) => name.replace('#', `${i}`));
        for (const name of ['shop:#:secret', 'drop:#', 'secret#'])
          keys.fill(hidden, (i) => name.replace('#', `${i}`), 100);
      }
      return keys.survey({ user: 'shop' });
    };
    const report = reportWith(30);
    assert.deepEqual(report, reportWith(0));
    assert.deepEqual(
      [totalOf(report.rows).keys, report.hasAllKeys, report.hiddenDatabases[0]],
      [36, false, 2],
    );
  });
});

describe('the memo of a survey', () => {
  for (const chunks of [0, 2, 100])
    it(`has the numbers of the newest keys, as far as ${chunks} chunks hold them`, () => {
      const random = new Prng(4);
      const memo = new KeyMemo({ chunks });
      let serial = 2 ** 45;
      const keys = Array.from({ length: 5000 }, (_, i) => {
        serial -= i % 2000 === 1999 ? 2 ** 33 : 1 + random.below(2 ** (i % 18));
        return { serial, value: i % 7 === 0 ? -1 : random.below(2 ** 14) };
      });
      const added = keys.filter(({ value }) => value >= 0);
      for (const key of added) memo.add(key.serial, key.value);
      for (const share of [1, 0.5, 0.002]) {
        memo.rewind();
        for (const [i, key] of keys.entries()) {
          const isHeld = chunks === 100 || (chunks === 2 && i < 1999);
          if (random.chance(share)) assert.equal(memo.find(key.serial), isHeld ? key.value : -1);
        }
      }
    });
});
