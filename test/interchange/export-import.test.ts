import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, describe, it } from 'node:test';
import { integer, type Reply } from '../../src/base/replies/reply.ts';
import { main } from '../../src/cli/main.ts';
import { decodeLine, type ExportedKey, encodeLine } from '../../src/interchange/json-lines.ts';
import { slow } from '../amount.ts';
import { backupOf, backupOfMachine } from '../backup/backup-file.ts';
import { FakeIo } from '../cli/fake-io.ts';
import { type Answer, FakeServer, keyspace } from '../cli/fake-server.ts';
import { type DkvsResult, runDkvs } from '../cli/run-dkvs.ts';
import { newKv, serveTold } from '../cli/test-machine-server.ts';
import { fc } from '../properties.ts';

const root = mkdtempSync(join(tmpdir(), 'dkvs-export-'));
after(() => rmSync(root, { recursive: true, force: true }));

import { unmarked } from './export-lines.ts';

const latin1 = (text: string): string => Buffer.from(text).toString('latin1');
const pairs = [
  ['greeting', 'hello'],
  ['__proto__', ''],
  [latin1('Grüße'), latin1('"\n\u2028😀')],
  ['\xff\x00', 'plain'],
  ['half', '\xed\xa0\x80'],
] as const;
const LINES = [
  '{"key":"greeting","value":"hello"}',
  '{"key":"__proto__","value":""}',
  '{"key":"Grüße","value":"\\"\\n\u2028😀"}',
  '{"key64":"/wA=","value":"plain"}',
  '{"key":"half","value64":"7aCA"}',
  '',
].join('\n');
const backup = join(root, 'b');
writeFileSync(backup, backupOf(pairs));

async function importInto(
  answer: Answer,
  lines: string,
  ...flags: string[]
): Promise<DkvsResult & { sent: readonly string[][] }> {
  const server = await FakeServer.listen(answer);
  try {
    const ran = await runDkvs(['import', '--connect', server.address, ...flags], { stdin: lines });
    return { ...ran, sent: server.received.filter(([name]) => name === 'SET') };
  } finally {
    await server.close();
  }
}

const line = (key: string, value: string) => `{"key":"${key}","value":"${value}"}\n`;

describe('dkvs export', () => {
  it('prints the keys of a backup as JSON lines in creation order', async () => {
    const { code, out, err } = await runDkvs(['export', '--from', backup]);
    assert.equal(code, 0, err);
    assert.equal(unmarked(out), LINES);
    const file = join(root, 'lines');
    const into = await runDkvs(['export', file, '--from', backup]);
    assert.equal(into.err, `${file}: 5 keys\n`);
    assert.equal(unmarked(readFileSync(file, 'utf8')), LINES);
    const again = await runDkvs(['export', file, '--from', backup]);
    assert.equal(again.code, 2);
    assert.match(again.err, /lines already exists\n {2}name another file, or add --force/);
    assert.equal((await runDkvs(['export', file, '--from', backup, '--force'])).code, 0);
  });

  it('says that it writes JSON lines if the name promises a different format', async () => {
    const file = join(root, 'out.csv');
    const { code, err } = await runDkvs(['export', file, '--from', backup]);
    assert.deepEqual([code, unmarked(readFileSync(file, 'utf8'))], [0, LINES]);
    assert.match(err, /out.csv has uncompressed JSON lines/);
  });

  it('prints nothing from a corrupt backup, and leaves no file', async () => {
    const bytes = Uint8Array.from(readFileSync(backup));
    bytes[bytes.length - 40]! ^= 1;
    const bad = join(root, 'bad');
    writeFileSync(bad, bytes);
    const { code, out, err } = await runDkvs(['export', '--from', bad]);
    assert.deepEqual([code, out], [1, '']);
    assert.match(err, /is not an intact backup: block 0 is corrupt/);
    const file = join(root, 'none');
    assert.equal((await runDkvs(['export', file, '--from', bad])).code, 1);
    const fragments = readdirSync(dirname(file)).filter((name) => name.endsWith('.part'));
    assert.deepEqual([existsSync(file), fragments], [false, []]);
  });
});

