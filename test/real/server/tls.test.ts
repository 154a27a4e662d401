import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import { connect } from '../../../src/api/client.ts';
import { certificateFiles, writeCertificates } from '../../../src/nodejs/tls/local-certificates.ts';
import { mayMiss, missingTool, pythonWithRedis } from '../../tools.ts';
import { until } from '../../until.ts';
import { Cluster, withCluster } from '../cluster.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

const run = promisify(execFile);

const directory = mkdtempSync(join(tmpdir(), 'dkvs-tls-'));
const files = certificateFiles(directory);
const hosts = ['127.0.0.1', 'localhost'];
writeCertificates(directory, { hosts, days: 30 });
const ca = readFileSync(files.authority.cert, 'latin1');
const nodeFlags = [
  `--tls-ca=${files.authority.cert}`,
  `--tls-cert=${files.node.cert}`,
  `--tls-key=${files.node.key}`,
];
after(() => rmSync(directory, { recursive: true }));

/** What redis-py prints as a user who may only use keys that begin with "app:". */
const PYTHON = `
import sys, redis
r = redis.Redis(port=int(sys.argv[1]), ssl=True, ssl_ca_certs=sys.argv[2],
                username='app', password='of app', decode_responses=True)
print(r.set('app:python', 'yes'), r.get('app:python'))
try:
    r.get('other')
except redis.exceptions.NoPermissionError as error:
    print('refused')
`;

describe('a cluster with TLS', () => {
  let cluster: Cluster;
  let port: number;
  before(async () => {
    cluster = await Cluster.start({ flags: () => [...nodeFlags, '--follower=proxy'], tls: { ca } });
    port = cluster.member(await cluster.leader()).port;
    const rules = ['on', '>of app', '~app:*', '+@all', '-@admin', '-@dangerous'];
    await cluster.client.command(['ACL', 'SETUSER', 'app', ...rules]);
  });
  after(() => cluster.close());

  it('serves a user of ioredis', async () => {
    const user = { username: 'app', password: 'of app' };
    const client = new Redis({ host: '127.0.0.1', port, tls: { ca }, ...user });
    assert.equal(await client.set('app:from', 'ioredis'), 'OK');
    await assert.rejects(client.get('other'), /NOPERM/);
    client.disconnect();
  });

  it('serves a user of node-redis', async () => {
    const socket = { host: 'localhost', port, tls: true, ca } as const;
    const client = createClient({ socket, username: 'app', password: 'of app' });
    await client.connect();
    assert.equal(await client.set('app:from', 'node-redis'), 'OK');
    await assert.rejects(client.get('other'), /NOPERM/);
    client.destroy();
  });

  const python = pythonWithRedis();
  const noPython = python === null && mayMiss('python3-redis', 'redis-py is not installed');
  it('serves a user of redis-py', { skip: noPython }, async () => {
    const { stdout } = await run(python!, ['-c', PYTHON, String(port), files.authority.cert]);
    assert.equal(stdout, 'True yes\nrefused\n');
  });

  it('serves a user of redis-cli', { skip: missingTool('redis-cli') }, async () => {
    const flags = ['--tls', '--cacert', files.authority.cert, '-p', String(port), '--user', 'app'];
    const env = { ...process.env, REDISCLI_AUTH: 'of app' };
    const cli = async (...words: string[]) =>
      (await run('redis-cli', [...flags, ...words], { env })).stdout;
    assert.equal(await cli('SET', 'app:a', 'b'), 'OK\n');
    assert.match(await cli('GET', 'a'), /^NOPERM/);
    const plain = await run('redis-cli', ['-p', String(port), 'GET', 'a']);
    assert.match(plain.stdout, /^ERR this port only accepts connections with TLS/);
  });

  it('forwards commands to the leader', async () => {
    const [follower] = cluster.others(await cluster.leader());
    const { port: its } = cluster.member(follower!);
    const io = new Redis({ host: '127.0.0.1', port: its, tls: { ca } });
    assert.equal(await io.set('forwarded', 'yes'), 'OK');
    io.disconnect();
  });

  it('gives dkvs a hint when its settings are wrong', async () => {
    const get = async (...flags: string[]) => {
      const { code, out, err } = await spawnDkvs([
        'get',
        'a',
        `--connect=127.0.0.1:${port}`,
        '--timeout=5s',
        ...flags,
      ]);
      return code === 0 ? out : err;
    };
    // These try until their time is over, which must be enough for an answer from a busy machine.
    const url = `--connect=rediss://127.0.0.1:${port}`;
    const [plain, distrustful, byUrl] = await Promise.all([get(), get('--tls'), get(url)]);
    assert.match(byUrl, /unknown authority/);
    assert.match(plain, /only accepts connections with TLS.*\n.*--tls-ca/s);
    assert.match(distrustful, /unknown authority.*\n.*--tls-ca/s);
    assert.match(await get('--tls-ca=/no/such/file'), /\/no\/such\/file doesn't exist/);
    assert.match(await get('--tls=maybe'), /must be one of required, optional, off/);
  });

  it('uses new certificates after SIGHUP', async () => {
    const serial = () =>
      new Promise<string>((resolve, reject) => {
        const socket = connectTls({ host: '127.0.0.1', port, ca }, () => {
          resolve(socket.getPeerCertificate().serialNumber);
          socket.destroy();
        }).on('error', reject);
      });
    const old = await serial();
    writeCertificates(directory, { hosts, days: 30 });
    assert.equal(await serial(), old);
    process.kill(cluster.pid(await cluster.leader()), 'SIGHUP');
    await until(
      async () => (await serial()) !== old || null,
      () => 'another certificate',
    );
  });
});

describe('a running cluster', () => {
  it('moves to TLS and back, one node at a time, under load', async () => {
    const modes = new Map<string, string>();
    const flags = (name: string) => {
      const mode = modes.get(name) ?? 'off';
      return mode === 'off' ? [] : [`--tls=${mode}`, ...nodeFlags];
    };
    await withCluster({ flags, tls: { ca, mode: 'optional' } }, async (cluster) => {
      const load = cluster.startWriters(3, 'tls');
      const change = async (mode: string) => {
        for (const name of cluster.names) {
          await cluster.stop(name);
          modes.set(name, mode);
          await cluster.start(name);
          await cluster.caughtUp([name]);
        }
        const enough = load.acknowledged + 50;
        await until(
          () => load.acknowledged >= enough || null,
          () => `writes with --tls=${mode}`,
        );
      };
      const get = async (tls: false | { ca: string }) => {
        const client = connect([cluster.address('n1')], { tls, deadlineMs: 1000 });
        try {
          return (await client.command(['GET', 'started'])).kind;
        } catch (error) {
          return (error as Error).message;
        } finally {
          client.close();
        }
      };
      const replies = (tls: false | { ca: string }, reply: string) => {
        let last = '';
        const isThere = async () => {
          last = await get(tls);
          return last.includes(reply);
        };
        return until(isThere, () => `${reply}, not ${last}`);
      };
      await change('optional');
      await replies(false, 'bulk');
      await replies({ ca }, 'bulk');
      await change('required');
      await replies(false, 'it only accepts connections with TLS');
      await replies({ ca }, 'bulk');
      await change('optional');
      await change('off');
      await replies({ ca }, "it doesn't use TLS");
      await cluster.verify(load);
    });
  });
});
