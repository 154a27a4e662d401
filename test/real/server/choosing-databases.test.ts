import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import { connect as connectClient } from '../../../src/api/client.ts';
import { connect } from '../../../src/api/index.ts';
import { Session } from '../../../src/cli/prompt/session.ts';
import { loginOf } from '../../../src/nodejs/network/client-transport.ts';
import { bothOutputs } from '../../cli/run-dkvs.ts';
import { show } from '../../replica/world.ts';
import { Cluster } from '../cluster.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

describe('a database is chosen', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ flags: () => ['--allow-flushdb=4'] });
    for (const database of [0, 1, 2, 3]) {
      const client = connectClient(cluster.addresses, {
        ...cluster.libraryOptions(),
        database,
        deadlineMs: 30_000,
      });
      await client.command(['SET', 'where', `${database}`]).finally(() => client.close());
    }
  });
  after(() => cluster.close());

  const url = (path: string) => `dkvs://${cluster.addresses.join()}${path}`;

  function open(t: TestContext, path: string, options: object = {}) {
    const db = connect(url(path), { ...cluster.libraryOptions(), timeout: '30s', ...options });
    t.after(() => db.close());
    return db;
  }

  const dkvs = (words: string, path: string, env: Record<string, string> = {}, stdin = '') =>
    spawnDkvs([...words.split(' '), '--timeout=30s', `--connect=${url(path)}`], {
      env: { ...cluster.profile.cliEnvironment, ...env },
      stdin,
    }).then(bothOutputs);

  it('by the flag, then the URL, then the variable', async () => {
    const env = { DKVS_DATABASE: '3' };
    assert.equal(await dkvs('get where --database 1', '/2', env), '1\n');
    assert.equal(await dkvs('get where', '/2', env), '2\n');
    assert.equal(await dkvs('get where', '', env), '3\n');
    assert.match(await dkvs('get where --database 16', ''), /from 0 to 15/);
  });

  it('by SELECT at the prompt', async () => {
    const lines = 'GET where\nSELECT 2\nGET where\nselect 0\nGET where\nSELECT 16\n';
    assert.match(await dkvs('prompt', '/1', {}, lines), /^1\nOK\n2\nOK\n0\n\n.*out of range/);
  });

  it('not by a refused SELECT, after which no piped line runs', async () => {
    const lines = 'SET k kept\nSELECT 16\nFLUSHDB\nDBSIZE\n';
    assert.match(await dkvs('prompt', '/4', {}, lines), /^OK\n\n.*stopped after line 2/s);
    assert.equal(await dkvs('prompt', '/4', {}, 'GET k\nFLUSHDB\n'), 'kept\nOK\n');
  });

  it('for `dkvs flushdb`, whose refusal names the flag, and no other user', async () => {
    assert.match(await dkvs('flushdb', '/1'), /--allow-flushdb 1\n$/);
  });

  it('also by a SELECT that got no reply', async (t) => {
    const { password, tls, user } = cluster.libraryOptions();
    const security = { tls: tls ?? (false as const), login: loginOf(user, password) };
    const session = new Session(cluster.addresses, 30_000, 'raw', security);
    t.after(() => session.close());
    const words = (line: string) => line.split(' ').map((word) => Buffer.from(word));
    await assert.rejects(session.run(words('SELECT 2'), AbortSignal.abort()));
    assert.equal(show(await session.run(words('GET where'))), '$2');
  });

  it('by connect(), for good', async (t) => {
    const [one, two] = [open(t, '/2', { database: 1 }), open(t, '/2')];
    await assert.rejects(one.call('SELECT', 0), /SELECT is not allowed.*option `database`/);
    assert.deepEqual([await one.get('where'), await two.get('where')], ['1', '2']);
    const mixed = one.transaction(async (tx) => void tx.in(two.map('m')));
    await assert.rejects(mixed, /another database/);
    assert.throws(() => open(t, '', { database: 16 }), /from 0 to 15/);
  });

  it('for every connection, also after a failover', async (t) => {
    const [zero, one] = [open(t, ''), open(t, '/1')];
    const popped = one.call('BLPOP', 'list', 60);
    await zero.call('RPUSH', 'list', 'zero');
    await cluster.kill(await cluster.leader());
    await one.call('RPUSH', 'list', 'one');
    assert.deepEqual(await popped, ['list', 'one']);
  });
});
