import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { certificateFiles, writeCertificates } from '../../src/nodejs/tls/local-certificates.ts';
import { timingFor } from '../../src/raft/timing.ts';
import { Replica } from '../../src/replica/replica.ts';
import { CONNECT, CUT_OFF } from '../../src/server/serve-contract.ts';
import { serveOptions } from '../../src/server/settings/serve-settings.ts';
import { Storage } from '../../src/storage/storage.ts';
import { slow } from '../amount.ts';
import { fetchWhole } from '../fetch-whole.ts';
import { reservePorts } from '../real/ports.ts';
import { ServedNode } from './served-node.ts';
import { Rig } from './settings-rig.ts';

// The parts of a node have their own tests. These show that `dkvs serve` connects them.

type Check = (rig: Rig, t: TestContext) => Promise<void>;

/** A node with this flag gives these replies. */
const replies =
  (flag: string, expected: Readonly<Record<string, RegExp>>): Check =>
  async (rig) => {
    await rig.alone(flag);
    for (const [line, reply] of Object.entries(expected)) assert.match(await rig.ask(line), reply);
  };

function certificatesOf({ folder }: Rig) {
  writeCertificates(folder, { hosts: ['127.0.0.1'], days: 30 });
  const { authority, node, client } = certificateFiles(folder);
  const read = (file: string) => readFileSync(file, 'latin1');
  return {
    flags: [`--tls-ca=${authority.cert}`, `--tls-cert=${node.cert}`, `--tls-key=${node.key}`],
    ca: read(authority.cert),
    identity: { cert: read(client.cert), key: read(client.key) },
  };
}

