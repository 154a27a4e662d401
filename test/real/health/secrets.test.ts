import assert from 'node:assert/strict';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SecretWatch } from '../../../src/server/secret-watch.ts';
import { fetchWhole } from '../../fetch-whole.ts';
import { withCluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { dkvsStatus, untilProblem } from './reports.ts';

const SECRET = 'the secret that the node runs with';
const OTHER = 'a secret that the others do not know';

function filesWith(t: TestContext, text: string, ...names: readonly string[]): readonly string[] {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-secrets-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const files = names.map((name) => join(directory, name));
  for (const file of files) writeFileSync(file, text);
  return files;
}

test('a node warns while the file of its peer secret is missing or changed, and stays healthy', async (t) => {
  const [file] = filesWith(t, SECRET, 'secret') as [string];
  const ports = await reservePorts();
  t.after(() => ports.release());
  const flags = () => [`--peer-secret-file=${file}`, `--http=${ports.first}`];
  await withCluster({ size: 1, flags }, async (cluster) => {
    for (const [spoil, code, reason] of [
      [() => renameSync(file, `${file}.moved`), 'secret-unusable', /can't read .*secret: no such/],
      [() => writeFileSync(file, OTHER), 'secret-changed', /--old-peer-secret-file/],
    ] as const) {
      spoil();
      await untilProblem(cluster, 'n1', code);
      const status = await dkvsStatus(cluster);
      assert.equal(status.code, 0);
      assert.match(status.err, reason);
      for (const path of ['ready', 'voter'])
        assert.equal(
          (await fetchWhole(`http://127.0.0.1:${ports.first}/health/${path}`)).status,
          200,
        );
      writeFileSync(file, `${SECRET}\n`);
      await untilProblem(cluster, 'n1', code, false);
    }
  });
});

test('a rotation and a new password are not a problem, but a password that a start refuses is', async (t) => {
  const files = filesWith(t, SECRET, 'new', 'old', 'password');
  const [peerSecret, oldPeerSecret, adminPassword] = files as [string, string, string];
  const watch = new SecretWatch({ peerSecret, oldPeerSecret, adminPassword }, Buffer.from(SECRET));
  t.after(() => watch.stop());
  const status = () => watch.look().then(() => watch.status);
  for (const file of [peerSecret, adminPassword]) writeFileSync(file, OTHER);
  assert.deepEqual(await status(), { secretError: null, changedSecretFile: null });
  writeFileSync(oldPeerSecret, OTHER);
  assert.equal((await status()).changedSecretFile, peerSecret);
  writeFileSync(adminPassword, '\n');
  assert.match((await status()).secretError!, /password is empty/);
  rmSync(adminPassword);
  assert.match((await status()).secretError!, /can't read .*password: no such/);
});
