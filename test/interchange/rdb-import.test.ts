import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Crc64 } from '../../src/interchange/redis/crc64.ts';
import { residentSetBytes } from '../../src/nodejs/memory/resident-set.ts';
import { slow } from '../amount.ts';
import { FakeServer } from '../cli/fake-server.ts';
import { newKv } from '../cli/test-machine-server.ts';
import { dryRun, fileOf, importInto, latin1, runImport, text } from './importing.ts';
import { contentOf } from './key-content.ts';
import { dataCommands, fieldExpiryCommands, samples, streamCommands } from './rdb-samples.ts';

describe('dkvs import of an RDB file', () => {
  for (const [server, base64] of Object.entries(samples)) {
    it(`sets what ${server} had, and names the rest`, { skip: slow }, async () => {
      const [expected, kv] = [newKv(), newKv()];
      const hasFieldExpiry = server !== 'Redis 6.2';
      for (const words of [...dataCommands, ...streamCommands]) expected.runWords(words);
      if (hasFieldExpiry) for (const words of fieldExpiryCommands) expected.runWords(words);
      // It didn't count what a group has read.
      if (server === 'Redis 6.2') expected.run('XGROUP SETID stream group 1-1');
      const file = Buffer.from(base64, 'base64');
      const { code, err } = await importInto(kv, file, '--skip');
      assert.equal(code, 0, err);
      assert.match(err, /^19 keys set/m);
      assert.equal(
        /^left out: key "vectors": values of the module vectorset/m.test(err),
        server === 'Redis 8.8',
      );
      assert.equal(/^left out: key "array": arrays can't be/m.test(err), server === 'Redis 8.8');
      assert.deepEqual(contentOf(kv), contentOf(expected));
    });
  }

  it('stops at the first key that it cannot take', async () => {
    const kv = newKv();
    const { code, err } = await importInto(kv, Buffer.from(samples['Redis 8.8'], 'base64'));
    assert.equal(code, 1);
    assert.match(
      err,
      /: key ".*": .* can't be imported\n {2}\d+ keys? set; nothing after it was sent/,
    );
  });

  it('reads the formats of old versions', async () => {
    const kv = newKv();
    const zipmap = '\x02\x01a\x02\x01xy?\x02bb\x00\x00\xff';
    const ziplist = `\x1d${'\0'.repeat(7)}\x05\0\x00\x02ab\x04\xc0\xff\xff\x04\xfe\x80\x03\xf3\x02\xf0\x00\x00\x80\xff`;
    const file = Buffer.concat([
      latin1('REDIS0003\xfe\x00'),
      latin1(`\xfd\xff\xff\xff\x7f\x09${text('map')}${text(zipmap)}`),
      latin1(`\x0a${text('ziplist')}${text(ziplist)}`),
      latin1(`\x01${text('list')}\x02${text('a')}\xc0\xfe`),
      latin1(`\x03${text('scores')}\x03${text('a')}\x031.5${text('b')}\xfe${text('c')}\xff`),
      Buffer.of(0xff),
    ]);
    const { err } = await importInto(kv, file);
    assert.equal(err, '4 keys set\n');
    assert.deepEqual(kv.plain('HGETALL map'), ['a', 'xy', 'bb', '']);
    assert.equal(kv.plain('EXPIRETIME map'), 2 ** 31 - 1);
    assert.deepEqual(kv.plain('LRANGE ziplist 0 -1'), ['ab', '-1', '-128', '2', '-8388608']);
    assert.deepEqual(kv.plain('LRANGE list 0 -1'), ['a', '-2']);
    assert.deepEqual(kv.plain('ZRANGE scores 0 -1 WITHSCORES'), [
      'c',
      -Infinity,
      'a',
      1.5,
      'b',
      Infinity,
    ]);
  });

  it('takes a compressed file, and explains an append-only file', async () => {
    const file = Buffer.from(samples['Valkey 9.1'], 'base64');
    const { err } = await dryRun(gzipSync(file));
    assert.match(err, /^19 keys can be imported$/m);
    assert.match((await dryRun(gzipSync(file).subarray(0, 200))).err, /can't decompress the input/);
    const log = latin1('*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n');
    const refused = await dryRun(log);
    assert.deepEqual([refused.code, refused.err.includes('reads an RDB file')], [2, true]);
    const both = await dryRun(Buffer.concat([file, log]));
    assert.match(both.err, /left out: later changes: they follow the snapshot/);
  });

  it('keeps the numbers of databases, unless the user names a target', async () => {
    const key = (name: string) => `\x00${text(name)}${text('v')}`;
    const [one, two] = [
      fileOf('\xfe\x01', key('a')),
      fileOf('\xfe\x02', key('a'), '\xfe\x05', key('b')),
    ];
    for (const [file, flags, code, written, said] of [
      [one, [], 0, ['a in 1'], /^1 key set\n$/],
      [one, ['--database=0'], 0, ['a in 0'], /^1 key set\n$/],
      [one, ['--db=3'], 0, [], /database 3 has no keys/],
      [two, [], 0, ['a in 2', 'b in 5'], /^2 keys set\n$/],
      [two, ['--db=5'], 0, ['b in 5'], /database 2 has keys, which --db 2 imports/],
      [two, ['--db=5', '--database=1'], 0, ['b in 1'], /1 key set/],
      [two, ['--database=1'], 1, ['a in 1'], /database 5: it has keys, .*--db 2/],
      [fileOf('\xfe\x14', key('a')), ['--db=20'], 1, [], /--db 20 --database NUMBER/],
    ] as const) {
      const sets: string[] = [];
      const server: FakeServer = await FakeServer.listen(([name, first]) => {
        if (name === 'SET') sets.push(`${first} in ${server.database}`);
        return name === 'SET' || name === 'SELECT' ? '+OK\r\n' : '-ERR unknown command\r\n';
      });
      const result = await runImport(file, '--connect', server.address, '--timeout=120s', ...flags);
      await server.close();
      assert.deepEqual([result.code, sets], [code, written], result.err);
      assert.match(result.err, said);
    }
  });

  it('says how old the file is', async () => {
    const said = async (ctime: unknown) =>
      (await dryRun(fileOf(`\xfa${text('ctime')}${text(`${ctime}`)}`))).err;
    const now = Math.floor(Date.now() / 1000);
    assert.match(
      await said(now - 3 * 3600),
      /^note: the RDB file was saved at \S+Z, 3 hours ago$/m,
    );
    assert.match(await said(1e9), /2001-09-09T01:46:40Z, \d+ days ago/);
    assert.match(await said(now + 3600), /ahead of this machine's clock/);
    assert.doesNotMatch(await said(1e20), /saved/);
  });

  it('names functions, modules and unknown types', async () => {
    const id = `\x81${String.fromCharCode(...Buffer.from('44588a43a4c92c01', 'hex'))}`;
    const library = '#!lua name=mylib\nredis.register_function("f", f)';
    const file = fileOf(`\xf5${text(library)}`, `\xf7${id}\x02\x02\x05${text('aux')}\x00`);
    const { err } = await dryRun(file);
    assert.match(err, /left out: function library "mylib": /);
    assert.match(err, /left out: data of the module \w+: /);
    const unknown = await dryRun(fileOf(`\x63${text('key')}`));
    assert.match(unknown.err, /at byte \d+: it has the type 99, which only newer versions/);
  });

  it('leaves a key as it was if a late element is too long', async () => {
    const kv = newKv();
    kv.run('SET list old');
    const long = 10_001;
    const head = Buffer.from([0x80, ...Buffer.from(long.toString(16).padStart(8, '0'), 'hex')]);
    const elements = [...Array.from({ length: 1100 }, () => text('e')), head.toString('latin1')];
    const list = `\x01${text('list')}\x44\x4d${elements.join('')}${'x'.repeat(long)}`;
    const file = fileOf(list, `\x00${text('after')}${text('v')}`);
    const { code, err } = await importInto(kv, file, '--skip');
    assert.equal(code, 0);
    assert.match(err, /^left out: key "list": a value has 10001 bytes; the limit is /m);
    assert.match(err, /^1 key set, 1 left out$/m);
    assert.deepEqual(kv.plain('GET list'), 'old');
    assert.equal(kv.plain('DBSIZE'), 2);
  });
});

describe('a damaged RDB file', () => {
  const file = Buffer.from(samples['Redis 8.8'], 'base64');

  it('is reported wherever it ends', { skip: slow }, async () => {
    for (let length = 9; length < file.length; length += 7) {
      const { code, err } = await dryRun(file.subarray(0, length));
      assert.equal(code, 1);
      assert.match(err, /can't read the input at byte \d+: it ends early/, `${length}`);
    }
  });

  it('is reported whichever byte is wrong', { skip: slow }, async () => {
    for (let at = 9; at < file.length; at += 3) {
      const bytes = Buffer.from(file);
      bytes[at]! ^= 1 << (at % 8);
      const { err } = await dryRun(bytes);
      assert.match(err, /can't read the input at byte \d+: |elements instead of/, `${at}`);
    }
  });

  it('costs no memory if it claims to be large', async () => {
    const huge = '\x81\x00\x00\x00\xff\xff\xff\xff\xff';
    for (const claim of [
      `\x00${text('key')}${huge}`,
      `\x00${text('key')}\xc3\x04${huge}abcd`,
      `\x00${text('key')}\xc3${huge}${huge}abcd`,
      `\x02${text('key')}${huge}`,
      `\x10${text('key')}${huge}`,
      `\x07${text('key')}${huge}${huge}`,
      `\x0f${text('key')}${huge}`,
      huge,
    ]) {
      const before = residentSetBytes();
      const { code, err } = await dryRun(latin1(`REDIS0011${claim}`));
      assert.equal(code, 1);
      assert.match(err, /can't read the input at byte \d+: /);
      assert.ok(residentSetBytes() - before < 2 ** 29);
    }
  });
});

it('computes the checksum of Redis', () => {
  const crc = new Crc64();
  crc.add(latin1('1234'));
  crc.add(latin1('56789'));
  assert.equal(Buffer.from(crc.bytes).readBigUInt64LE(), 0xe9c6d914c4b8d9can);
});