/** By the settings that each row covers. */
const CHECKS: Readonly<Record<string, Check>> = {
  'memory-limit': replies('--memory-limit=900mb', { 'INFO memory': /^memory_limit:943718400\b/m }),
  'max-clients': replies('--max-clients=17', { 'INFO clients': /^maxclients:17\b/m }),
  reads: replies('--reads=stale', { 'CONFIG GET reads': /stale/ }),
  'prefer-leader': replies('--prefer-leader', { STATUS: /"prefersLeader":true/ }),
  'key-bytes-max': replies('--key-bytes-max=2kb', { [`SET ${'k'.repeat(2049)} v`]: /2048/ }),
  'value-bytes-max': replies('--value-bytes-max=3kb', { [`SET k ${'v'.repeat(3073)}`]: /3072/ }),
  'allow-flushall': replies('--allow-flushall', { FLUSHALL: /^OK$/ }),
  'allow-flushdb': replies('--allow-flushdb=1,3', { 'CONFIG GET allow-flushdb': / 1,3$/ }),

  async 'name, cluster, data, listen'(rig) {
    await rig.serve(2, `--cluster=n2=${rig.address(2)}`, `--listen=${rig.address(5)}`);
    const { name, members } = JSON.parse(await rig.ask('STATUS', rig.address(5)));
    assert.deepEqual([name, members[0].address], ['n2', rig.address(2)]);
    assert.ok(existsSync(join(rig.folder, 'n2', 'state.0')));
    await assert.rejects(
      rig.serve(3, `--cluster=n3=${rig.address(3)}@${rig.port(5) + 10_000}`),
      /the port is in use/,
    );
  },

  async 'join, address, replace'(rig) {
    await (await rig.cluster([], [], []))[2]!.stop();
    const added = await rig.serve(
      4,
      `--join=${rig.address(1)}`,
      `--address=${rig.address(4)}`,
      '--replace=n3',
    );
    const addresses = async () =>
      JSON.parse(await rig.ask('STATUS')).members.map(
        ({ address }: { address: string }) => address,
      );
    const expected = [1, 2, 4].map((number) => rig.address(number));
    await added.until(async () => `${await addresses()}` === `${expected}`, 'n4 in place of n3');
  },

  async 'follower, sentinel-masters, sentinel-port, announce, announce-sentinel'(rig) {
    const flags = (number: number) => [
      ...[
        '--follower=sentinel',
        '--sentinel-masters=shop',
        `--sentinel-port=${rig.port(4 + number)}`,
      ],
      ...[`--announce=${rig.address(8 + number)}`, `--announce-sentinel=${rig.port(12 + number)}`],
    ];
    const [node] = await rig.cluster(flags(1), flags(2));
    for (const [line, reply] of Object.entries({
      'SENTINEL MASTERS': `^name shop .*port (${rig.port(9)}|${rig.port(10)}) `,
      'SENTINEL SENTINELS shop': `port ${rig.port(14)} `,
    }))
      await node!.until(async () => (await rig.ask(line, rig.address(5))).match(reply), reply);
  },

  async http(rig, t) {
    const [first, second] = await rig.cluster(['--prefer-leader'], [`--http=${rig.port(5)}`]);
    const statusOf = async (check: string) =>
      (await fetchWhole(`http://${rig.address(5)}/health/${check}`)).status;
    const answers = (expected: string) =>
      second!.until(
        async () => `${await Promise.all(['live', 'ready', 'voter'].map(statusOf))}` === expected,
        `${expected} from the checks live, ready and voter`,
      );
    await answers('200,200,200');
    // A follower with a full disk serves clients, but can't stand in for another voter.
    const full = t.mock.getter(Storage.prototype, 'space', function (this: Storage) {
      return this.state.name === 'n2' ? 'full' : 'ok';
    });
    await answers('200,200,503');
    full.mock.restore();
    await first!.stop();
    await answers('200,503,503');
  },

  async supervised(rig) {
    const flags = (http: number) => ['--supervised', `--http=${rig.port(http)}`];
    const nodes = await rig.cluster(flags(5), flags(6));
    const node = nodes[0]!;
    const statusAt = async (http: number) =>
      (
        await fetchWhole(`http://${rig.address(http)}/health/ready`, {
          headers: { connection: 'close' },
        })
      ).status;
    const report = (expected: string) =>
      node.until(async () => `${await Promise.all([5, 6].map(statusAt))}` === expected, expected);
    await report('200,200');
    node.io.typeLine(CUT_OFF);
    await report('503,503');
    node.io.typeLine(CONNECT);
    await report('200,200');
    await nodes[1]!.stop();
    node.io.endStdin();
    await node.exitCode;
    assert.match(node.io.stderr.text, /the supervisor has ended/);
  },

  async 'peer-secret-file, old-peer-secret-file'(rig) {
    const [old, current] = ['the previous peer secret', 'the current peer secret'].map((secret) =>
      rig.file(secret),
    );
    const rotated = `--peer-secret-file=${current}`;
    const [first, second] = await rig.cluster(
      [`--peer-secret-file=${old}`],
      [rotated, `--old-peer-secret-file=${old}`],
    );
    await first!.until(async () => /"leader":"n/.test(await rig.ask('STATUS')), 'a leader');
    await second!.stop();
    await rig.serve(2, `--cluster=n1=${rig.address(1)},n2=${rig.address(2)}`, rotated);
    await first!.until(() => first!.io.stderr.text.includes('SECRET_WRONG'), 'a refusal');
  },

  async 'admin-password-file, admin-user'(rig) {
    const login = { user: 'ada', password: 'the password of ada' };
    const node = await rig.alone(
      `--admin-password-file=${rig.file(login.password)}`,
      '--admin-user=ada',
    );
    await node.until(
      async () => (await rig.ask('ACL WHOAMI', rig.address(1), login)) === 'ada',
      'a login',
    );
    assert.match(await rig.ask('GET k'), /NOAUTH/);
  },

  async tls(rig) {
    const { flags, ca } = certificatesOf(rig);
    await rig.alone(...flags, '--tls=optional');
    for (const tls of [false, { ca }] as const)
      assert.equal(await rig.ask('PING', rig.address(1), { tls }), 'PONG');
    assert.notEqual(JSON.parse(await rig.ask('STATUS')).certificate, null);
  },

  async 'tls-ca, tls-cert, tls-key, tls-client-auth'(rig) {
    const { flags, ca, identity } = certificatesOf(rig);
    await rig.alone(...flags, '--tls-client-auth');
    assert.equal(await rig.ask('PING', rig.address(1), { tls: { ca, ...identity } }), 'PONG');
    for (const tls of [false, { ca }] as const)
      assert.notEqual(await rig.ask('PING', rig.address(1), { tls, deadlineMs: 1000 }), 'PONG');
  },

  async insecure({ folder }) {
    const flags = ['--name=n1', '--cluster=n1=192.0.2.1:7001', `--data=${folder}`];
    const start = () => Promise.reject(new Error('would listen now'));
    await assert.rejects(new ServedNode(flags, start).ready(), /say --insecure/);
    await assert.rejects(
      new ServedNode([...flags, '--insecure'], start).ready(),
      /would listen now/,
    );
  },

  async 'heartbeat, election-timeout'(rig, t) {
    // No reply shows them, and a busy machine would falsify a measurement.
    const { mock } = t.mock.method(Replica.prototype, 'start');
    await rig.alone('--heartbeat=70ms', '--election-timeout=450ms');
    assert.deepEqual((mock.calls[0]!.this as Replica)['options'].raftTiming, timingFor(70, 450));
  },

  async 'log-level'(rig) {
    const [node] = await rig.cluster(['--log-level=warn'], []);
    assert.match(node!.io.stderr.text, /"level":"warn"/);
    assert.doesNotMatch(node!.io.stderr.text, /"level":"info"/);
  },
};

it('each setting of `dkvs serve` has a row in the table of checks', () => {
  const covered = Object.keys(CHECKS).flatMap((names) => names.split(', '));
  assert.deepEqual(covered.sort(), serveOptions.map(({ name }) => name).sort());
});

describe('a setting reaches its part of the node', { skip: slow }, () => {
  for (const [names, check] of Object.entries(CHECKS)) {
    it(names, async (t) => {
      const rig = new Rig(await reservePorts());
      await check(rig, t).finally(() => rig.close());
    });
  }
});
