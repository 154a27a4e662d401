import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { Redis } from 'ioredis';
import { connect } from '../../../src/api/client.ts';
import { PATIENCE_MS, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { type Command, DKVS } from '../program.ts';

const PASSWORD = 'the first password of the administrator';
const OTHER = 'the password of another user';
const PEER_SECRET = 'the secret that the peers share';

/** Where a file below the directory has one of the texts. */
const holders = (directory: string, texts: readonly string[]): readonly string[] =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .filter((file) => {
      const bytes = readFileSync(file);
      return texts.some((text) => bytes.includes(text));
    });

it('secrets appear in no log, error message, list of processes or data directory', {}, async () => {
  const secrets = [PASSWORD, OTHER, PEER_SECRET];
  const cluster = await Cluster.create({
    prepare: (directory) => {
      writeFileSync(join(directory, 'peer-secret'), PEER_SECRET);
      writeFileSync(join(directory, 'admin-password'), PASSWORD);
    },
    // One node has the password in the environment, and all log as much as they can.
    program: (name): Command | null =>
      name === 'n1' ? ['env', `DKVS_ADMIN_PASSWORD=${PASSWORD}`, ...DKVS] : null,
    flags: (name) => [
      '--log-level=debug',
      `--peer-secret-file=${join(cluster.directory, 'peer-secret')}`,
      ...(name === 'n1'
        ? []
        : [`--admin-password-file=${join(cluster.directory, 'admin-password')}`]),
    ],
  });
  try {
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    // Until the administrator exists, every login is refused.
    const login = { user: 'admin', password: PASSWORD, deadlineMs: PATIENCE_MS };
    const admin = connect(cluster.addresses, login);
    await admin.command(['DBSIZE']).finally(() => admin.close());
    const clients = cluster.members.map(({ port }) => {
      const client = new Redis({ port, username: 'admin', password: PASSWORD });
      return client.on('error', () => {});
    });
    const replies: string[] = [];
    for (const client of clients) {
      for (const command of [
        ['ACL', 'SETUSER', 'ann', 'on', `>${OTHER}`, '+@all'],
        ['ACL', 'SETUSER', 'ann', `>${OTHER}`, 'nonsense'],
        ['ACL', 'SETUSER', 'ann', `<${OTHER}!`],
        ['AUTH', 'ann', `${OTHER}!`],
        ['ACL', 'LIST'],
        ['CLIENT', 'LIST'],
        ['CONFIG', 'GET', '*'],
        ['INFO'],
        ['STATUS'],
      ] as const) {
        const [name, ...args] = command;
        const reply = await client.call(name, ...args).catch((error: Error) => error.message);
        replies.push(JSON.stringify(reply));
      }
      client.disconnect();
    }
    assert.match(replies.join('\n'), /user admin on #scrypt/);
    for (const name of cluster.names) {
      const line = readFileSync(`/proc/${cluster.pid(name)}/cmdline`, 'latin1');
      for (const secret of secrets) assert.ok(!line.includes(secret), line);
    }
    // A node that has lost its directory prints the command that lets it join again.
    await cluster.stop('n1');
    rmSync(cluster.dataDirectory('n1'), { recursive: true });
    await assert.rejects(cluster.start('n1'));
    await until(
      () => /^ {2}dkvs serve .*--replace n1/m.test(cluster.log('n1')) || null,
      () => cluster.log('n1'),
    );
    const logs = [...cluster.logs.values()].flat().join('\n');
    for (const secret of secrets) {
      assert.ok(!replies.join('\n').includes(secret), `${secret} in a reply`);
      assert.ok(!logs.includes(secret), `${secret} in a log`);
    }
    // A running node may rename a file after it was listed.
    await cluster.killAll();
    for (const name of ['n2', 'n3']) {
      assert.deepEqual(holders(cluster.dataDirectory(name), secrets), []);
    }
  } finally {
    await cluster.close();
  }
});
