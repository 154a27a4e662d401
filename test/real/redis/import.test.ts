import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { FakeServer } from '../../cli/fake-server.ts';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { answerOf, newKv } from '../../cli/test-machine-server.ts';
import { contentOf } from '../../interchange/key-content.ts';
import { dataCommands, streamCommands } from '../../interchange/rdb-samples.ts';
import type { TestMachine } from '../../kv/test-machine.ts';
import { missingTool } from '../../tools.ts';
import { type PortBlock, reservePorts } from '../ports.ts';
import { RedisServer } from './redis-server.ts';

const PASSWORD = 'p@ss:word/1';

describe('dkvs import --from a running Redis', { skip: missingTool('redis-server') }, () => {
  let ports: PortBlock;
  let redis: RedisServer;

  before(async () => {
    ports = await reservePorts();
    const port = String(ports.first);
    redis = await RedisServer.start({ port, bind: '127.0.0.1', databases: '4' });
    await redis.ask([...dataCommands, ...streamCommands]);
    const user = ['ACL', 'SETUSER', 'copier', 'on', `>${PASSWORD}`, '~*', '+@all', '-@admin'];
    await redis.ask([user, ['SELECT', '3'], ['SET', 'other', 'database'], ['SELECT', '0']]);
  });

  after(async () => {
    await redis?.stop();
    ports?.release();
  });

  /** @param from the part of the address before the host, and the database */
  async function copy(
    kv: TestMachine,
    [login, database]: readonly [string, string],
    ...flags: string[]
  ) {
    const answer = answerOf(kv);
    const server: FakeServer = await FakeServer.listen((words) => {
      kv.database = server.database;
      return words[0] === 'SELECT' ? '+OK\r\n' : answer(words);
    });
    const from = `redis://${login}127.0.0.1:${ports.first}${database}`;
    const argv = [
      'import',
      '--connect',
      server.address,
      '--from',
      from,
      '--timeout=120s',
      ...flags,
    ];
    const { code, err } = await runDkvs(argv);
    await server.close();
    return { code, err };
  }

  it('copies all keys with their times', async () => {
    const [expected, kv] = [newKv(), newKv()];
    for (const words of [...dataCommands, ...streamCommands]) expected.runWords(words);
    const refused = await copy(kv, ['', '/0']);
    assert.deepEqual([refused.code, kv.plain('DBSIZE')], [1, 0]);
    assert.match(refused.err, /database 3: it has keys, .*--db 0, or name no database/);
    const { code, err } = await copy(kv, ['', '/0'], '--db=0');
    const other = 'warning: database 3 has keys, which --db 3 imports\n';
    assert.deepEqual([code, err], [0, `${other}19 keys set\n`]);
    // The clock of this cluster is near 1970, and keys keep the time that they have left.
    const [content, wanted] = [contentOf(kv), contentOf(expected)].map((found) =>
      [...found].map(([key, { type, value, expiresAtMs }]) => [
        key,
        type,
        value,
        expiresAtMs === -1,
      ]),
    );
    assert.deepEqual(content, wanted);
  });

  it('logs in, and takes the database of the address', async () => {
    const kv = newKv();
    const login = `copier:${encodeURIComponent(PASSWORD)}@`;
    const { code, err } = await copy(kv, [login, '/3']);
    assert.deepEqual([code, err.split('\n').at(-2)], [0, '1 key set']);
    for (const [database, value] of [
      [0, null],
      [3, 'database'],
    ] as const) {
      kv.database = database;
      assert.equal(kv.plain('GET other'), value);
    }
    const refused = await copy(kv, ['copier:wrong@', '/3']);
    assert.equal(refused.code, 1);
    assert.match(refused.err, /the Redis server refused: WRONGPASS/);
    assert.ok(!refused.err.includes('copier:wrong'));
  });

  it('takes a lone word for the password, unless the server needs none', async () => {
    for (const end of ['/3/', '?db=3&any=a@b', '/3?db=1#part'])
      assert.match((await copy(newKv(), ['100%@', end])).err, /^1 key set$/m, end);
    await redis.ask([['CONFIG', 'SET', 'requirepass', 's3cret']]);
    const [right, wrong] = [
      await copy(newKv(), ['s3cret@', '/3']),
      await copy(newKv(), ['s3cre@', '/3']),
    ];
    await redis.ask([
      ['AUTH', 's3cret'],
      ['CONFIG', 'SET', 'requirepass', ''],
    ]);
    assert.equal(right.code, 0, right.err);
    assert.match(wrong.err, /WRONGPASS/);
    assert.doesNotMatch(wrong.err, /s3cre/);
  });

  it('tells beforehand, without a cluster', async () => {
    const io = new FakeIo();
    const from = `valkey://127.0.0.1:${ports.first}/0`;
    assert.equal(await main(['import', '--from', from, '--db=0', '--dry-run', '--json'], io), 0);
    assert.equal(io.stdout.text, '{"set":19,"kept":0,"unsure":0,"expired":0,"refused":0}\n');
  });

  it('copies many keys and large ones', async () => {
    const kv = newKv();
    const many = Array.from({ length: 1500 }, (_, i) => ['SET', `key:${i}`, `${i}`]);
    const elements = Array.from({ length: 3000 }, (_, i) => `${i}`);
    await redis.ask([['SELECT', '2'], ...many, ['RPUSH', 'large', ...elements], ['SELECT', '0']]);
    const { err } = await copy(kv, ['', '/2']);
    assert.match(err, /^1501 keys set$/m);
    kv.database = 2;
    assert.deepEqual(kv.plain('LRANGE large 0 -1'), elements);
    assert.equal(kv.plain('GET key:1499'), '1499');
  });

  it('says what is wrong with an address', async () => {
    for (const [from, why] of [
      ['http://127.0.0.1', /--from must be like redis:/],
      ['redis://127.0.0.1/zero', /--from must be like redis:/],
      [
        `redis://127.0.0.1:${ports.first + 1}`,
        /can't read from the Redis server 127.*ECONNREFUSED/,
      ],
    ] as const) {
      const io = new FakeIo();
      await main(['import', '--from', from, '--dry-run'], io);
      assert.match(io.stderr.text, why);
    }
  });
});
