import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { checkLimits, defaultLimits } from '../../../src/base/limits.ts';
import { START_ID_BYTES } from '../../../src/base/log/start-history.ts';
import { serveCommand } from '../../../src/cli/commands/serve.ts';
import { tableOf } from '../../../src/cli/commands.ts';
import { main } from '../../../src/cli/main.ts';
import { version } from '../../../src/nodejs/build-version.ts';
import { NodeDisk } from '../../../src/nodejs/files/disk.ts';
import type { RunningServer, ServeSettings } from '../../../src/server/serve-contract.ts';
import type { MemberAddress } from '../../../src/server/settings/member-addresses.ts';
import { localPeerSecret, readPeerSecret } from '../../../src/server/settings/peer-secret.ts';
import { limitsFor } from '../../../src/server/settings/serve-settings.ts';
import { Storage } from '../../../src/storage/storage.ts';
import { directory as newMember, smallLimits } from '../../storage/world.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';

const THREE = 'n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003@9';
const LINE = ['serve', '--name', 'n3', '--cluster', THREE, '--data', 'd'];

/** Stands in for the server, and records how it is used. */
class FakeReplica implements RunningServer {
  settings: ServeSettings | null = null;
  readonly address = { host: '127.0.0.1', port: 7003 };
  joined: Promise<void> = Promise.resolve();
  waitsFor: readonly string[] = [];
  stops = 0;
  fail: (error: Error) => void = () => {};
  stopped: () => void = () => {};
  readonly failed: Promise<Error> = new Promise((resolve) => {
    this.fail = resolve;
  });

  start = (settings: ServeSettings): Promise<RunningServer> => {
    this.settings = settings;
    return Promise.resolve(this);
  };

  known: readonly MemberAddress[] = [];

  members(): readonly MemberAddress[] {
    return this.known;
  }

  waitingFor(): readonly string[] {
    return this.waitsFor;
  }

  readonly cuts: boolean[] = [];

  setCutOff(isCutOff: boolean): void {
    this.cuts.push(isCutOff);
  }

  stop(): Promise<void> {
    this.stops++;
    return new Promise((resolve) => {
      this.stopped = resolve;
    });
  }
}

function serve(...argv: string[]) {
  const io = new FakeIo();
  const replica = new FakeReplica();
  const code = main(argv, io, tableOf([serveCommand(replica.start)]));
  return { io, replica, code };
}

const isReady = (io: FakeIo) =>
  until(
    () => {
      if (io.stdout.text !== '') return true;
      assert.doesNotMatch(io.stderr.text, /^dkvs: /m, `the start was refused: ${io.stderr.text}`);
      return false;
    },
    () => io.stderr.text,
  );

