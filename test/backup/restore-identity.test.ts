import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startNode } from '../../src/api/server.ts';
import { main } from '../../src/cli/main.ts';
import { packageRoot } from '../../src/nodejs/package-root.ts';
import { slow } from '../amount.ts';
import { FakeIo } from '../cli/fake-io.ts';
import { runDkvs } from '../cli/run-dkvs.ts';
import { reservePorts } from '../real/ports.ts';
import { ARCHIVING_RELEASES, buildRelease, missingRelease } from '../real/upgrade-build.ts';
import { backupOf } from './backup-file.ts';
import { ArchivedLog, newFolder, timeAt } from './replay/archived-log.ts';

const MEMBERS = '--cluster=n1=127.0.0.1:7001,n2=127.0.0.1:7002';
const NOW = new Date().toISOString();
const OLD_HASH = `#scrypt$15$${'0'.repeat(32)}$${'0'.repeat(64)}`;

const withUsers = () =>
  new ArchivedLog(
    'SET a 1',
    `ACL SETUSER root on ${OLD_HASH} allkeys allcommands`,
    `ACL SETUSER admin off ${OLD_HASH}`,
    'ACL SETUSER default off',
  );

function fileOf(content: string | Uint8Array): string {
  const file = join(newFolder(), 'file');
  writeFileSync(file, content);
  return file;
}

const snapshotIn = (data: string) =>
  readFileSync(join(data, readdirSync(data).find((name) => name.startsWith('snap'))!));

async function restore(source: string, ...flags: string[]) {
  const data = newFolder();
  const { code, out, err } = await runDkvs([
    'restore',
    source,
    MEMBERS,
    '--name=n1',
    `--token=${NOW}`,
    '--data',
    data,
    '--json',
    ...flags,
  ]);
  assert.equal(code, 0, err);
  return { ...JSON.parse(out), data, err };
}

