import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import { defaultLimits } from '../../src/base/limits.ts';
import { slow } from '../amount.ts';
import { backupOf } from '../backup/backup-file.ts';
import { type Answer, FakeServer } from '../cli/fake-server.ts';
import { answerOf, newKv } from '../cli/test-machine-server.ts';
import type { TestMachine } from '../kv/test-machine.ts';
import { dryRun, fileOf, importInto, latin1, runImport, text } from './importing.ts';

/* An import either stores exactly what its source has, or says what it has left out. */

const lines = (...objects: readonly (object | string)[]): string =>
  objects.map((one) => `${typeof one === 'string' ? one : JSON.stringify(one)}\n`).join('');

const many = (count: number): string[] => Array.from({ length: count }, (_, i) => `e${i}`);

/** Longer than the test's server allows. */
const TOO_LONG = 'x'.repeat(10_001);

/** A listpack. @param entries each with its encoding and its back length */
function listpack(entries: readonly string[], count = entries.length): string {
  const header = Buffer.alloc(6);
  header.writeUInt32LE(7 + entries.join('').length);
  header.writeUInt16LE(count, 4);
  return `${header.toString('latin1')}${entries.join('')}\xff`;
}

const short = (value: string): string =>
  String.fromCharCode(0x80 + value.length) + value + String.fromCharCode(1 + value.length);

function long(value: string, backLength: string): string {
  const head = Buffer.of(0xf0, 0, 0, 0, 0);
  head.writeUInt32LE(value.length, 1);
  return head.toString('latin1') + value + backLength;
}

const listFile = (packed: string): Buffer => fileOf(`\x12${text('k')}\x01\x02${text(packed)}`);

async function importThrough(answer: Answer, input: string | Buffer, ...flags: string[]) {
  const server = await FakeServer.listen(answer);
  try {
    return await runImport(input, '--connect', server.address, '--timeout=120s', ...flags);
  } finally {
    await server.close();
  }
}

/** Answers like a node that has these limits. */
function withValueBytesMax(kv: TestMachine, bytes: number): Answer {
  const words = ['key-bytes-max', 8192, 'value-bytes-max', bytes, 'entry-bytes-max', 3 * 2 ** 20];
  const limits = `*6\r\n${words.map((word) => `$${`${word}`.length}\r\n${word}\r\n`).join('')}`;
  return (args) => (args[0] === 'CONFIG' ? limits : answerOf(kv)(args));
}

describe('a collection that is left out with --skip', () => {
  const list = (elements: readonly string[], more = {}) => ({ key: 'k', list: elements, ...more });
  const [first, last] = [list(['a'], { more: true }), list(['z'])];
  const inputs: Readonly<Record<string, string | Buffer>> = {
    'a long element in its first line': lines(list([TOO_LONG], { more: true }), last),
    'a long element in the middle': lines(first, list([TOO_LONG], { more: true }), first, last),
    'a long element in a packed list': listFile(
      listpack([long(TOO_LONG, '\x4e\x96'), ...many(2500).map(short)]),
    ),
    'an invalid first line': lines(list(['a'], { more: true, ttl: 5 }), last),
    'a first line that is cut off': lines('{"key":"k","list":["a","b', last),
    'an unreadable line in the middle': lines(first, '\0\0\0', last),
    'no first line': lines(list(['b'], { offset: 1, more: true }), list(['z'], { offset: 2 })),
    'a missing line': lines(first, list(['z'], { offset: 2 })),
    'lines of different types': lines(first, { key: 'k', set: ['z'] }),
    'a score that is not a number': lines(
      { key: 'k', zset: { a: '1' }, more: true },
      { key: 'k', zset: { b: 'much' }, more: true },
      { key: 'k', zset: { c: '3' } },
    ),
    'entries in the wrong order': lines({
      key: 'k',
      stream: ['2-0', '1-0'].map((id) => ['XADD', id, 'f', 'v']),
    }),
  };
  for (const [name, input] of Object.entries(inputs)) {
    it(`keeps its old value if it has ${name}`, { skip: slow }, async () => {
      const kv = newKv();
      kv.run('SET k old');
      const skipped = await importInto(kv, input, '--skip');
      assert.equal(skipped.code, 0, skipped.err);
      assert.match(skipped.err, /^0 keys set, \d left out$/m);
      assert.equal((await importInto(kv, input)).code, 1);
      assert.deepEqual([kv.plain('KEYS *'), kv.plain('GET k')], [['k'], 'old']);
      if (!name.includes('long')) assert.equal((await dryRun(input)).code, 1);
    });
  }

  it("doesn't take a later value of the same key with it", async () => {
    const kv = newKv();
    const other = { key: 'other', set: ['a', 'a'] };
    const input = lines(list([TOO_LONG], { more: true }), other, last, list(['new']));
    assert.match((await importInto(kv, input, '--skip')).err, /^2 keys set, 1 left out$/m);
    assert.deepEqual(kv.plain('LRANGE k 0 -1'), ['new']);
  });
});