describe('dkvs serve', () => {
  it('passes its settings to the server, prints ready, and stops cleanly on SIGTERM', async () => {
    const { io, replica, code } = serve(...LINE);
    await isReady(io);
    assert.equal(io.stdout.text, 'ready n3 127.0.0.1:7003\n');
    const { self, members, listen, listenPeers, dataDirectory, timing, limits } = replica.settings!;
    assert.deepEqual([self.name, members.length, dataDirectory], ['n3', 3, 'd']);
    assert.deepEqual(listen, { host: '127.0.0.1', port: 7003 });
    assert.deepEqual(listenPeers, { host: '127.0.0.1', port: 9 });
    assert.deepEqual(timing, { heartbeatMs: 50, electionTimeoutMs: 300 });
    assert.deepEqual(limits, defaultLimits);
    io.signal('SIGTERM');
    await until(
      () => replica.stops === 1,
      () => 'stop',
    );
    replica.stopped();
    assert.equal(await code, 0);
    assert.equal(io.listeners, 0);
  });

  it('exits at once with 1 on a second signal', async () => {
    const { io, replica, code } = serve(...LINE);
    await isReady(io);
    io.signal('SIGINT');
    await until(
      () => replica.stops === 1,
      () => 'stop',
    );
    io.signal('SIGINT');
    assert.equal(await code, 1);
  });

  it('stops at once if it has not started yet', async () => {
    const io = new FakeIo();
    const code = main(LINE, io, tableOf([serveCommand(() => new Promise(() => {}))]));
    await until(
      () => io.listeners > 0,
      () => 'the start',
    );
    io.signal('SIGTERM');
    assert.equal(await code, 0);
    assert.match(io.stderr.text, /Stopped before the start was complete/);
    assert.equal(io.stdout.text, '');
  });

  it('names the command for a first node that is not alone any more', async () => {
    const places = [1, 2].map((n) => ({
      ...{ name: `n${n}`, host: '127.0.0.1', port: 7000 + n, peerPort: 17_000 + n },
    }));
    const start = async (...members: readonly string[]) => {
      const flags = ['--name', 'n1', '--data', 'd 1', '--heartbeat', '40', ...members];
      const { io, replica, code } = serve('serve', ...flags);
      replica.known = places;
      await isReady(io);
      await new Promise(setImmediate);
      replica.fail(new Error('over'));
      await code;
      return io.stderr.text;
    };
    assert.match(
      await start('--cluster', 'n1=127.0.0.1:7001'),
      /"use-join".* --name n1 --address 127.0.0.1:7001 --join 127.0.0.1:7002 --data 'd 1' --heartbeat 40"/,
    );
    for (const safe of [
      ['--cluster', 'n1=127.0.0.1:7001,n2=127.0.0.1:7002'],
      ['--address', '127.0.0.1:7001', '--join', '127.0.0.1:7002'],
    ]) {
      assert.doesNotMatch(await start(...safe), /use-join/);
    }
  });

  it('serves a network from a used directory only with TLS or --insecure', async (test) => {
    const data = mkdtempSync(join(tmpdir(), 'dkvs-restored-'));
    test.after(() => rmSync(data, { recursive: true }));
    const secret = `--peer-secret-file=${localPeerSecret(data)}`;
    const line = ['serve', '--name=n1', '--cluster=n1=10.0.0.1:7001', `--data=${data}`, secret];
    const errorOf = async (...flags: readonly string[]) => {
      const io = new FakeIo();
      const start = () => Promise.reject(new Error('would listen now'));
      await main([...line, ...flags], io, tableOf([serveCommand(start)]));
      return io.stderr.text;
    };
    assert.match(await errorOf(), /so the node needs TLS\n/);
    assert.match(await errorOf('--insecure'), /would listen now/);
    assert.match(await errorOf('--tls-cert=cert', '--tls-key=key'), /would listen now/);
  });

  it('is cut off and connected by its supervisor', async () => {
    const { io, replica, code } = serve(...LINE, '--supervised');
    await isReady(io);
    for (const order of ['cut-off', 'something newer', 'connect']) io.typeLine(order);
    assert.deepEqual(replica.cuts, [true, false]);
    io.signal('SIGTERM');
    io.signal('SIGTERM');
    await code;
  });

  it('serves HTTP only if it is told to, and to this machine unless a host is given', async () => {
    const places: readonly (readonly [readonly string[], object | null])[] = [
      [[], null],
      [['--http=off'], null],
      [['--http', '7100'], { host: '127.0.0.1', port: 7100 }],
      [['--http', '0.0.0.0:7100', '--insecure'], { host: '0.0.0.0', port: 7100 }],
    ];
    for (const [flags, place] of places) {
      const { io, replica, code } = serve(...LINE, ...flags);
      await isReady(io);
      assert.deepEqual(replica.settings!.http, place);
      io.signal('SIGTERM');
      io.signal('SIGTERM');
      await code;
    }
  });

  it('stops at the end of standard input only with --supervised', async () => {
    const alone = serve(...LINE);
    await isReady(alone.io);
    alone.io.endStdin();
    const supervised = serve(...LINE, '--supervised');
    await isReady(supervised.io);
    supervised.io.endStdin();
    await until(
      () => supervised.replica.stops === 1,
      () => 'stop',
    );
    supervised.replica.stopped();
    assert.equal(await supervised.code, 0);
    assert.equal(alone.replica.stops, 0);
    alone.io.signal('SIGTERM');
    await until(
      () => alone.replica.stops === 1,
      () => 'stop',
    );
    alone.replica.stopped();
    await alone.code;
  });

  it('exits with 1 and the reason if the server fails or does not start', async () => {
    const { io, replica, code } = serve(...LINE);
    await isReady(io);
    replica.fail(new Error('fsync log-1: EIO'));
    assert.equal(await code, 1);
    assert.match(io.stderr.text, /dkvs: fsync log-1: EIO/);
    const refused = new FakeIo();
    const start = () => Promise.reject(new Error('the directory is locked by process 7'));
    assert.equal(await main(LINE, refused, tableOf([serveCommand(start)])), 1);
    assert.match(refused.stderr.text, /^dkvs: the directory is locked by process 7\n$/);
  });

  it('logs JSON lines, or plain text on a terminal', async () => {
    for (const isTty of [false, true]) {
      const io = isTty ? new FakeIo().terminal() : new FakeIo();
      const replica = new FakeReplica();
      const code = main(LINE, io, tableOf([serveCommand(replica.start)]));
      await isReady(io);
      replica.settings!.log({
        level: 'info',
        event: 'role',
        message: 'leader in term 3',
        fields: { term: 3 },
      });
      replica.settings!.log({ level: 'debug', event: 'role', message: 'unseen', fields: {} });
      replica.fail(new Error('over'));
      await code;
      const line = io.stderr.text.split('\n')[1]!;
      if (isTty) {
        assert.match(line, /info.* n3 {2}leader in term 3$/);
      } else {
        const { time, ...rest } = JSON.parse(line);
        assert.match(time, /^\d{4}-.*Z$/);
        assert.deepEqual(rest, {
          level: 'info',
          node: 'n3',
          event: 'role',
          message: 'leader in term 3',
          term: 3,
        });
      }
      assert.doesNotMatch(io.stderr.text, /unseen/);
    }
  });

  it('first logs its version, data directory and addresses', async () => {
    const { io, replica, code } = serve(...LINE, '--data', '../d', '--listen', '127.0.0.1:5');
    await isReady(io);
    replica.settings!.log({ level: 'info', event: 'any', message: 'any', fields: {} });
    replica.fail(new Error('over'));
    await code;
    const { event, data, message } = JSON.parse(io.stderr.text.split('\n')[0]!);
    assert.deepEqual([event, data], ['starting', resolve('..', 'd')]);
    for (const part of [data, '127.0.0.1:5,', '127.0.0.1:10005', version()]) {
      assert.ok(message.includes(part), `${part} in: ${message}`);
    }
  });

  describe('a first start', () => {
    /** Runs a node that waits for others, with a mock clock. */
    async function waiting(test: TestContext) {
      test.mock.timers.enable({ apis: ['setTimeout'] });
      const io = new FakeIo();
      const replica = new FakeReplica();
      let join = () => {};
      replica.waitsFor = ['n1', 'n2'];
      replica.joined = new Promise((resolve) => {
        join = resolve;
      });
      const code = main(LINE, io, tableOf([serveCommand(replica.start)]));
      const pass = async (seconds: number) => {
        for (let i = 0; i < seconds; i++) {
          for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
          test.mock.timers.tick(1000);
        }
        await new Promise(setImmediate);
      };
      await pass(2);
      assert.match(io.stderr.text, /First start: waiting for n1, n2"/);
      return { io, replica, code, join, pass };
    }

    it('logs which nodes it waits for, and prints ready once it has joined', async (test) => {
      const { io, replica, code, join, pass } = await waiting(test);
      replica.waitsFor = ['n2'];
      await pass(3);
      assert.equal(io.stderr.text.match(/First start: waiting for n2"/g)?.length, 1);
      assert.equal(io.stdout.text, '');
      join();
      await pass(1);
      assert.match(io.stderr.text, /Joined the cluster/);
      assert.equal(io.stdout.text, 'ready n3 127.0.0.1:7003\n');
      replica.fail(new Error('over'));
      assert.equal(await code, 1);
    });

    it('prints ready after ten seconds with a warning, so that a script can continue', async (test) => {
      const { io, replica, code, pass } = await waiting(test);
      await pass(7);
      assert.equal(io.stdout.text, '');
      await pass(3);
      assert.equal(io.stdout.text, 'ready n3 127.0.0.1:7003\n');
      assert.match(io.stderr.text, /"warn".*Still waiting for n1, n2: start them now/);
      replica.fail(new Error('over'));
      assert.equal(await code, 1);
    });

    it('never prints ready if it is stopped or rejected', async (test) => {
      const { io, replica, code } = await waiting(test);
      replica.fail(new Error('emptied'));
      assert.equal(await code, 1);
      assert.equal(io.stdout.text, '');
    });
  });

  it('refuses a Sentinel port without its mode, or on another port of the node', async () => {
    for (const [flags, message] of [
      [['--sentinel-port=26379'], /needs --follower sentinel/],
      [['--follower=sentinel', '--listen=127.0.0.1:8001', '--sentinel-port=18001'], /use 18001/],
    ] as const) {
      const { io, code } = serve(...LINE, ...flags);
      assert.equal(await code, 2);
      assert.match(io.stderr.text, message);
    }
  });

  it('passes on the announced addresses, and refuses those that no client could use', async () => {
    const wrong = [
      '7001',
      'host',
      '0.0.0.0:1',
      '[::]:1',
      'a b:1',
      'a:0',
      'a:1@2',
      'ü:1',
      `${'a'.repeat(256)}:1`,
    ];
    for (const flag of [...wrong.map((text) => `--announce=${text}`), '--announce-sentinel=1']) {
      const { io, code } = serve(...LINE, flag);
      assert.equal(await code, 2, flag);
      assert.match(io.stderr.text, /--announce must be|needs --sentinel-port/);
    }
    const flags =
      '--follower=sentinel --sentinel-port=26379 --announce=[::1]:1 --announce-sentinel=2';
    const { io, replica, code } = serve(...LINE, ...flags.split(' '));
    await isReady(io);
    assert.deepEqual(replica.settings!.announced, {
      client: { host: '::1', port: 1 },
      sentinel: { host: '::1', port: 2 },
    });
    replica.fail(new Error('over'));
    await code;
  });

  it('passes on whether followers redirect or forward', async () => {
    for (const [flags, expected] of [
      [[], 'redirect'],
      [['--follower', 'proxy'], 'proxy'],
      [['--follower', 'standalone'], 'standalone'],
      [['--follower', 'sentinel'], 'sentinel'],
    ] as const) {
      const { io, replica, code } = serve(...LINE, ...flags);
      await isReady(io);
      assert.equal(replica.settings!.follower, expected);
      replica.fail(new Error('over'));
      await code;
    }
  });

  it('passes on how reads are answered', async () => {
    for (const [flags, expected] of [
      [[], 'log'],
      [['--reads', 'index'], 'index'],
    ] as const) {
      const { io, replica, code } = serve(...LINE, ...flags);
      await isReady(io);
      assert.equal(replica.settings!.reads, expected);
      replica.fail(new Error('over'));
      await code;
    }
  });

  const refused: [string[], RegExp][] = [
    [['serve', '--cluster', THREE, '--data', 'd'], /--name is missing/],
    [['serve', '--name', 'n1', '--data', 'd'], /--cluster is missing/],
    [['serve', '--name', 'n1', '--cluster', THREE], /--data is missing/],
    [[...LINE, '--name', 'm3'], /"m3".*\n.*did you mean `n3`/],
    [
      [...LINE, '--listen', '0.0.0.0:7003'],
      /0\.0\.0\.0:7003 is not loopback.*--peer-secret-file.*--insecure/s,
    ],
    [['serve', '--name', 'a', '--cluster', 'a=10.0.0.1:1', '--data', 'd'], /say --insecure/],
    [
      [...LINE, '--http', '0.0.0.0:7100'],
      /0\.0\.0\.0:7100 is not loopback, so a new cluster needs/,
    ],
    [[...LINE, '--http', 'everywhere'], /--http must be a port or host:port, not "everywhere"/],
    [[...LINE, '--old-peer-secret-file', 'old'], /ENOENT: old doesn't exist/],
    [[...LINE, '--admin-password-file', 'no-such-file'], /can't read the password file no-such/],
    [[...LINE, '--election-timeout', '80ms'], /too short for heartbeats every 50 ms/],
    [[...LINE, '--election-timeout', '149ms'], /too short .*\n.*at least three times as long/],
    [[...LINE, '--log-level', 'wran'], /one of debug, info, warn, error.*\n.*`warn`/],
    [[...LINE, '--follower', 'prxoy'], /--follower must be one of redirect, proxy.*\n.*`proxy`/],
    [[...LINE, '--reads', 'idnex'], /--reads must be one of log, index, stale.*\n.*`index`/],
    [[...LINE, '--value-bytes-max', '1e9'], /--value-bytes-max must be a size/],
    [[...LINE, '--value-bytes-max', '65mb'], /from 1 byte to 64mb, not "65mb"/],
    [[...LINE, '--key-bytes-max', '0kb'], /--key-bytes-max must be a size from 1 byte to 1mb/],
    [[...LINE, 'now'], /takes no argument/],
  ];
  for (const [argv, expected] of refused) {
    it(`rejects: dkvs ${argv.join(' ')}`, async () => {
      const { io, replica, code } = serve(...argv);
      assert.equal(await code, 2);
      assert.match(io.stderr.text, expected);
      assert.equal(replica.settings, null);
    });
  }

  it('lists what a new cluster beyond loopback lacks, with the commands that set it up', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-new-'));
    const [secret, password] = [join(directory, 'secret'), join(directory, 'password')];
    for (const file of [secret, password]) writeFileSync(file, '0123456789abcdef\n');
    const cluster = 'a=10.0.0.1:1,b=10.0.0.2:1,c=[::2]:1';
    const argv = [
      'serve',
      '--name',
      'a',
      '--cluster',
      cluster,
      '--data',
      join(directory, 'my data'),
    ];
    const refusal = async (...flags: string[]) => {
      const { io, replica, code } = serve(...argv, ...flags);
      assert.equal(await code, 2);
      assert.equal(replica.settings, null);
      return io.stderr.text;
    };
    const all = await refusal('--tls=off', '--max-clients', '7', '--supervised');
    assert.match(all, /needs a peer secret, TLS and a password for its user admin\n/);
    assert.match(all, /^ {4}dkvs certificates dkvs-secrets --hosts 10\.0\.0\.1,10\.0\.0\.2,::2$/m);
    const [command] = /^ {4}dkvs serve .*$/m.exec(all)!;
    const data = `--data '${join(directory, 'my data')}' --peer-secret-file dkvs-secrets/peer-secret`;
    const tls = ['ca ca', 'cert node', 'key node-key'].map((text) => {
      const [flag, file] = text.split(' ');
      return `--tls-${flag} dkvs-secrets/${file}.pem`;
    });
    const parts = [
      data,
      '--max-clients 7',
      ...tls,
      '--admin-password-file dkvs-secrets/admin-password',
    ];
    for (const part of ['--name a', ...parts.slice(1)]) assert.ok(command!.includes(part), part);
    assert.ok(command!.includes(`--data '${join(directory, 'my data')}'`), command);
    assert.doesNotMatch(command!, /supervised|tls=/);
    const back = '--name a --address 10.0.0.1:1@10001 --join 10.0.0.2:1,[::2]:1 --replace a';
    assert.ok(all.replaceAll("'", '').includes(back.replace('@10001', '')), all);
    const some = await refusal('--peer-secret-file', secret, '--admin-password-file', password);
    assert.match(some, /needs TLS\n/);
    assert.doesNotMatch(some, /0123456789/);
    const { io, replica, code } = serve(...argv, '--insecure');
    await isReady(io);
    assert.equal(replica.settings!.failureWithoutUsers, undefined);
    replica.fail(new Error('over'));
    await code;
    rmSync(directory, { recursive: true });
  });

  it('calls a directory new until its node has promised something, whatever else a volume has', async () => {
    const volume = mkdtempSync(join(tmpdir(), 'dkvs-volume-'));
    const secret = join(volume, 'lost+found', 'secret');
    mkdirSync(join(volume, 'lost+found'));
    mkdirSync(join(volume, '.snapshot'));
    writeFileSync(secret, '0123456789abcdef\n');
    const argv = ['serve', '--name', 'a', '--cluster', 'a=10.0.0.1:1', '--data', volume];
    const isCalledNew = async () => {
      const { io, code } = serve(...argv, '--peer-secret-file', secret);
      assert.equal(await code, 2);
      assert.match(
        io.stderr.text,
        /(cluster needs TLS and a password for its user admin|node needs TLS)\n/,
      );
      return io.stderr.text.includes('a new cluster needs');
    };
    assert.ok(await isCalledNew());
    const disk = new NodeDisk(volume);
    Storage.create(disk, smallLimits, newMember);
    assert.ok(await isCalledNew(), 'the first start has waited for the others in vain');
    const storage = Storage.open(disk, smallLimits, new Uint8Array(START_ID_BYTES));
    assert.ok(storage instanceof Storage);
    await new Promise<void>((saved) => storage.saveIdentity({ established: true }, saved));
    await new Promise<void>((closed) => storage.close(closed));
    assert.equal(await isCalledNew(), false, 'the cluster exists');
    disk.close();
    rmSync(volume, { recursive: true });
  });

  it('takes the password of the first user from the environment', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-password-'));
    const file = join(directory, 'password');
    writeFileSync(file, ' from the file \n');
    for (const [flags, expected] of [
      // An editor or a tool has added the line end.
      [[], 'from the environment'],
      [['--admin-password-file', file], ' from the file '],
      [['--admin-password-file='], null],
    ] as const) {
      const io = new FakeIo();
      io.env['DKVS_ADMIN_PASSWORD'] = 'from the environment\n';
      const replica = new FakeReplica();
      const code = main([...LINE, ...flags], io, tableOf([serveCommand(replica.start)]));
      await isReady(io);
      const password = replica.settings!.administrator?.password;
      assert.equal(
        password === undefined ? null : Buffer.from(password as Uint8Array).toString(),
        expected,
      );
      replica.fail(new Error('over'));
      await code;
    }
    rmSync(directory, { recursive: true });
  });

  it('listens beyond loopback if its members share a secret', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-secret-'));
    const file = join(directory, 'secret');
    const secret = (text: string) => writeFileSync(file, text);
    // The cluster exists: a node has used the directory.
    const data = join(directory, 'data');
    mkdirSync(data);
    writeFileSync(join(data, 'state.0'), '');
    const argv = ['serve', '--name', 'a', '--cluster', 'a=10.0.0.1:1', '--data', data];
    const asked = ['--peer-secret-file', file, '--tls-cert=cert', '--tls-key=key'];
    const refusal = async () => {
      const { io, replica, code } = serve(...argv, ...asked);
      assert.equal(await code, 2);
      assert.equal(replica.settings, null);
      return io.stderr.text;
    };
    assert.match(await refusal(), /can't read --peer-secret-file: ENOENT.*\n.*head -c 32/);
    secret(`${' '.repeat(20)}0123456789abcde\n`);
    assert.match(await refusal(), /has 15 bytes: it must have 16 to 4096/);
    secret('0123456789abcdef\n');
    const { io, replica, code } = serve(...argv, ...asked);
    await isReady(io);
    assert.equal(Buffer.from(replica.settings!.peerSecret!).toString(), '0123456789abcdef');
    assert.doesNotMatch(io.stderr.text, /0123456789/);
    assert.equal(replica.settings!.failureWithoutUsers?.code, 'open');
    replica.fail(new Error('over'));
    await code;
    rmSync(directory, { recursive: true });
  });

  it('refuses to begin an open cluster with DKVS_REQUIREPASS', async () => {
    const [io, replica] = [new FakeIo(), new FakeReplica()];
    io.env['DKVS_REQUIREPASS'] = 'sesame';
    assert.equal(await main(LINE, io, tableOf([serveCommand(replica.start)])), 2);
    assert.match(io.stderr.text, /DKVS_REQUIREPASS doesn't protect.*\n.*DKVS_ADMIN_PASSWORD/);
    assert.doesNotMatch(io.stderr.text, /sesame/);
  });

  it('creates the secret of a local cluster once, readable only by its owner', () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-secret-'));
    const file = localPeerSecret(join(directory, 'new'));
    const first = readPeerSecret(file);
    assert.ok(first.length >= 40);
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.deepEqual(readPeerSecret(localPeerSecret(join(directory, 'new'))), first);
    rmSync(directory, { recursive: true });
  });

  it('takes the sizes of keys and values in bytes or with units', async () => {
    const MIB = 2 ** 20;
    // The flags; then the size of a key, of a value, and of a value beside older builds.
    const cases = [
      [[], 8192, 4 * MIB],
      [['--key-bytes-max', '100', '--value-bytes-max', '4194304'], 100, 4 * MIB],
      [['--key-bytes-max', '1.5kb', '--value-bytes-max', '64MiB'], 1536, 64 * MIB],
      [['--key-bytes-max', '1Mi', '--value-bytes-max', '8m'], MIB, 8e6],
    ] as const;
    for (const [flags, ...sizes] of cases) {
      const { io, replica, code } = serve(...LINE, ...flags);
      await isReady(io);
      const { keyBytesMax, valueBytesMax } = replica.settings!.limits;
      assert.deepEqual([keyBytesMax, valueBytesMax], sizes);
      replica.fail(new Error('over'));
      await code;
    }
  });

  it('passes on the maximum number of clients', async () => {
    const { io, replica, code } = serve(...LINE, '--max-clients', '7');
    await isReady(io);
    assert.equal(replica.settings!.limits.clientsMax, 7);
    replica.fail(new Error('over'));
    await code;
  });

  it('listens beyond loopback with --insecure, and warns about an even number of members', async () => {
    const argv = ['serve', '--name', 'a', '--cluster', 'a=10.0.0.1:1,b=10.0.0.2:1', '--data', 'd'];
    const { io, replica, code } = serve(...argv, '--insecure', '--listen', '0.0.0.0:5@6');
    await isReady(io);
    assert.deepEqual(replica.settings!.listenPeers, { host: '0.0.0.0', port: 6 });
    assert.match(io.stderr.text, /A cluster of 2 tolerates no more failures than one of 1/);
    replica.fail(new Error('over'));
    await code;
  });
});

describe('dkvs serve --join', () => {
  const JOIN = ['--name', 'n4', '--data', 'd', '--join', '127.0.0.1:7001, 127.0.0.1:7002'];

  it('passes on where the cluster is, and where the new member will be', async () => {
    const { io, replica, code } = serve('serve', ...JOIN, '--address', '127.0.0.1:7004@9');
    await isReady(io);
    const { join: joining, listen, listenPeers, members } = replica.settings!;
    const self = { name: 'n4', host: '127.0.0.1', port: 7004, peerPort: 9 };
    const nodes = ['127.0.0.1:7001', '127.0.0.1:7002'];
    assert.deepEqual(joining, { nodes, self, replaces: null });
    assert.deepEqual([members.length, listen.port, listenPeers.port], [0, 7004, 9]);
    replica.fail(new Error('over'));
    await code;
  });

  const wrong: readonly (readonly [string, readonly string[], RegExp])[] = [
    ['no address', JOIN, /--address is missing/],
    ['two ways to start', [...JOIN, '--cluster', THREE], /--join and --cluster can't be combined/],
    [
      'a replacement without --join',
      [...LINE.slice(1), '--replace', 'n1'],
      /--replace needs --join/,
    ],
  ];
  for (const [what, argv, expected] of wrong) {
    it(`refuses ${what}`, async () => {
      const { io, code } = serve('serve', ...argv);
      assert.equal(await code, 2);
      assert.match(io.stderr.text, expected);
    });
  }
});

describe('the limits', () => {
  it('allow FLUSHALL only with --allow-flushall', async () => {
    for (const more of [[], ['--allow-flushall']]) {
      const { io, replica, code } = serve(...LINE, ...more);
      await isReady(io);
      assert.equal(replica.settings?.limits.allowFlushall, more.length > 0);
      io.signal('SIGTERM');
      io.signal('SIGTERM');
      await code;
    }
  });

  it('allow FLUSHDB in the databases of --allow-flushdb', async () => {
    const { io, replica, code } = serve(...LINE, '--allow-flushdb=1,2', '--allow-flushdb=15');
    await isReady(io);
    assert.equal(replica.settings?.limits.flushableDatabases, 0x8006);
    io.signal('SIGTERM');
    io.signal('SIGTERM');
    await code;
    for (const wrong of ['16', '1,', 'all'])
      assert.equal(await serve(...LINE, `--allow-flushdb=${wrong}`).code, 2);
  });

  it('stay consistent for every maximum size of keys and values', () => {
    for (const key of [1, 8192, 1 << 20]) {
      for (const value of [1, 1000, 1 << 20, (1 << 20) + 1, 64 << 20]) {
        const limits = limitsFor(key, value);
        checkLimits(limits);
        assert.deepEqual([limits.keyBytesMax, limits.valueBytesMax], [key, value]);
      }
    }
  });
});
