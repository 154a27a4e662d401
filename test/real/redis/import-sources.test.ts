import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { LOCAL_HOSTS, writeCertificates } from '../../../src/nodejs/tls/local-certificates.ts';
import { type Answer, FakeServer } from '../../cli/fake-server.ts';
import { answerOf, newKv } from '../../cli/test-machine-server.ts';
import { dryRun, importInto, runImport } from '../../interchange/importing.ts';
import { bulkIn } from '../../protocol/raw-replies.ts';
import { missingTool } from '../../tools.ts';
import { until } from '../../until.ts';
import { reservePorts } from '../ports.ts';
import { RedisServer } from './redis-server.ts';

const skip = missingTool('redis-server') || missingTool('redis-cli');

const words = (...lines: readonly string[]) => lines.map((line) => line.split(' '));
const LIBRARY = [
  'FUNCTION',
  'LOAD',
  "#!lua name=lib\nredis.register_function('f', function() end)",
];

function directoryFor(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-import-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Starts a server with a port of its own, until the end of the test. */
async function start(t: TestContext, more: (port: number) => Record<string, string> = () => ({})) {
  const ports = await reservePorts();
  const port = ports.first;
  const redis = await RedisServer.start({ port: `${port}`, bind: '127.0.0.1', ...more(port) });
  t.after(() => redis.stop().finally(() => ports.release()));
  const ask = async (...lines: readonly string[]) => (await redis.ask(words(...lines))).join('');
  const shows = (line: string, pattern: RegExp) =>
    until(
      async () => pattern.test(await ask(line)),
      () => `${pattern} in ${line}`,
    );
  return { redis, ask, shows, port, url: (login = '') => `redis://${login}127.0.0.1:${port}` };
}

const PATIENT = ['--timeout=120s'];

/** A cluster that doesn't tell its limits, and whose clock is ahead by this much. */
const withTime =
  (answer: Answer, aheadMs: number): Answer =>
  (args) => {
    if (['CONFIG', 'STATUS'].includes(args[0]!)) return '-NOPERM not for this user\r\n';
    if (args[0] !== 'TIME' && args[0] !== 'EVAL_RO') return answer(args);
    const micros = `${1000 * (Date.now() + aheadMs)}`;
    return `*2\r\n$10\r\n${micros.slice(0, 10)}\r\n$6\r\n${micros.slice(10)}\r\n`;
  };

describe('dkvs import from a real Redis', { skip }, () => {
  it('reads every element, from the server and from redis-cli --rdb -', async (t) => {
    const { redis, ask, port, url } = await start(t, () => ({ 'repl-diskless-sync-delay': '0' }));
    const ids = ['1-1', '1-18446744073709551615', '2-0', '18446744073709551615-3'];
    await ask('RPUSH list a b c', ...ids.map((id) => `XADD ids ${id} f v`));
    await ask('XGROUP CREATE ids g 0', 'XREADGROUP GROUP g c STREAMS ids >', 'XADD ids * f v');
    await ask('XREADGROUP GROUP g c STREAMS ids >', 'XDEL ids 18446744073709551615-4');
    await ask('SET far v PXAT 9223372036854775807');
    const long = 'x'.repeat(16_378);
    await redis.ask(words(`LSET list 0 ${long}`, `XADD stream 1-1 f ${long} g 1`));
    const args = ['-p', `${port}`, '--rdb', '-'];
    const piped = execFileSync('redis-cli', args, { stdio: ['ignore', 'pipe', 'ignore'] });
    for (const [input, ...flags] of [[piped], ['', '--from', url()]] as const) {
      const kv = newKv();
      const server = await FakeServer.listen(withTime(answerOf(kv), 0));
      t.after(() => server.close());
      const { code, err } = await runImport(
        input,
        '--connect',
        server.address,
        ...PATIENT,
        ...flags,
      );
      assert.equal(code, 0, err);
      assert.match(
        err,
        /^(note: .* ago\n)?warning: forgot 1 pending entry that the source had deleted.*\n4 keys set/,
      );
      assert.deepEqual(kv.plain('LRANGE list 0 -1'), [long, 'b', 'c']);
      assert.deepEqual(kv.plain('XRANGE stream - +'), [['1-1', ['f', long, 'g', '1']]]);
      const idsIn = (line: string) => (kv.plain(line) as string[][]).map(([id]) => id);
      assert.deepEqual([idsIn('XRANGE ids - +'), idsIn('XPENDING ids g - + 9')], [ids, ids]);
    }
  });

  it('keeps expiry times, however slowly the cluster takes the keys', async (t) => {
    const { ask, url } = await start(t);
    const atMs = Date.now() + 86_400_000;
    await ask(...Array.from({ length: 400 }, (_, i) => `SET k${i} v PXAT ${atMs}`));
    await ask('ACL SETUSER old on >pw ~* +@all -pexpiretime');
    for (const [login, aheadMs] of [
      ['', 0],
      ['', -3_600_000],
      ['old:pw@', 0],
    ] as const) {
      const times = new Set<number>();
      const noting: Answer = (args) => {
        // The first write holds up the import, while the server has already sent all replies.
        if (times.size === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
        times.add(Number(args[4]) - atMs - aheadMs);
        return '+OK\r\n';
      };
      const server = await FakeServer.listen(withTime(noting, aheadMs));
      t.after(() => server.close());
      const startMs = Date.now();
      const ran = await runImport(
        '',
        '--connect',
        server.address,
        ...PATIENT,
        '--from',
        url(login),
      );
      assert.equal(ran.err, '400 keys set\n');
      // Measuring a clock or a TTL takes time, but the wait for the cluster must not make a key late.
      const totalMs = Date.now() - startMs + 2;
      const errorMs = totalMs - 300;
      for (const lateMs of times)
        assert.ok(-totalMs <= lateMs && lateMs <= errorMs, `${lateMs} ms`);
      if (login === '' && aheadMs === 0 && errorMs < 1000) assert.deepEqual([...times], [0]);
    }
  });

  it('names other databases and functions, also for a user without INFO', async (t) => {
    const { redis, ask, url } = await start(t, () => ({ databases: '16' }));
    await ask('SET a 1', 'SELECT 15', 'SET b 2', 'ACL SETUSER app on >pw ~* +@all -@dangerous');
    await redis.ask([LIBRARY]);
    for (const login of ['', 'app:pw@']) {
      const kv = newKv();
      const stopped = await importInto(kv, '', '--from', `${url(login)}/0`);
      assert.deepEqual([stopped.code, kv.plain('DBSIZE')], [1, 0]);
      const { err } = await importInto(kv, '', '--from', `${url(login)}/0`, '--skip');
      assert.match(err, /^left out: database 15: .*\nleft out: function library "lib": /);
      assert.deepEqual(kv.plain('KEYS *'), ['a']);
    }
    const kv = newKv();
    await importInto(kv, '', '--from', `${url('app:pw@')}?db=15`, '--database=0', '--skip');
    assert.deepEqual(kv.plain('KEYS *'), ['b']);
    await ask('ACL SETUSER app -select -function');
    const { err } = await dryRun('', '--from', url('app:pw@'));
    assert.match(err, /^left out: other databases: can't tell .*--db 0\nwarning: .* has functions/);
  });

  it('copies all masters of a cluster, from a replica and without INFO', async (t) => {
    const settings = () => ({ 'cluster-enabled': 'yes', 'repl-diskless-sync-delay': '0' });
    const nodes = [await start(t, settings), await start(t, settings), await start(t, settings)];
    const [a, b, replica] = [nodes[0]!, nodes[1]!, nodes[2]!];
    const idOf = async ({ redis }: typeof a) =>
      bulkIn((await redis.ask([['CLUSTER', 'MYID']]))[0]!);
    await a.ask('CLUSTER SET-CONFIG-EPOCH 1', 'CLUSTER ADDSLOTSRANGE 0 8000');
    await b.ask('CLUSTER SET-CONFIG-EPOCH 2', 'CLUSTER ADDSLOTSRANGE 8001 16383');
    await a.ask(`CLUSTER MEET 127.0.0.1 ${b.port}`, `CLUSTER MEET 127.0.0.1 ${replica.port}`);
    await replica.ask(`CLUSTER MEET 127.0.0.1 ${b.port}`);
    for (const { shows } of nodes) await shows('CLUSTER INFO', /state:ok/);
    assert.equal(await replica.ask(`CLUSTER REPLICATE ${await idOf(a)}`), '+OK\r\n');
    for (const { ask } of nodes) await ask('ACL SETUSER app on >pw ~* +@all -@dangerous');
    for (const { ask } of [a, b]) await ask('SET a 1', 'SET b 1', 'SET c 1', 'SET d 1');
    for (const from of [a.url('app:pw@'), replica.url(), replica.url('app:pw@')]) {
      const kv = newKv();
      assert.equal((await importInto(kv, '', '--from', from)).err, '4 keys set\n');
    }

    // The masters disagree about a slot, as they do when one moves during the import.
    await b.ask(`CLUSTER SETSLOT 16383 NODE ${await idOf(a)}`);
    assert.match((await dryRun('', '--from', a.url())).err, /slots .* have changed their master/);
    await a.ask('ACL SETUSER app -cluster');
    const { code, err } = await dryRun('', '--from', a.url('app:pw@'));
    assert.equal(code, 1);
    assert.match(err, /can't find the masters.*\n.*\+cluster\|slots/);
  });

  it('names a replica that has lost its master', async (t) => {
    const { ask, port, url } = await start(t);
    await ask('SET k old', `REPLICAOF 127.0.0.1 ${port + 1}`);
    const { code, err } = await importInto(newKv(), '', '--from', url());
    assert.equal(code, 1);
    assert.match(err, /a replica that is not connected to its master/);
  });

  it('names the base file of an append-only directory', async (t) => {
    const dir = directoryFor(t);
    await start(t, () => ({ dir, appendonly: 'yes' })).then(({ ask }) => ask('SET k v'));
    const name = readdirSync(join(dir, 'appendonlydir')).find((file) => file.endsWith('.rdb'))!;
    const file = join(dir, 'appendonlydir', name);
    for (const { code, err } of [await dryRun('', file), await dryRun(readFileSync(file))]) {
      assert.equal(code, 1);
      const rest = err.replace(/^note: the RDB file was saved .*\n/m, '');
      assert.match(rest, /^left out: later changes: this is the base file.*\n.* 1 left out\n$/);
    }
  });

  it('connects with an authority and a client certificate', async (t) => {
    const dir = directoryFor(t);
    writeCertificates(dir, { hosts: LOCAL_HOSTS, days: 1 });
    const { ask, port } = await start(t, (tlsPort) => ({
      port: '0',
      'tls-port': `${tlsPort}`,
      'tls-ca-cert-file': join(dir, 'ca.pem'),
      'tls-cert-file': join(dir, 'node.pem'),
      'tls-key-file': join(dir, 'node-key.pem'),
    }));
    await ask('SET k v');
    const ca = ['--from-tls-ca', join(dir, 'ca.pem')];
    const cert = ['--from-tls-cert', join(dir, 'client.pem')];
    const key = ['--from-tls-key', join(dir, 'client-key.pem')];
    for (const [scheme, flags, expected] of [
      ['rediss', [...ca, ...cert, ...key], /^1 key set\n$/],
      ['valkeys', [...ca, ...cert, ...key], /^1 key set\n$/],
      ['rediss', [], /name its authority with --from-tls-ca/],
      ['rediss', ca, /may need a client certificate/],
      ['rediss', [...ca, ...cert], /a certificate needs its private key/],
      ['redis', ca, /--from-tls-ca needs an address with rediss:/],
      ['redis', [], /if it uses TLS, write rediss:/],
    ] as const) {
      const from = `${scheme}://127.0.0.1:${port}`;
      assert.match((await importInto(newKv(), '', '--from', from, ...flags)).err, expected);
    }
  });
});