describe('a line of an export', () => {
  it('decodes to the same key and value, whatever their bytes', async () => {
    const odd = fc.constantFrom('a', '"', '\\', '\n', '\0', 'ü', '\u2028', '\ufeff', '😀');
    const field = fc.oneof(
      fc.uint8Array({ minLength: 1, maxLength: 12 }),
      fc.array(odd, { minLength: 1, maxLength: 8 }).map((text) => Buffer.from(text.join(''))),
    );
    const time = fc.maxSafeInteger().filter((ms) => ms > 0);
    await fc.assert(
      fc.property(field, field, fc.option(time), (key, value, expiresAtMs) => {
        const plain = (bytes: Uint8Array) => Uint8Array.from(bytes);
        const element = [plain(key), plain(value)] as const;
        const hasMore = value.length % 2 === 0;
        const expiries = hasMore ? [{ field: plain(key), expiresAtMs: 5 }] : [];
        for (const content of [
          { type: 'string', value: plain(value) },
          { type: 'hash', elements: [element], expiries, hasMore },
          { type: 'set', elements: element.map((one) => [one]), expiries: [], hasMore },
        ] as const) {
          const text = encodeLine({ key, content, expiresAtMs });
          assert.equal(text.indexOf('\n'), text.length - 1, 'one line');
          const read = decodeLine(text.slice(0, -1)) as ExportedKey;
          assert.deepEqual(read, { key: plain(key), content, expiresAtMs });
        }
      }),
    );
  });

  it('is rejected if it is malformed or ambiguous', () => {
    for (const [text, why] of [
      ['', /not a JSON object: /],
      ['[]', /not a JSON object like/],
      ['null', /not a JSON object like/],
      ['{"key":"a"}', /value or value64 is missing/],
      ['{"value":"a"}', /key or key64 is missing/],
      ['{"key":"a","key64":"YQ==","value":""}', /both key and key64/],
      ['{"key":1,"value":""}', /key must be a string/],
      ['{"key":"","value":""}', /the key is empty/],
      ['{"key":"a","value":"","ttl":5}', /unknown field "ttl"/],
      ['{"key":"\\ud800","value":""}', /key has half of a surrogate pair/],
      ['{"key":"a","value":"","expiresAtMs":0}', /expiresAtMs must be a time in ms since 1970/],
      ['{"key":"a","value":"","expiresAtMs":"5"}', /expiresAtMs must be a time/],
      ['{"key":"a","value":"","hash":{"f":"v"}}', /unknown field "value"/],
      ['{"key":"a","hash":["f","v"]}', /hash must be an object/],
      ['{"key":"a","hash":{}}', /hash has no fields/],
      ['{"key":"a","hash":{"f":1}}', /each value in hash must be a string/],
      ['{"key":"a","hash64":{"f":"YQ=="}}', /hash64 is not valid base64/],
      ['{"key":"a","hash":{"f":"v"},"more":1}', /more must be true or false/],
      ['{"key":"a","hash":{"f":"v"},"fieldsExpireAtMs":[]}', /fieldsExpireAtMs must be an object/],
      [
        '{"key":"a","hash":{"f":"v"},"fieldsExpireAtMs":{"f":0}}',
        /must have times in ms since 1970/,
      ],
      ['{"key":"a","set":["f"],"fieldsExpireAtMs":{"f":5}}', /unknown field "fieldsExpireAtMs"/],
      ['{"key":"a","value64":"YQ="}', /value64 is not valid base64/],
      ['{"key":"a","value64":"YR=="}', /value64 is not valid base64/],
      ['{"key":"a","value64":"-_=="}', /value64 is not valid base64/],
    ] as const) {
      assert.match(decodeLine(text) as string, why, text);
    }
  });
});

