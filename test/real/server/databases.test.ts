import assert from 'node:assert/strict';
import { it } from 'node:test';
import { runDkvs } from '../../cli/run-dkvs.ts';
import { unmarked } from '../../interchange/export-lines.ts';
import { fileOf, runImport, text } from '../../interchange/importing.ts';
import { missingTool } from '../../tools.ts';
import { withCluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { RedisServer } from '../redis/redis-server.ts';

/** Imports into an empty cluster. @returns the exit code, the sorted export, and the messages */
type Copy = (input: Uint8Array | string, ...flags: string[]) => Promise<[number, string[], string]>;

const withCopy = (use: (copy: Copy, connect: string[]) => Promise<void>) =>
  withCluster({ size: 1, flags: () => ['--allow-flushall'] }, async (cluster) => {
    await cluster.levelRaised();
    const connect = [
      `--connect=${cluster.addresses}`,
      '--timeout=120s',
      ...cluster.profile.cliFlags,
    ];
    const copy: Copy = async (input, ...flags) => {
      await cluster.client.command(['FLUSHALL']);
      const { code, err } = await runImport(input, ...connect, ...flags);
      const { out } = await runDkvs(['export', ...connect]);
      return [code, unmarked(out).split('\n').slice(0, -1).sort(), err];
    };
    await use(copy, connect);
  });

const line = (database: number, rest: string) =>
  `{${database === 0 ? '' : `"database":${database},`}"key":"k",${rest}}`;
const value = (database: number, of: string) => line(database, `"value":"${of}"`);

it('export and import keep the databases of files apart', async () => {
  await withCopy(async (copy, connect) => {
    const chunks = [
      line(0, '"list":["a"],"more":true'),
      line(15, '"list":["x"],"more":true'),
      line(0, '"list":["b"],"offset":1'),
      line(15, '"list":["y"],"offset":1'),
    ].join('\n');
    const [ab, xy] = ['"list":["a","b"]', '"list":["x","y"]'];
    assert.deepEqual(await copy(chunks), [0, [line(15, xy), line(0, ab)], '2 keys set\n']);
    assert.equal((await runDkvs(['export', ...connect, '--database=15'])).out, `${line(15, xy)}\n`);
    const byUrl = await runDkvs([
      'export',
      `${connect[0]!.replace('=', '=redis://')}/15`,
      ...connect.slice(1),
    ]);
    assert.equal(byUrl.out, `${line(15, xy)}\n`);
    assert.match(byUrl.err, /only database 15/);
    assert.deepEqual((await copy(chunks, '--db=15', '--database=2'))[1], [line(2, xy)]);
    const both = `${value(0, 'zero')}\n${value(1, 'one')}`;
    assert.deepEqual((await copy(both, '--database=1')).slice(0, 2), [0, [value(1, 'one')]]);
    assert.deepEqual((await copy(both, '--db=1')).slice(0, 2), [0, [value(1, 'one')]]);
    assert.deepEqual((await copy(both, '--database=2')).slice(0, 2), [1, []]);
    assert.deepEqual((await copy(chunks.replace('"x"', '1'), '--skip'))[1], [line(0, ab)]);
    assert.match((await copy(value(16, 'v')))[2], /database must be a number from 0 to 15/);

    const rdb = fileOf(...[0, 3, 20].flatMap((n) => [0xfe, n, 0, text('k'), text(`${n}`)]));
    const [, all, err] = await copy(rdb, '--all-databases', '--skip');
    assert.deepEqual(all, [value(3, '3'), value(0, '0')]);
    assert.match(err, /left out: database 20: DKVS has databases 0 to 15/);
    assert.deepEqual((await copy(rdb, '--db=20', '--database=1'))[1], [value(1, '20')]);
    assert.equal((await copy(rdb, '--all-databases', '--db=3'))[0], 2);
  });
});

it('history needs no permission for SELECT', async () => {
  await withCopy(async (copy, connect) => {
    await copy(value(2, 'v'));
    assert.equal(
      (await runDkvs(['acl', ...connect, '--', 'setuser', 'default', '-select'])).code,
      0,
    );
    assert.match((await runDkvs(['history', 'k', '--database=2', ...connect])).out, / set {2}"k"/);
  });
});

it('import copies the databases of a Redis', { skip: missingTool('redis-server') }, async (t) => {
  const ports = await reservePorts();
  t.after(() => ports.release());
  const redis = await RedisServer.start({
    port: `${ports.first}`,
    bind: '127.0.0.1',
    databases: '16',
  });
  t.after(() => redis.stop());
  await redis.ask([
    ['SET', 'k', '0'],
    ['SELECT', '3'],
    ['SET', 'k', '3'],
  ]);
  const from = `--from=redis://127.0.0.1:${ports.first}`;
  await withCopy(async (copy) => {
    for (const flags of [[from], [`${from}/0`, '--all-databases']])
      assert.deepEqual((await copy('', ...flags))[1], [value(3, '3'), value(0, '0')]);
    assert.deepEqual((await copy('', `${from}/3`))[1], [value(3, '3')]);
    assert.deepEqual((await copy('', `${from}/3`, '--database=1'))[1], [value(1, '3')]);
  });
});