describe('the temporary key of a large collection', () => {
  const chunks = (key: string) => [
    { key, list: ['a'], more: true },
    { key, list: ['b'] },
  ];

  /** Imports a list in two chunks, and returns the key under which it was built. */
  async function temporaryKeyOf(key: string, answer: Answer): Promise<string> {
    let temporary = '';
    const watching: Answer = (args) => {
      if (args[0] === 'EVAL') temporary ||= args[3]!;
      return answer(args);
    };
    const { code, err } = await importThrough(watching, lines(...chunks(key)));
    assert.equal(code, 0, err);
    return temporary;
  }

  it('replaces no key of the target or the source, even one that an earlier import has left', async () => {
    const earlier = await temporaryKeyOf('k', answerOf(newKv()));
    for (const key of ['k:unfinished-import', earlier]) {
      for (const isInSource of [false, true]) {
        const kv = newKv();
        if (!isInSource) kv.run(`RPUSH ${key} mine`);
        const input = lines(...(isInSource ? [{ key, list: ['mine'] }] : []), ...chunks('k'));
        assert.equal((await importInto(kv, input)).code, 0);
        assert.deepEqual(kv.plain(`LRANGE ${key} 0 -1`), ['mine']);
        assert.deepEqual([kv.plain('LRANGE k 0 -1'), kv.plain('DBSIZE')], [['a', 'b'], 2]);
      }
    }
  });

  it('starts like the key, has a fixed end, and fits even if the user may not read the limit', async () => {
    for (const length of [5, defaultLimits.keyBytesMax - 20, defaultLimits.keyBytesMax]) {
      for (const tellsLimits of [true, false]) {
        const answer = withValueBytesMax(newKv(), 10_000);
        const temporary = await temporaryKeyOf('app:'.padEnd(length, 'k'), (args) =>
          ['CONFIG', 'STATUS'].includes(args[0]!) && !tellsLimits ? '-NOPERM no\r\n' : answer(args),
        );
        assert.match(temporary, /^app:k+:[0-9a-f]{12}:unfinished-import$/);
        assert.ok(temporary.length <= defaultLimits.keyBytesMax);
      }
    }
  });
});

it('a small collection needs no temporary key on DKVS, even if the user may not ask about nodes', async () => {
  const answer = answerOf(newKv());
  const keys: string[] = [];
  const limited: Answer = (args) => {
    if (args[0] === 'EVAL') keys.push(args[3]!);
    return ['CONFIG', 'STATUS'].includes(args[0]!) ? '-NOPERM no\r\n' : answer(args);
  };
  const { code } = await importThrough(limited, lines({ key: 'k', list: ['a'] }));
  assert.deepEqual([code, keys], [0, ['k']]);
});