describe('a restored cluster', { skip: slow }, () => {
  it('has one id and state for the same inputs, and another id for any others', async () => {
    // Reads change nothing, so only the flags can tell these restores apart.
    const archive = new ArchivedLog('SET a 1', 'GET a', 'GET a', 'SET b 2').archive();
    const password = (text: string) => `--admin-password-file=${fileOf(text)}`;
    const groups = [
      [[], ['--above=1', '--admin-password-file=']],
      [['--skip=4'], ['--skip=4', '--skip=4']],
      [
        ['--skip=4', '--skip=5'],
        ['--skip=5', '--skip=4'],
      ],
      [
        ['--skip=4', '--no-compare'],
        ['--no-compare', '--skip=4'],
      ],
      [[password('one')], [password('one\n')]],
      [[password('two')], [password('two')]],
    ];
    const ids = new Set<string>();
    for (const [flags, same] of groups) {
      const [first, second] = [
        await restore(archive, ...flags!),
        await restore(archive, ...same!, '--name=n2'),
      ];
      assert.deepEqual(snapshotIn(first.data), snapshotIn(second.data), `${flags}`);
      ids.add(first.clusterId);
    }
    assert.equal(ids.size, groups.length);
  });

  for (const { release, version } of ARCHIVING_RELEASES) {
    it(`is the one that version ${version} makes`, { skip: missingRelease(release) }, async () => {
      const [node, program] = await buildRelease(release);
      const archive = fileURLToPath(new URL('test/backup/archive/version-1', packageRoot));
      for (const source of [archive, fileOf(backupOf([['a', '1']]))]) {
        for (const flags of [
          ['--token=t', '--above=1'],
          ['--token=t', '--above=99999999999', `--reset-clock=${timeAt(0)}`],
        ]) {
          const data = newFolder();
          execFileSync(
            node,
            [program!, 'restore', source, MEMBERS, '--name=n2', '--data', data, ...flags],
            { stdio: 'pipe' },
          );
          assert.deepEqual(snapshotIn((await restore(source, ...flags)).data), snapshotIn(data));
        }
      }
    });
  }

  it('has a new id, and begins above every earlier restore of any source', async () => {
    const sources = [new ArchivedLog('SET a 1').archive(), fileOf(backupOf([['a', '1']]))];
    const ids = new Set<string>();
    let last = 0;
    for (const flags of [
      () => [],
      () => ['--name=n1', '--cluster=n1=127.0.0.1:7001'],
      () => ['--name=n1', MEMBERS, `--token=${new Date().toISOString()}`],
    ]) {
      for (const source of [...sources, ...sources]) {
        const argv = ['restore', source, '--data', newFolder(), '--json', ...flags()];
        const { clusterId, continuesFrom } = JSON.parse(
          (await runDkvs(argv, { expectedCode: 0 })).out,
        );
        assert.ok(continuesFrom > last && !ids.has(clusterId), `${argv}`);
        ids.add(clusterId);
        last = continuesFrom;
      }
    }
  });

  it('takes its revisions from a token that `date +%s` has printed', async () => {
    const backup = fileOf(backupOf([['a', '1']]));
    const seconds = Math.floor(Date.now() / 1000);
    const earlier = await restore(backup, `--token=${seconds - 1}`, '--above=0');
    const later = await restore(backup, `--token=${seconds}`, '--above=0');
    assert.equal(later.continuesFrom - earlier.continuesFrom, 200_000);
  });

  it('is refused if its hosts have nothing that tells it from an earlier restore', async () => {
    const backup = fileOf(backupOf([['a', '1']]));
    const inHours = (hours: number) =>
      `--token=${new Date(Date.now() + hours * 3_600_000).toISOString()}`;
    for (const flags of [
      [],
      ['--above=0'],
      ['--token=again'],
      ['--token=2027-01-31-1015', '--above=0'],
      [inHours(-24)],
      [inHours(1)],
      [inHours(1), '--above=0'],
    ]) {
      const data = newFolder();
      const { code, err } = await runDkvs([
        'restore',
        backup,
        MEMBERS,
        '--name=n1',
        '--data',
        data,
        ...flags,
      ]);
      assert.deepEqual([code, readdirSync(data)], [2, []]);
      await restore(backup, `--token=${/pass --token (\S+) on every host/.exec(err)![1]}`);
    }
  });

  it('continues above --above, whatever the time', async () => {
    const backup = fileOf(backupOf([['a', '1']]));
    for (const flags of [[], ['--token=any']]) {
      const { continuesFrom } = await restore(backup, `--above=${9e14}`, ...flags);
      assert.equal(continuesFrom, 9e14 + 2 ** 32);
    }
  });

  it('names its users, and takes a new password only from the flag', async () => {
    const archive = withUsers().archive();
    const { clusterId, err } = await restore(archive);
    assert.match(
      err,
      /users and passwords are those of entry 6.*Enabled: "root"\. .*--admin-password-file/,
    );
    const io = new FakeIo();
    const file = fileOf('revoked');
    Object.assign(io.env, { DKVS_ADMIN_PASSWORD: 'revoked', DKVS_ADMIN_PASSWORD_FILE: file });
    const config = fileOf(JSON.stringify({ 'admin-password-file': file }));
    await main(
      [
        'restore',
        archive,
        MEMBERS,
        `--token=${NOW}`,
        '--name=n1',
        '--data',
        newFolder(),
        '--config',
        config,
      ],
      io,
    );
    assert.ok(io.stdout.text.includes(clusterId), io.stderr.text);
  });

  it('lets admin in with the new password, also with data of the first release', async (t) => {
    const ports = await reservePorts();
    t.after(() => ports.release());
    const [address, password] = [`127.0.0.1:${ports.first}`, fileOf('new secret\n')];
    const login = [
      '--connect',
      address,
      '--user=admin',
      '--password-file',
      password,
      '--timeout=60s',
    ];
    for (const source of [withUsers().archive(), fileOf(backupOf([['a', '1']]))]) {
      const { data } = await restore(
        source,
        `--cluster=n1=${address}`,
        '--admin-password-file',
        password,
      );
      await using _node = await startNode({ name: 'n1', cluster: { n1: address }, data, log() {} });
      const { out, err } = await runDkvs(['acl', 'list', ...login]);
      assert.match(out, /user admin on .*~\* resetchannels &\* \+@all/, err);
      await runDkvs(['del', 'a', ...login]);
      const [deletion] = (await runDkvs(['history', 'a', ...login])).out.split(' ');
      const revived = await runDkvs(['export', `--skip=${deletion}`, ...login]);
      assert.equal(revived.out, '{"key":"a","value":"1"}\n', revived.err);
    }
  });
});
