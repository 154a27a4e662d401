import assert from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  truncateSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { TRUST_MS } from '../../../src/nodejs/lock/directory-lock.ts';
import { acquireDirectoryLock } from '../../../src/nodejs/lock/lock.ts';
import { until } from '../../until.ts';
import { withCluster } from '../cluster.ts';
import { httpGet } from '../http-get.ts';
import { reservePorts } from '../ports.ts';
import { dkvsStatus, statusOf, untilProblem } from './reports.ts';

const filesOf = (directory: string, prefix: string): readonly string[] =>
  readdirSync(directory)
    .filter((name) => name.startsWith(prefix))
    .map((name) => join(directory, name));

function remove(directory: string, prefix: string): void {
  for (const file of filesOf(directory, prefix)) rmSync(file, { force: true });
}

const LOSSES: Readonly<Record<string, (directory: string) => void>> = {
  'its directory is emptied': (directory) => remove(directory, ''),
  'its log is deleted': (directory) => remove(directory, 'wal-'),
  'its hard state is deleted': (directory) => remove(directory, 'state.'),
  'its log is truncated in place': (directory) => {
    for (const file of filesOf(directory, 'wal-0')) truncateSync(file);
  },
  'its log is replaced by a copy': (directory) => {
    for (const file of filesOf(directory, 'wal-')) {
      cpSync(file, `${file}.copy`);
      renameSync(`${file}.copy`, file);
    }
  },
};

for (const [what, lose] of Object.entries(LOSSES)) {
  test(`a node acknowledges nothing after ${what}, and only /health/live passes`, async (t) => {
    const ports = await reservePorts();
    t.after(() => ports.release());
    await withCluster({ size: 1, flags: () => [`--http=${ports.first}`] }, async (cluster) => {
      lose(cluster.dataDirectory('n1'));
      await untilProblem(cluster, 'n1', 'files-missing');
      assert.match((await cluster.ask('n1', 'SET', 'a', 'b')).text, /^CLUSTERDOWN/);
      const health = (path: string) => httpGet(cluster.profile, ports.first, `/health/${path}`);
      const checks = await Promise.all(['live', 'ready', 'voter'].map(health));
      assert.deepEqual(
        checks.map(({ status }) => status),
        [200, 503, 503],
      );
      assert.match(checks[1]!.text, /no longer in the data directory/);
      const { code, out, err } = await dkvsStatus(cluster);
      assert.equal(code, 5);
      assert.match(out, / files missing\n\nMEMORY/);
      assert.match(err, /is no longer in the data directory of n1/);
      assert.match(err, /put it back, and restart the node/);
      await cluster.stop('n1', 60_000);
      assert.equal(cluster.exits.get('n1')!.code, 0);
    });
  });
}

test('a leader whose directory is moved under load keeps running, and the others go on', async () => {
  await withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const directory = cluster.dataDirectory(leader);
    const writers = cluster.startWriters(4, 'moved');
    renameSync(directory, `${directory}.moved`);
    // These need a new file of the log, which fails before the next regular look.
    for (let i = 0; i < 12; i++) void cluster.ask(leader, 'SET', 'large', 'x'.repeat(1_000_000));
    await untilProblem(cluster, leader, 'files-missing');
    const { lastIndex } = await statusOf(cluster, leader);
    await cluster.leader(cluster.others(leader));
    // By then, the node has failed to renew the lock of its directory for longer than it trusts it.
    await sleep(TRUST_MS + 2000);
    assert.equal((await statusOf(cluster, leader)).lastIndex, lastIndex);
    assert.match(cluster.log(leader), /"level":"error".*"code":"files-missing"/);
    assert.doesNotMatch((await dkvsStatus(cluster)).err, /peer ports/);
    await cluster.stop(leader);
    assert.equal(existsSync(directory), false);
    renameSync(`${directory}.moved`, directory);
    await cluster.start(leader);
    await cluster.verify(writers);
    await cluster.caughtUp();
  });
});

test('dkvs status asks for a stopped node first, if another has lost its files', async () => {
  await withCluster({}, async (cluster) => {
    await cluster.stop('n1');
    rmSync(cluster.dataDirectory('n3'), { recursive: true, maxRetries: 10 });
    await untilProblem(cluster, 'n3', 'files-missing');
    const advice = /Start the unreachable nodes that still have their data.* Stop the nodes whose/s;
    await until(
      async () => advice.test((await dkvsStatus(cluster)).err),
      () => 'the advice to start n1',
    );
  });
});

test('a halted node keeps its data when a second start makes the directory again', async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    const directory = cluster.dataDirectory('n1');
    await cluster.ask('n1', 'SET', 'a', 'last copy');
    const { keys } = await statusOf(cluster, 'n1');
    rmSync(directory, { recursive: true });
    await untilProblem(cluster, 'n1', 'files-missing');
    // The second start leaves a newer lock behind when it finds the port in use.
    mkdirSync(`${directory}.new`);
    const lock = await acquireDirectoryLock(`${directory}.new`);
    assert.ok('release' in lock);
    lock.release();
    renameSync(`${directory}.new`, directory);
    await sleep(2500);
    assert.equal((await statusOf(cluster, 'n1')).keys, keys);
    await cluster.stop('n1');
    assert.equal(cluster.exits.get('n1')!.code, 0);
  });
});

test('a node whose lock is deleted goes on', async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    remove(cluster.dataDirectory('n1'), 'lock.');
    await sleep(2500);
    assert.equal((await cluster.ask('n1', 'SET', 'a', 'b')).text, 'OK');
  });
});

test('a restart is enough after a moved file was put back', async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    await cluster.ask('n1', 'SET', 'a', 'b');
    const [file] = filesOf(cluster.dataDirectory('n1'), 'wal-0') as [string];
    const moved = join(cluster.directory, 'moved');
    renameSync(file, moved);
    await untilProblem(cluster, 'n1', 'files-missing');
    renameSync(moved, file);
    await cluster.stop('n1', 60_000);
    await cluster.start('n1');
    await cluster.leader();
    assert.match((await cluster.ask('n1', 'GET', 'a')).text, /^"?b"?$/);
  });
});