describe('dkvs import', () => {
  it('sets the keys of an export', async () => {
    const { code, err, sent } = await importInto(keyspace(), LINES);
    assert.equal(code, 0, err);
    assert.equal(err, '5 keys set\n');
    // Different keys are in flight together, and have no order.
    assert.deepEqual(sent.toSorted(), pairs.map(([key, value]) => ['SET', key, value]).sort());
  });

  it('keeps the later of two lines with the same key, even if a reply is lost', async () => {
    const values = keyspace();
    const same: number[] = [];
    const forgetful: Answer = (args) => {
      const at = args.indexOf('same');
      if (at < 0) return values(args);
      return same.push(Number(args[at + 1])) === 1
        ? '-UNKNOWN not committed in time\r\n'
        : '+OK\r\n';
    };
    const keys = Array.from({ length: 50 }, (_, i) => (i % 2 === 0 ? 'same' : `k${i}`));
    const lines = keys.map((key, i) => line(key, `${i}`)).join('');
    const { code } = await importInto(forgetful, lines);
    assert.equal(code, 0);
    assert.deepEqual(same, [0, ...Array.from({ length: 25 }, (_, i) => 2 * i)]);
  });

  describe('of collections', () => {
    it('creates what was exported, in several lines for a large one', { skip: slow }, async () => {
      const [from, to] = [newKv(), newKv()];
      const many = Array.from({ length: 5000 }, (_, i) => [`f${i}`, `value ${i}`]).flat();
      from.runWords(['HSET', 'large', ...many]);
      from.runWords(['HSET', 'small', 'z', '1', '\xff', '2']);
      from.runWords(['SADD', 'set', ...many]);
      from.run('SADD numbers 3 1 2');
      from.runWords(['ZADD', 'zset', ...many.flatMap((name, i) => [`${i % 7}.5`, name])]);
      from.runWords(['ZADD', 'few', 'inf', 'b', '-0', 'a', '1e-300', '\xff', '-inf', '']);
      from.runWords(['HSET', 'odd', '', '', '__proto__', 'p', '10', 'x', '2', 'y']);
      from.run('HPEXPIREAT odd 99999999 FIELDS 2 10 __proto__');
      from.run('HPEXPIREAT large 99999998 FIELDS 2 f1 f4999');
      from.runWords(['RPUSH', 'list', ...many]);
      from.run('PEXPIREAT large 99999999');
      from.run('SET s v');
      for (let i = 1; i <= 300; i++) from.run(`XADD events ${i} name value${i}`);
      from.run('XADD short 5-1 \xff 1');
      for (const key of ['events', 'short', 'empty']) {
        from.run(`XGROUP CREATE ${key} g 0 MKSTREAM`);
        from.run(`XREADGROUP GROUP g a COUNT 200 STREAMS ${key} >`);
      }
      from.run('XREADGROUP GROUP g b COUNT 2 STREAMS events >');
      from.run('XDEL events 300');
      const file = join(root, 'hashes');
      writeFileSync(file, backupOfMachine(from.machine));
      const { out } = await runDkvs(['export', '--from', file]);
      assert.match(out, /"hash64":\{"eg==":"MQ==","\/w==":"Mg=="\}/);
      assert.ok(out.split('"more":true').length > 2);
      const withoutStart = out.replace(/^\{"key":"list".*\n/m, '');
      const damaged = await runDkvs(['import', '--dry-run'], { stdin: withoutStart });
      assert.match(damaged.err, /\d+ elements of key "list" should come before it, but 0 do/);
      to.run('HSET large old 1');
      const server = await serveTold(to);
      const ran = await runDkvs(['import', '--connect', server.address], { stdin: out });
      assert.equal(ran.err, '12 keys set\n');
      for (const line of [
        'HGETALL large',
        'HGETALL small',
        'HGETALL odd',
        'HPEXPIRETIME odd FIELDS 3 10 __proto__ 2',
        'HPEXPIRETIME large FIELDS 3 f1 f4999 f2',
        'SMEMBERS set',
        'SMEMBERS numbers',
        'ZRANGE zset 0 -1 WITHSCORES',
        'ZRANGE few 0 -1 WITHSCORES',
        'LRANGE list 0 -1',
        'PEXPIRETIME large',
        'GET s',
        ...['events', 'short', 'empty'].flatMap((key) => [
          `XRANGE ${key} - +`,
          `XPENDING ${key} g`,
          `XINFO STREAM ${key}`,
          `XINFO GROUPS ${key}`,
          `XPENDING ${key} g - + 300 a`,
        ]),
      ]) {
        assert.deepEqual(sorted(to.run(line)), sorted(from.run(line)), line);
      }
      to.run('DEL small');
      to.run('HSET large old 1');
      const kept = await runDkvs(['import', '--nx', '--connect', server.address], { stdin: out });
      await server.close();
      assert.match(kept.err, /^kept: "large" has another value\n1 key set, 11 skipped/);
      assert.deepEqual(to.run('HLEN large'), integer(5001));
      assert.deepEqual(to.run('HLEN small'), integer(2));
    });

    /** Large hashes and sets have no order that clients could rely on. */
    const sorted = (reply: Reply) => {
      if (reply.kind === 'map') return reply.entries.map((entry) => JSON.stringify(entry)).sort();
      return reply.kind === 'set' ? reply.items.map((item) => JSON.stringify(item)).sort() : reply;
    };
  });

  it('skips existing keys with --nx, and counts them', async () => {
    const values = keyspace();
    values(['SET', 'a', 'old']);
    const ran = await importInto(values, line('a', 'new') + line('b', 'new'), '--nx', '--json');
    assert.deepEqual(JSON.parse(ran.out), {
      set: 1,
      kept: 1,
      differing: 1,
      unsure: 0,
      expired: 0,
      refused: 0,
    });
    assert.equal(values(['GET', 'a'])!.toString(), '$3\r\nold\r\n');
  });

  it('keeps TTLs, and skips keys that have expired by the clock of the cluster', async () => {
    const values = keyspace();
    const clock: Answer = (args) =>
      args[0] === 'TIME' ? '*2\r\n$4\r\n2000\r\n$1\r\n0\r\n' : values(args);
    const at = (key: string, ms: number) => `{"key":"${key}","value":"v","expiresAtMs":${ms}}\n`;
    const lines = at('gone', 1_999_999) + at('kept', 3_000_000) + line('plain', 'v');
    const { code, err, sent } = await importInto(clock, lines);
    assert.deepEqual([code, err], [0, '2 keys set, 1 skipped because they have expired\n']);
    assert.deepEqual([...sent].sort(), [
      ['SET', 'kept', 'v', 'PXAT', '3000000'],
      ['SET', 'plain', 'v'],
    ]);
  });

  it('stops at a malformed line: earlier lines are acknowledged, later ones not sent', async () => {
    const lines = `${line('a', '1')}${line('b', '2')}{"key":"c"}\n${line('d', '4')}`;
    const { code, err, sent } = await importInto(keyspace(), lines);
    assert.equal(code, 1);
    assert.match(
      err,
      /line 3: value or value64 is missing\n {2}2 keys set; nothing after it was sent; see --skip\n/,
    );
    assert.deepEqual(sent.map(([, key]) => key).sort(), ['a', 'b']);
    const bytes = Buffer.concat([Buffer.from(line('a', '1')), Buffer.from([0x22, 0xff, 0x0a])]);
    const io = new FakeIo();
    io.stdin = bytes;
    assert.equal(await main(['import', '--connect', '127.0.0.1:1', '--timeout=100ms'], io), 2);
    assert.match(io.stderr.text, /line 2 of the input is not UTF-8/);
  });

  it('names the line that the cluster rejects', async () => {
    const values = keyspace();
    const refusing: Answer = (args) =>
      args[1] === 'bad' ? '-ERR value is too much\r\n' : values(args);
    const { code, err } = await importInto(refusing, line('a', '1') + line('bad', '2'));
    assert.equal(code, 1);
    assert.match(err, /line 2: ERR value is too much\n {2}1 key set\n/);
  });

  it('repeats a write on a server without sessions, and reports where --nx becomes unsure', async () => {
    const values = keyspace();
    let lost = 0;
    const forgetful: Answer = (args) => {
      const reply = values(args);
      return args[0] === 'SET' && lost++ === 0 ? '-UNKNOWN not committed in time\r\n' : reply;
    };
    const plain = await importInto(forgetful, line('a', '1'));
    assert.deepEqual([plain.code, plain.err, plain.sent.length], [0, '1 key set\n', 2]);
    lost = 0;
    const nx = await importInto(forgetful, line('b', '1'), '--nx', '--json');
    assert.deepEqual(JSON.parse(nx.out), {
      set: 0,
      kept: 0,
      differing: 0,
      unsure: 1,
      expired: 0,
      refused: 0,
    });
  });

  it('waits longer than --timeout for a cluster that refuses writes', { skip: slow }, async () => {
    const values = keyspace();
    let readyAtMs: number | undefined;
    const electing: Answer = (args) => {
      if (args[0] !== 'SET') return values(args);
      readyAtMs ??= performance.now() + 1100;
      return performance.now() < readyAtMs ? '-CLUSTERDOWN no leader\r\n' : values(args);
    };
    const { code, err } = await importInto(electing, line('a', '1'), '--timeout=1s');
    assert.deepEqual([code, err], [0, '1 key set\n']);
  });
});
