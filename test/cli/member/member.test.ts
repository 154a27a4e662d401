import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { main } from '../../../src/cli/main.ts';
import { unknownFlags } from '../../../src/server/joining/join-command.ts';
import { until } from '../../until.ts';
import { FakeIo } from '../fake-io.ts';
import { bulk, FakeServer } from '../fake-server.ts';

type Row = readonly [id: number, name: string, address: string, role: string];

const THREE: readonly Row[] = [
  [1, 'n1', '10.0.0.1:7001@17001', 'voter'],
  [2, 'n2', '10.0.0.2:7001@17001', 'voter'],
  [3, 'n3', '10.0.0.3:7001@17001', 'voter'],
];
const JOINING: Row = [4, 'n4', '127.0.0.1:1@2', 'learner'];

const listOf = (rows: readonly Row[]): string =>
  `*${rows.length}\r\n${rows.map(([id, ...texts]) => `*4\r\n:${id}\r\n${texts.map(bulk).join('')}`).join('')}`;

describe('dkvs member', () => {
  let server: FakeServer;
  /** What MEMBER LIST answers. */
  let rows: readonly Row[];
  /** What every change answers. */
  let reply: string;

  beforeEach(async () => {
    rows = THREE;
    reply = '+OK\r\n';
    server = await FakeServer.listen((args) => (args[1] === 'LIST' ? listOf(rows) : reply));
  });
  afterEach(() => server.close());

  function run(...argv: string[]) {
    const io = new FakeIo();
    io.env['DKVS_CONNECT'] = server.address;
    return { io, code: main(argv, io) };
  }

  async function output(...argv: string[]) {
    const { io, code } = run('member', ...argv);
    return { code: await code, out: io.stdout.text, err: io.stderr.text };
  }

  const changes = (): readonly string[] =>
    server.received.map((args) => args.join(' ')).filter((line) => /^MEMBER (?!LIST)/.test(line));

  it('lists the members as a table, or as JSON', async () => {
    rows = [...THREE, JOINING];
    const { code, out } = await output('list');
    assert.equal(code, 0);
    assert.deepEqual(out.split('\n').slice(0, 2), [
      'ID  NAME  ADDRESS              ROLE',
      ' 1  n1    10.0.0.1:7001@17001  voter',
    ]);
    assert.match(out, /^ 4 {2}n4 .* learner$/m);
    const last = (await output('list', '--json')).out.trim().split('\n').at(-1)!;
    const [id, name, address, role] = JOINING;
    assert.deepEqual(JSON.parse(last), { id, name, address, role });
  });

  it('shows what is known without a leader, and says that it may be old', async () => {
    await server.close();
    const down = '-CLUSTERDOWN n1 knows of no leader in term 3; nothing was applied\r\n';
    server = await FakeServer.listen((args) => (args[2] === 'CURRENT' ? down : listOf(rows)));
    const { code, err, out } = await output('list', '--timeout=300ms');
    assert.equal(code, 0);
    assert.match(out, /^ 3 {2}n3 /m);
    assert.match(err, /^This list may be old, because no leader confirms it\. No leader: /);
  });

  const dryRuns: readonly (readonly [string, string, string, string])[] = [
    [
      'remove n3',
      'REMOVE n3',
      'n1, n2, n3: continues after 1 failure',
      'n1, n2: continues after no failure',
    ],
    [
      'add n4=10.0.0.4:7001',
      'ADD n4 10.0.0.4:7001@17001',
      'n1, n2, n3: continues after 1 failure',
      'n1, n2, n3, n4: continues after 1 failure',
    ],
    [
      'replace n1 n4=10.0.0.4:7001@9',
      'ADD n4 10.0.0.4:7001@9 REPLACE n1',
      'n1, n2, n3: continues after 1 failure',
      'n2, n3, n4: continues after 1 failure',
    ],
    [
      'move n3=[::1]:7001',
      'MOVE n3 [::1]:7001@17001',
      'n3 at 10.0.0.3:7001@17001',
      'n3 at [::1]:7001@17001',
    ],
  ];
  for (const [words, checked, now, after] of dryRuns) {
    it(`shows what "${words}" would do with --dry-run`, async () => {
      const { code, out } = await output(...words.split(' '), '--dry-run');
      assert.deepEqual([code, out], [0, `now:   ${now}\nafter: ${after}\n`]);
      assert.deepEqual(changes(), [`MEMBER CHECK ${checked}`]);
    });
  }

  it('prints the effect as JSON with --dry-run and --json', async () => {
    const { out } = await output('remove', 'n3', '--dry-run', '--json');
    const { now, after } = JSON.parse(out);
    assert.deepEqual([now.failures, after.failures], [1, 0]);
    assert.deepEqual(after.members, [
      { name: 'n1', address: '10.0.0.1:7001@17001' },
      { name: 'n2', address: '10.0.0.2:7001@17001' },
    ]);
  });

  it('exits with 1 and the reason if the cluster refuses, with --dry-run too', async () => {
    reply = '-ERR no member is named n9 (members: n1, n2, n3)\r\n';
    for (const flags of [[], ['--dry-run']]) {
      const { code, err, out } = await output('remove', 'n9', ...flags);
      assert.deepEqual([code, out], [1, '']);
      assert.equal(err, 'dkvs: no member is named n9 (members: n1, n2, n3)\n');
    }
  });

  it('exits with 6 and says where to look if the leader is lost before it answers', async () => {
    reply = '-UNKNOWN the leader has changed\r\n';
    const { code, err } = await output('remove', 'n3');
    assert.equal(code, 6);
    assert.match(
      err,
      /^dkvs: Outcome unknown: .*\n *The change may still happen\. See "dkvs status"/,
    );
  });

  it('waits until a removed member has left, and lists the rest', async () => {
    rows = [...THREE.slice(0, 2), [3, 'n3', '10.0.0.3:7001@17001', 'leaving']];
    const { io, code } = run('member', 'remove', 'n3');
    await until(
      () => changes().length === 1,
      () => io.stderr.text,
    );
    assert.equal(io.stdout.text, '');
    rows = THREE.slice(0, 2);
    assert.equal(await code, 0);
    assert.match(io.stdout.text, /^ID .*\n 1 {2}n1 .*\n 2 {2}n2 .*\n$/);
    assert.equal(io.listeners, 0);
  });

  it('says how to start a new member, and waits until it has a vote', async () => {
    rows = [...THREE, JOINING];
    const { io, code } = run('member', 'replace', 'n3', 'n4=127.0.0.1:1@2');
    io.terminal();
    await until(
      () => io.stderr.text.includes('Waiting for n4 to start'),
      () => io.stderr.text,
    );
    const start = 'dkvs serve --name n4 --address 127.0.0.1:1@2';
    assert.ok(
      io.stderr.text.startsWith(`Start n4 now: ${start} --join ${server.address} --data DIR\n`),
    );
    rows = [...THREE.slice(0, 2), [4, 'n4', '127.0.0.1:1@2', 'voter']];
    assert.equal(await code, 0);
  });

  it('mentions the secret that a node beyond loopback needs', async () => {
    rows = [...THREE, [4, 'n4', '10.0.0.4:7001@17001', 'voter']];
    const { err } = await output('add', 'n4=10.0.0.4:7001');
    assert.match(err, / --data DIR --peer-secret-file FILE\n$/);
  });

  it('names the flags that a node needs because others have them', () => {
    const known = { hasTls: true, hasUsers: true };
    const self = { name: 'n4', host: '127.0.0.1', port: 1, peerPort: 2 };
    const flags = unknownFlags(self, known).join(' ');
    assert.equal(flags, '--tls-ca FILE --tls-cert FILE --tls-key FILE --admin-password-file FILE');
  });

  it('ends with 1 after Ctrl-C, and says how to cancel the change', async () => {
    rows = [...THREE, JOINING];
    const { io, code } = run('member', 'add', 'n4=127.0.0.1:1@2');
    await until(
      () => io.listeners === 1,
      () => io.stderr.text,
    );
    io.signal('SIGINT');
    assert.equal(await code, 1);
    assert.match(
      io.stderr.text,
      /Stopped waiting, but .*\n.*To cancel it: dkvs member remove n4\n$/,
    );
    assert.equal(io.listeners, 0);
  });

  it('goes on waiting while the cluster has no leader', async () => {
    rows = [...THREE, JOINING];
    const { io, code } = run('member', 'remove', 'n4', '--timeout', '300ms');
    await until(
      () => changes().length === 1,
      () => io.stderr.text,
    );
    const { port } = server;
    await server.close();
    await new Promise((resolve) => setTimeout(resolve, 600));
    server = await FakeServer.listen(() => listOf(THREE), port);
    assert.equal(await code, 0);
  });

  const wrong: readonly (readonly [string, RegExp])[] = [
    ['', /member needs an action/],
    ['lits', /no action "lits"\n {2}did you mean `list`\?/],
    ['list n1', /member list takes no argument/],
    ['remove', /member remove needs one argument\n {2}usage: dkvs member remove NAME/],
    ['remove n1 n2', /member remove needs one argument/],
    ['add n4', /"n4" is not a member\n {2}members look like n1=10/],
    ['add n4=here', /"here" is not host:port/],
    ['replace n3', /needs two arguments\n {2}usage: dkvs member replace OLD NEW=HOST:PORT/],
    [
      'replace n3 n3=a:7',
      /needs another name than n3\n {2}If n3 has only moved: dkvs member move n3=a:7\./,
    ],
  ];
  for (const [words, expected] of wrong) {
    it(`refuses: dkvs member ${words}`, async () => {
      const { code, err } = await output(...words.split(' ').filter((word) => word !== ''));
      assert.equal(code, 2);
      assert.match(err, expected);
      assert.deepEqual(server.received, []);
    });
  }

  describe('and dkvs transfer', () => {
    it('names the new leader', async () => {
      reply = bulk('n2');
      const { io, code } = run('transfer');
      assert.deepEqual([await code, io.stdout.text], [0, 'n2 is the leader\n']);
      // It leads already.
      reply = '+OK\r\n';
      const again = run('transfer', 'n2');
      assert.deepEqual([await again.code, again.io.stdout.text], [0, 'n2 is the leader\n']);
      assert.deepEqual(server.received.at(-1), ['TRANSFER', 'n2']);
    });

    it('exits with the reason if the cluster refuses', async () => {
      reply = "-ERR n3 doesn't respond\r\n";
      const { io, code } = run('transfer', 'n3');
      assert.deepEqual([await code, io.stderr.text], [1, "dkvs: n3 doesn't respond\n"]);
      assert.equal(await run('transfer', 'n2', 'n3').code, 2);
    });
  });
});