it('an import stores a score of -0 as 0, as ZADD does', async () => {
  const kv = newKv();
  kv.run('ZADD added -0 m');
  assert.equal((await importInto(kv, lines({ key: 'imported', zset: { m: '-0' } }))).code, 0);
  for (const key of ['added', 'imported']) assert.equal(kv.plain(`ZSCORE ${key} m`), 0);
});

describe('the count that a source states', () => {
  it('is compared with the elements of a packed collection', async () => {
    const { code, err } = await dryRun(listFile(listpack(['a', 'b'].map(short), 3)));
    assert.equal(code, 1);
    assert.match(err, /a packed collection has 2 elements, but says that it has 3 \(key "/);
    const early = await dryRun(listFile(listpack([short('a'), '\xff', short('b')], 0xffff)));
    assert.match(early.err, /a packed collection is corrupt/);
  });

  it('is compared with what the cluster has stored, even with --skip', async () => {
    const kv = newKv();
    const twice = fileOf(`\x02${text('k')}\x02${text('a')}${text('a')}`);
    const { code, err } = await importInto(kv, twice, '--skip');
    assert.deepEqual([code, kv.plain('DBSIZE')], [1, 0]);
    assert.match(err, /key "k": it has 1 elements instead of 2/);
  });

  for (const type of ['list', 'set']) {
    it(`shows that another client has deleted an unfinished ${type}`, async () => {
      const chunk = (element: string, more: boolean) => ({ key: 'k', [type]: [element], more });
      for (const before of [2, 3, 4]) {
        const kv = newKv();
        kv.run('SET k old');
        let scripts = 0;
        const deleting: Answer = (args) => {
          if (args[0] === 'EVAL' && ++scripts === before)
            kv.run(`DEL ${kv.plain('KEYS k:*:unfinished-import')}`);
          return answerOf(kv)(args);
        };
        const input = lines(chunk('a', true), chunk('b', true), chunk('c', false));
        const { code, err } = await importThrough(deleting, input);
        assert.deepEqual([code, kv.plain('KEYS *'), kv.plain('GET k')], [1, ['k'], 'old']);
        assert.match(err, /it has \d elements instead of \d/);
      }
    });
  }

  it('is right if every command has to be retried', async () => {
    const kv = newKv();
    let scripts = 0;
    const forgetful: Answer = (args) => {
      const reply = answerOf(kv)(args);
      return args[0] === 'EVAL' && scripts++ % 2 === 0 ? '-UNKNOWN not in time\r\n' : reply;
    };
    const add = (id: string) => ['XADD', id, 'f', 'v'];
    for (const [type, count, first, second] of [
      ['list', 'LLEN', ['a'], ['a', 'a']],
      ['stream', 'XLEN', [add('1')], [add('2'), add('3'), ['XGROUP', 'CREATE', 'g', '0']]],
    ] as const) {
      const input = lines({ key: 'k', [type]: first, more: true }, { key: 'k', [type]: second });
      assert.equal((await importThrough(forgetful, input)).err, '1 key set\n');
      assert.equal(kv.plain(`${count} k`), 3);
    }
  });
});

describe('an RDB file', () => {
  it('may have back lengths with a leading zero, or without', { skip: slow }, async () => {
    for (const [entryBytes, backLength] of [
      [16_383, '\x7f\xff'],
      [16_383, '\x00\xff\xff'],
      [2_097_151, '\x7f\xff\xff'],
      [2_097_151, '\x00\xff\xff\xff'],
    ] as const) {
      const kv = newKv({ valueBytesMax: 2 ** 21 });
      const value = 'x'.repeat(entryBytes - 5);
      const file = listFile(listpack([long(value, backLength), short('b'), short('c')]));
      const { err } = await importThrough(withValueBytesMax(kv, 2 ** 21), file);
      assert.equal(err, '1 key set\n');
      assert.deepEqual(kv.plain('LRANGE k 0 -1'), [value, 'b', 'c']);
    }
  });

  /** Of Redis 8.8: a consumer has read three entries, and released two with XNACK FAIL and FATAL. */
  const released = Buffer.from(
    'UkVESVMwMDE0+glyZWRpcy12ZXIFOC44LjD6CnJlZGlzLWJpdHPAQPoFY3RpbWXC9u0va/oIdXNlZC1tZW3CuMcNAPoI' +
      'YW9mLWJhc2XAAP4A+wEAGwFzARAAAAAAAAAAAQAAAAAAAAABMDAAAAAUAAMBAAEBAYFhAgABAgEAAQABAQEEAQIBAQEA' +
      'AQIBBAECAQIBAAEDAQQB/wMDAQEBAAADAQFnAwEDAwAAAAAAAAABAAAAAAAAAAEAAAAAAAAAAAEAAAAAAAAAAgAAAAAA' +
      'AAABAAAAAAAAAACBf/////////8AAAAAAAAAAwAAAAAAAAABhYo5s6IBAAABAQFjhYo5s6IBAACFijmzogEAAAEAAAAA' +
      'AAAAAwAAAAAAAAABAgAAAAAAAAABAAAAAAAAAAEAAAAAAAAAAgAAAAAAAAABQGRAZAAAAP8QBSbH/VmOEw==',
    'base64',
  );

  it('keeps entries pending that were released with XNACK', async () => {
    const kv = newKv();
    kv.clockMs = 1_000_000;
    assert.match((await importInto(kv, released)).err, /^note: .*\n1 key set\n$/);
    assert.deepEqual(kv.plain('XPENDING s g - + 9'), [
      ['1-1', '', 1_000_000, 1],
      ['2-1', '', 1_000_000, Number.MAX_SAFE_INTEGER],
      ['3-1', 'c', 0, 1],
    ]);
    assert.deepEqual(kv.plain('XAUTOCLAIM s g other 60000 0 JUSTID'), ['0-0', ['1-1', '2-1'], []]);
  });

  it('has the entries that exist, if the length of its stream is wrong', async () => {
    for (const length of ['\x02', '\x04']) {
      const wrong = released
        .toString('latin1')
        .replace('\xff\x03\x03\x01', `\xff${length}\x03\x01`);
      assert.notEqual(wrong, released.toString('latin1'));
      const kv = newKv();
      const { code, err } = await importInto(kv, latin1(`${wrong.slice(0, -8)}${'\0'.repeat(8)}`));
      assert.deepEqual([code, kv.plain('XLEN s')], [0, 3], err);
    }
  });

  it('is imported only with --skip if it is the base of an append-only directory', async () => {
    const kv = newKv();
    const file = fileOf(`\xfa${text('aof-base')}\xc0\x01`, `\x00${text('k')}${text('old')}`);
    const { code, err } = await importInto(kv, file);
    assert.deepEqual([code, kv.plain('DBSIZE')], [1, 0]);
    assert.match(err, /later changes: this is the base file of an append-only directory/);
    assert.match((await importInto(kv, file, '--skip')).err, /^1 key set, 1 left out$/m);
  });

  it('may end with the mark of a transfer, but with nothing else', async () => {
    const followedBy = (rest: string) => dryRun(Buffer.concat([released, latin1(rest)]));
    assert.equal((await followedBy('0a'.repeat(20))).code, 0);
    assert.match((await followedBy(`${'0a'.repeat(20)}*`)).err, /left out: later changes/);
    assert.match((await followedBy('REDIS0011')).err, /left out: a second RDB file/);
  });

  it('says that it is from one node of a Valkey cluster', async () => {
    const slot = (sizes: string) => `\xfa${text('slot-info')}${text(sizes)}`;
    const { err } = await dryRun(fileOf(slot('1,1,0'), slot('2,1,0')));
    assert.match(err, /^warning: the file is from one node of a Redis Cluster.*\n0 keys/);
  });

  it('says that it is from one node of a cluster', async () => {
    const { err } = await dryRun(fileOf('\xf4\x01\x01\x00', '\xf4\x02\x01\x00'));
    assert.match(err, /^warning: the file is from one node of a Redis Cluster.*\n0 keys/);
  });
});

describe('--dry-run', () => {
  const { keyBytesMax } = defaultLimits;
  const fields = (count: number) => Array.from({ length: count }, () => ['f', '']).flat();
  const entry = (id: number, count: number) => ['XADD', `${id}-1`, ...fields(count)];
  const inputs: Readonly<Record<string, readonly [passes: boolean, ...object[]]>> = {
    'a large collection with the longest key': [
      true,
      { key: 'k'.repeat(keyBytesMax), list: ['a'], more: true },
      { key: 'k'.repeat(keyBytesMax), list: ['b'] },
    ],
    'a line with more elements than a command takes': [true, { key: 'k', list: many(70_000) }],
    'a line with more bytes than a command takes': [
      true,
      { key: 'k', list: many(350).map((start) => start.padEnd(10_000)) },
    ],
    'entries with many short fields': [
      true,
      { key: 'k', stream: many(500).map((_, i) => entry(i + 1, 70)) },
    ],
    'an entry with thousands of fields': [true, { key: 'k', stream: [entry(1, 4100)] }],
    'a field that expires too late': [
      false,
      { key: 'k', hash: { f: 'v' }, fieldsExpireAtMs: { f: 2 ** 50 } },
    ],
    'a claim without its group': [false, { key: 'k', stream: [['XCLAIM', 'g', 'c', '0', '1']] }],
    'a collection without its end': [false, { key: 'k', list: ['a'], more: true }],
  };
  for (const [name, [passes, ...objects]] of Object.entries(inputs)) {
    it(`agrees with the import about ${name}`, { skip: slow }, async () => {
      const input = lines(...objects);
      // This node has the limits of the last release.
      const answer = answerOf(newKv({ entryBytesMax: 3 * 2 ** 20 }));
      const node: Answer = (args) => (args.length > 65_536 ? '-ERR too many\r\n' : answer(args));
      const [tried, imported] = [await dryRun(input), await importThrough(node, input)];
      assert.deepEqual([tried.code === 0, imported.code === 0], [passes, passes], imported.err);
    });
  }

  it('takes the limits from the cluster that --connect names, and writes nothing', async () => {
    const kv = newKv();
    const input = lines({ key: 'a', value: 'v' }, { key: 'k', value: TOO_LONG });
    assert.equal((await dryRun(input)).code, 0);
    const { code, err } = await importInto(kv, input, '--dry-run');
    assert.deepEqual([code, kv.plain('DBSIZE')], [1, 0]);
    assert.match(err, /line 2: a value has 10001 bytes; the limit is 10000/);
  });
});

it('an import refuses a file of another kind, even with --skip', async () => {
  const tar = `${'dump.rdb'.padEnd(257, '\0')}ustar\0`;
  for (const [file, what] of [
    [latin1('PK\x03\x04\x14\x00\x00\x00\x08\x00\xff'), /not UTF-8 text\n.*reads an RDB file/],
    [gzipSync(latin1(tar)), /not UTF-8 text/],
    [backupOf([['a', 'b']]), /is a backup of DKVS\n.*dkvs export --from - \| dkvs import/],
    [latin1('#TS:1700000000\r\n*2\r\n$6\r\nSELECT\r\n'), /no line of the input has a key/],
    [latin1('file appendonly.aof.1.base.rdb seq 1 type b\n'), /no line of the input has a key/],
  ] as const) {
    const { code, err } = await importInto(newKv(), file, '--skip');
    assert.equal(code, 2);
    assert.match(err, what);
  }
});

it('an import of a directory says what to import instead', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-import-'));
  assert.match((await dryRun('', directory)).err, /is a directory\n.*name an RDB file/);
  writeFileSync(join(directory, 'appendonly.aof.manifest'), '');
  const { code, err } = await dryRun('', directory);
  assert.equal(code, 2);
  assert.match(err, /is an append-only directory of Redis\n.*run SAVE in Redis/);
});
