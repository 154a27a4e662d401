import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import {
  type MemberReport,
  unreachable,
  whyNoLeader,
} from '../../../src/client/members/member-reports.ts';
import { NO_FIRST_USER, TOO_MANY_CLIENTS } from '../../../src/protocol/errors.ts';
import { problemsOf } from '../../../src/protocol/problems.ts';
import { slow } from '../../amount.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';
import { bulk, FakeServer } from '../fake-server.ts';
import { runDkvs } from '../run-dkvs.ts';

describe('dkvs status', () => {
  const servers: FakeServer[] = [];
  let members: { name: string; address: string; vote?: boolean }[];
  let dead: string;

  before(async () => {
    for (const name of ['n1', 'n2', 'n10']) {
      const server = await FakeServer.listen(() =>
        bulk(
          JSON.stringify({
            name,
            address: server.address,
            role: name === 'n2' ? 'leader' : 'follower',
            term: 4,
            commitIndex: name === 'n2' ? 120 : 100,
            lastApplied: name === 'n2' ? 120 : 99,
            lastIndex: 120,
            leader: 'n2',
            phase: 'running',
            storage: name === 'n2' ? 'full' : 'ok',
            suspect: name === 'n10',
            version: name === 'n2' ? '0.17.0' : '0.16.0',
            gateways: [],
            problems: problemsOf({
              name,
              storage: name === 'n2' ? 'full' : 'ok',
              suspect: name === 'n10',
            }),
            dataBytes: 1000,
            dataBytesMax: 0,
            startsAlone: name === 'n1',
            peerPort: 17_009,
            members,
          }),
        ),
      );
      servers.push(server);
    }
    const gone = await FakeServer.listen(() => null);
    dead = gone.address;
    await gone.close();
    members = servers.map(({ address }, i) => ({
      name: ['n1', 'n2', 'n10'][i]!,
      address,
      vote: true,
    }));
    members.push({ name: 'n3', address: dead, vote: false });
  });
  after(() => Promise.all(servers.map((server) => server.close())));

  const status = (...argv: string[]) =>
    runDkvs(['status', ...argv], { env: { DKVS_CONNECT: servers[0]!.address } });

  it('prints one object per member with --json, whichever member it asks', async () => {
    const { code, out } = await status('--json');
    const objects = out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    assert.equal(code, 0);
    assert.deepEqual(
      objects.map(({ name, role }) => [name, role]),
      [
        ['n1', 'follower'],
        ['n2', 'leader'],
        ['n3', 'unreachable'],
        ['n10', 'follower'],
      ],
    );
    assert.deepEqual(objects[1], {
      name: 'n2',
      address: servers[1]!.address,
      answersAt: null,
      behind: null,
      snapshotPercent: null,
      snapshotError: null,
      lateCommits: null,
      prefersLeader: null,
      role: 'leader',
      term: 4,
      commitIndex: 120,
      lastApplied: 120,
      lastIndex: 120,
      leader: 'n2',
      phase: 'running',
      storage: 'full',
      suspect: false,
      differs: false,
      vote: true,
      dataBytes: 1000,
      dataBytesMax: 0,
      memory: null,
      diskCheckedAtMs: null,
      diskSpeed: null,
      gateways: [],
      recentFsyncMs: null,
      time: null,
      version: '0.17.0',
      problems: problemsOf({ name: 'n2', storage: 'full' }),
    });
    assert.deepEqual(objects[2], {
      name: 'n3',
      address: dead,
      answersAt: null,
      behind: null,
      snapshotPercent: null,
      snapshotError: null,
      lateCommits: null,
      prefersLeader: null,
      role: 'unreachable',
      term: null,
      diskSpeed: null,
      gateways: null,
      recentFsyncMs: null,
      time: null,
      version: null,
      problems: null,
      commitIndex: null,
      lastApplied: null,
      lastIndex: null,
      leader: null,
      phase: null,
      storage: null,
      suspect: null,
      differs: null,
      vote: false,
      dataBytes: null,
      dataBytesMax: null,
      memory: null,
      diskCheckedAtMs: null,
    });
  });

  it('says what to change in the command of a first node that is not alone any more', async () => {
    const { err } = await status();
    const [n1, n2, n10] = servers.map(({ address }) => address);
    assert.match(
      err,
      /^n1 was started with --cluster, as if it were alone\. .*second, empty cluster/,
    );
    assert.ok(err.includes(`--address ${n1}@17009 --join ${n2},${dead},${n10}\n`), err);
    assert.equal((await status('--json')).err, '');
  });

  it('asks a node at the address that it reports, if that is not where it has answered', async (t) => {
    for (const [address, health, ...nodes] of [
      [servers[0]!.address, 'ok'],
      [servers[1]!.address, 'address unreachable'],
      [dead, 'address unreachable'],
      [dead, 'address unreachable', dead],
    ] as const) {
      const own = { name: 'n1', address, role: 'leader', members: [{ name: 'n1', address }] };
      const alias = await FakeServer.listen(() => bulk(JSON.stringify(own)));
      t.after(() => alias.close());
      const { code, out } = await status('--connect', [alias.address, ...nodes].join(','));
      assert.equal(code, 0);
      assert.match(out, new RegExp(`^n1 +${address} +leader .* ${health}$`, 'm'));
    }
  });

  it('names the right that the user lacks', async () => {
    const refusal = "-NOPERM User app has no permissions to run the 'status' command\r\n";
    const server = await FakeServer.listen(() => refusal);
    const io = new FakeIo();
    io.env['DKVS_CONNECT'] = server.address;
    const code = await main(['status'], io);
    await server.close();
    const sentence = 'Not allowed: app lacks the right to STATUS.';
    assert.equal(code, 7);
    assert.match(io.stdout.text, new RegExp(` - .* ${sentence}\n$`));
    assert.doesNotMatch(io.stdout.text, /unreachable|NOPERM/);
    assert.ok(io.stderr.text.includes(sentence), io.stderr.text);
  });

  it('says whose corrupt logs keep the cluster without a leader', () => {
    const report = (name: string, what: 'sound' | 'suspect' | 'silent'): MemberReport => {
      const status = { ...unreachable(`${name}:1`, name), suspect: what === 'suspect' };
      const isUp = what !== 'silent';
      return { status: isUp ? { ...status, role: 'follower' } : status, details: null };
    };
    const whyWith = (...states: readonly ('sound' | 'suspect' | 'silent')[]) =>
      whyNoLeader(states.map((state, i) => report(`n${i + 1}`, state)));
    assert.equal(
      whyWith('suspect', 'suspect', 'sound'),
      'No leader. The logs of n1 and n2 are corrupt, so only n3 has a vote; 2 are needed.',
    );
    assert.equal(
      whyWith('suspect', 'sound', 'silent'),
      "No leader. The log of n1 is corrupt and n3 doesn't answer, so only n2 has a vote; 2 are needed.",
    );
    assert.equal(
      whyWith('suspect'),
      'No leader. The log of n1 is corrupt, so no member has a vote; 1 is needed.',
    );
    assert.match(whyWith('suspect', 'sound', 'sound'), /none has been elected yet \(3 of 3/);
    assert.match(whyWith('silent', 'silent', 'sound'), /^No leader: 1 of 3 nodes reachable, 2 /);
  });

  it('says so if the leader has too many clients, or is named but silent', async (t) => {
    const refuse = (socket: Socket) => socket.on('error', () => {}).end(`-${TOO_MANY_CLIENTS}\r\n`);
    const full = createServer((socket) => refuse(socket.resume())).listen(0, '127.0.0.1');
    t.after(() => void full.close());
    await once(full, 'listening');
    const crowded = { address: `127.0.0.1:${(full.address() as AddressInfo).port}` };
    let [leader, isProven] = [crowded.address, false];
    const followers: readonly FakeServer[] = await Promise.all(
      ['n2', 'n3'].map((name, i) =>
        FakeServer.listen(([command, level]) => {
          if (command === 'READS') return isProven && level === 'INDEX' ? ':0\r\n' : '-ERR no\r\n';
          const addresses = [leader, ...followers.map(({ address }) => address)];
          const all = addresses.map((address, at) => ({ name: `n${at + 1}`, address }));
          const own = { name, address: addresses[i + 1], term: 1, lastApplied: 1 };
          return bulk(JSON.stringify({ ...own, leader: 'n1', members: all }));
        }),
      ),
    );
    t.after(() => Promise.all(followers.map((server) => server.close())));
    const errorAt = async ({ address }: Pick<FakeServer, 'address'>) => {
      const { code, err } = await status('--connect', address, '--timeout=60s');
      assert.equal(code, 5);
      return err;
    };
    assert.match(await errorAt(followers[0]!), /The leader, n1, has too many .*--max-clients/s);
    assert.match(await errorAt(crowded), /No node reachable.*--max-clients/s);
    isProven = true;
    assert.match(await errorAt(followers[0]!), /works, .* n1, has too many .*--max-clients/s);
    [leader, isProven] = [dead, false];
    assert.match(await errorAt(followers[0]!), /No leader answers: the others name n1 .*network/s);
  });

  it('names the peer ports if a new cluster refuses or delays the login', {
    skip: slow,
  }, async (t) => {
    const refusing = await FakeServer.listen(() => `-TRYAGAIN ${NO_FIRST_USER}\r\n`);
    const silent = createServer((socket) => socket.on('error', () => {}).resume()).listen(
      0,
      '127.0.0.1',
    );
    t.after(() => Promise.all([refusing.close(), silent.close()]));
    await once(silent, 'listening');
    const errorAt = async (port: number, timeout: string) => {
      const env = { DKVS_PASSWORD: 'password' };
      const flags = [`--connect=127.0.0.1:${port}`, '--user=admin', `--timeout=${timeout}`];
      return (await runDkvs(['status', ...flags], { env, expectedCode: 5 })).err;
    };
    assert.match(
      await errorAt(refusing.port, '60s'),
      /\n {2}A new cluster accepts no login.*peer ports/,
    );
    assert.match(
      await errorAt((silent.address() as AddressInfo).port, '5s'),
      /longer --timeout\. A new cluster .*peer ports/,
    );
  });

  it('suggests a longer timeout if a node is too busy for the handshake of TLS', async (t) => {
    const busy = createServer((socket) => socket.on('error', () => {}).resume());
    t.after(() => busy.close());
    await once(busy.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(busy.address() as AddressInfo).port}`;
    const { code, err } = await status('--connect', address, '--tls', '--timeout=200ms');
    assert.equal(code, 5);
    assert.match(err, /try a longer --timeout/);
  });

  it('shows that a member is stopping, although it has a warning', async (t) => {
    const own = { name: 'n1', role: 'leader', phase: 'stopping', diskSpeed: 'slow' } as const;
    const problems = problemsOf(own);
    const server = await FakeServer.listen(() => bulk(JSON.stringify({ ...own, problems })));
    t.after(() => server.close());
    const { out, err } = await status('--connect', server.address);
    assert.match(out, / stopping\n$/);
    assert.match(err, /Slow fsync on n1/);
  });

  it('prints a table with the lag of each member', async () => {
    const lines = (await status()).out.split('\n');
    assert.match(
      lines[0]!,
      /^NAME +ADDRESS +ROLE +TERM +COMMIT +APPLIED +LAST +LAG +VERSION +HEALTH$/,
    );
    assert.match(lines[1]!, /^n1 .* follower +4 +100 +99 +120 +21 +0\.16\.0 +ok$/);
    assert.match(lines[2]!, /^n2 .* leader +4 +120 +120 +120 +0 +0\.17\.0 +disk full$/);
    assert.match(lines[4]!, /^n10 .* follower +4 +100 +99 +120 +21 +0\.16\.0 +suspect$/);
    assert.match(lines[3]!, /^n3 .* unreachable +- +- +- +- +- +- +connection refused$/);
  });

  it('exits with 5 if there is no leader', async () => {
    const io = new FakeIo();
    assert.equal(await main(['status', '--connect', dead], io), 5);
    assert.match(io.stdout.text, /unreachable .* connection refused\n/);
    assert.match(io.stderr.text, /^dkvs: No node reachable\.\n {2}Start the nodes, or name them/);
  });

  it('shows a node with invalid replies as unreachable', async () => {
    const server = await FakeServer.listen(() => bulk('{"role": '));
    const io = new FakeIo();
    assert.equal(await main(['status', '--connect', server.address], io), 5);
    assert.match(io.stdout.text, /unreachable .* not a DKVS node\n/);
    await server.close();
  });

  it('repeats with --watch until Ctrl-C', async () => {
    const io = new FakeIo();
    const done = main(['status', '--watch', '--connect', servers[0]!.address], io);
    await until(
      () => io.listeners === 1,
      () => io.stdout.text,
    );
    io.signal('SIGINT');
    assert.equal(await done, 0);
    assert.equal(io.listeners, 0);
  });
});
