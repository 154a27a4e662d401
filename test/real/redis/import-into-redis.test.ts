import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { fileOf, runImport, text } from '../../interchange/importing.ts';
import { missingTool } from '../../tools.ts';
import { reservePorts } from '../ports.ts';
import { RedisServer } from './redis-server.ts';

const LATER_MS = 4_000_000_000_000;

describe('an import into Redis, which keeps the writes of a failed script', {
  skip: missingTool('redis-server'),
}, () => {
  let ports: Awaited<ReturnType<typeof reservePorts>>;
  let redis: RedisServer;

  before(async () => {
    ports = await reservePorts();
    redis = await RedisServer.start({ port: `${ports.first}`, bind: '127.0.0.1' });
  });
  after(async () => {
    await redis.stop();
    ports.release();
  });

  const ask = async (...lines: string[]): Promise<string[]> =>
    (await redis.ask(lines.map((line) => line.split(' ')))).map(String);

  async function importOverOldKey(line: object, ...flags: string[]) {
    await ask('FLUSHALL', `SET k old PXAT ${LATER_MS + 1}`);
    const connect = `--connect=127.0.0.1:${ports.first}`;
    return await runImport(
      line instanceof Buffer ? line : JSON.stringify({ key: 'k', ...line }),
      connect,
      '--timeout=120s',
      ...flags,
    );
  }

  async function assertIsUnchanged(): Promise<void> {
    const expected = ['$3\r\nold\r\n', `:${LATER_MS + 1}\r\n`, ':1\r\n'];
    assert.deepEqual(await ask('GET k', 'PEXPIRETIME k', 'DBSIZE'), expected);
  }

  const entry = ['XADD', '1-1', 'a', 'b'];
  for (const [what, line] of [
    ['a score that is not a number', { zset: { a: 'nan' } }],
    ['a stream whose ids decrease', { stream: [entry, ['XADD', '0-1', 'a', 'b']] }],
  ] as const) {
    it(`keeps the old key at ${what}`, async () => {
      assert.match((await importOverOldKey(line, '--skip')).err, /0 keys set, 1 left out/);
      await assertIsUnchanged();
      assert.equal((await importOverOldKey(line)).code, 1);
      await assertIsUnchanged();
    });
  }

  it('keeps the old key if the count of elements is wrong', async () => {
    const { code, err } = await importOverOldKey(
      fileOf(`\x02${text('k')}\x02${text('a').repeat(2)}`),
    );
    assert.equal(code, 1);
    assert.match(err, /it has 1 elements instead of 2/);
    await assertIsUnchanged();
  });

  it('keeps the old key if the TTL of the new one is refused', async (t) => {
    await ask('ACL SETUSER default -pexpireat');
    t.after(() => ask('ACL SETUSER default +pexpireat'));
    assert.notEqual((await importOverOldKey({ list: ['a'], expiresAtMs: LATER_MS })).code, 0);
    await assertIsUnchanged();
  });

  it('sets the TTL of a field, or says which version that needs', async () => {
    const line = { hash: { f: 'v' }, fieldsExpireAtMs: { f: LATER_MS } };
    const { err } = await importOverOldKey(line, '--skip');
    const [expiry] = await ask('HPEXPIRETIME k FIELDS 1 f');
    if (!expiry!.includes('unknown command')) return assert.equal(expiry, `*1\r\n:${LATER_MS}\r\n`);
    assert.match(err, /left out: line 1: .*TTLs of hash fields need Redis 7\.4/);
    await assertIsUnchanged();
  });

  it('replaces the key and its TTL, unless --nx is given', async () => {
    const line = { list: ['a'], expiresAtMs: LATER_MS };
    assert.match((await importOverOldKey(line, '--nx')).err, /1 skipped because they exist/);
    await assertIsUnchanged();
    assert.equal((await importOverOldKey(line)).err, '1 key set\n');
    const replies = await ask('LLEN k', 'PEXPIRETIME k', 'DBSIZE');
    assert.deepEqual(replies, [':1\r\n', `:${LATER_MS}\r\n`, ':1\r\n']);
    await importOverOldKey({ list: ['a'] });
    assert.deepEqual(await ask('PEXPIRETIME k'), [':-1\r\n']);
  });
});
