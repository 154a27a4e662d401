import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SNAPSHOT_NEXT_NAME } from '../../../src/storage/snapshot/snapshot-file.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { missingHosts } from '../cut-off/namespaces.ts';
import { DKVS } from '../program.ts';
import { imitatedCgroups, realCgroups } from './cgroups.ts';
import { peakBytesOf } from './peak-memory.ts';
import { dkvsStatus, statusOf } from './reports.ts';
import { RUNTIMES } from './runtimes.ts';

const MIB = 2 ** 20;
const LIMIT_BYTES = 512 * MIB;
const WRITERS = 8;
const runtime = RUNTIMES[0]!;
const skip = runtime.skip || missingHosts();

/** Three nodes that each find their limit by themselves, as in a container. */
async function cagedCluster(t: TestContext): Promise<Cluster> {
  const directory = mkdtempSync(join(tmpdir(), 'dkvs-memory-'));
  const real = realCgroups(['n1', 'n2', 'n3'], LIMIT_BYTES);
  t.diagnostic(real === null ? 'the cgroups are imitated' : 'the cgroups are real');
  const cages = real ?? imitatedCgroups(directory, LIMIT_BYTES);
  const cluster = await Cluster.create({
    flags: () => ['--memory-limit=auto'],
    program: (name) => cages.around(name, [...runtime.node, DKVS[1]]),
  });
  t.after(async () => {
    await cluster.close();
    cages.close();
    rmSync(directory, { recursive: true });
  });
  await cluster.startAll();
  await cluster.levelRaised();
  return cluster;
}

/** Fails if a node was killed, or would have been by a real limit. */
function assertWithinLimit(cluster: Cluster): void {
  for (const [name, { wanted, signal }] of cluster.exits) assert.ok(wanted, `${name}: ${signal}`);
  for (const name of cluster.names.filter((one) => cluster.isRunning(one))) {
    const peakBytes = peakBytesOf(cluster.pid(name)!);
    assert.ok(peakBytes < LIMIT_BYTES, `${name} has used ${peakBytes} bytes`);
  }
}

/** Sends commands until each writer gets OOM. @returns the numbers of those that were applied */
async function fill(
  cluster: Cluster,
  command: (i: number) => readonly string[],
): Promise<number[]> {
  const applied: number[] = [];
  let next = 0;
  const write = async () => {
    for (;;) {
      const i = next++;
      if (i % 64 === 0) assertWithinLimit(cluster);
      const error = await cluster.client.command(command(i)).then(
        () => null,
        (thrown: Error) => thrown,
      );
      if (error === null) applied.push(i);
      else if (error.message.startsWith('OOM ')) return;
      else throw error;
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
  return applied;
}

const VALUE = 'v'.repeat(100_000);
const setLarge = (i: number) => ['SET', `large:${i}`, VALUE];

async function deleteLarge(cluster: Cluster, numbers: readonly number[]): Promise<void> {
  await cluster.client.command(['DEL', ...numbers.map((i) => `large:${i}`)]);
}

test('a cluster that is filled until it refuses survives a restart, and takes writes after deletes', {
  skip,
}, async (t) => {
  const cluster = await cagedCluster(t);
  await cluster.client.command(['RPUSH', 'jobs', 'a', 'b']);
  const stored = await fill(cluster, setLarge);
  assert.ok(stored.length * VALUE.length > LIMIT_BYTES / 2, `only ${stored.length} values fit`);
  const full = /The memory of n\d is full: with a limit of 512 MB, its data takes \d+ MB of \d+ MB/;
  // The limit can rise a little after a refusal, as the nodes' estimates settle. Then more must fit.
  for (
    let said = await dkvsStatus(cluster);
    !full.test(said.err);
    said = await dkvsStatus(cluster)
  ) {
    const from = Math.max(...stored) + 1;
    const more = await fill(cluster, (i) => setLarge(from + i));
    assert.ok(more.length > 0, `writes are refused, but the status says: ${said.err}`);
    stored.push(...more.map((i) => from + i));
  }
  await cluster.client.command(['LMOVE', 'jobs', 'running', 'LEFT', 'RIGHT']);
  // A backup makes the leader write a snapshot.
  await cluster.client.command(['BACKUP', 'BEGIN']);
  assertWithinLimit(cluster);

  await cluster.killAll();
  await cluster.startAll();
  assert.deepEqual(await cluster.client.command(['DBSIZE']), {
    kind: 'integer',
    value: stored.length + 2,
  });
  await cluster.caughtUp();
  await fill(cluster, (i) => ['SET', `more:${i}`, VALUE]);

  // Small elements take more memory for their size, and can't all reuse the pages of large values.
  await deleteLarge(
    cluster,
    stored.filter((i) => i % 3 === 0),
  );
  const fields = Array.from({ length: 500 }, (_, n) => [`field:${n}`, 'v'.repeat(40)]).flat();
  const setHash = (i: number) => ['HSET', `hash:${i}`, ...fields];
  const isTaken = () =>
    cluster.client.command(setHash(-1)).then(
      () => true,
      () => false,
    );
  await until(isTaken, () => 'a write after deletes');
  const hashes = await fill(cluster, setHash);
  assert.ok(hashes.length > 1000, `only ${hashes.length} hashes fit`);
  await cluster.caughtUp();
  assertWithinLimit(cluster);
});

test('a full cluster survives the deletion of most of its data during a snapshot', {
  skip,
}, async (t) => {
  const cluster = await cagedCluster(t);
  const stored = await fill(cluster, setLarge);
  const leader = await cluster.leader();
  const isWriting = () => existsSync(join(cluster.dataDirectory(leader), SNAPSHOT_NEXT_NAME));
  await until(
    () => !isWriting(),
    () => 'the end of the last snapshot',
  );
  await cluster.client.command(['DEL', `large:${stored.pop()}`]);
  const other = cluster.connect();
  t.after(() => other.close());
  const backup = other.commandTo(cluster.address(leader), ['BACKUP', 'BEGIN']);
  await until(isWriting, () => 'a snapshot');
  await deleteLarge(cluster, stored.slice(stored.length / 3));
  await backup;
  await cluster.caughtUp();
  assertWithinLimit(cluster);
  assert.match(cluster.log(leader), /its old values would not fit into the memory/);
});

test('a follower without room for two states drops its own before it loads a snapshot', {
  skip,
}, async (t) => {
  const cluster = await cagedCluster(t);
  const stored = await fill(cluster, setLarge);
  await deleteLarge(cluster, stored.splice(0, stored.length / 10));
  const leader = await cluster.leader();
  const [away] = cluster.others(leader) as [string];
  await cluster.caughtUp();
  const { lastIndex } = await statusOf(cluster, away);
  await cluster.stop(away);
  // It may have needed a snapshot during the fill, too.
  cluster.logs.get(away)!.length = 0;
  while ((await statusOf(cluster, leader)).firstIndex <= lastIndex + 100)
    await Promise.all(stored.slice(0, 64).map((i) => cluster.client.command(setLarge(i))));
  await cluster.start(away);
  await until(
    () => cluster.log(away).includes('snapshot-installed') || !cluster.isRunning(away),
    () => `the snapshot on ${away}`,
  );
  assertWithinLimit(cluster);
  assert.equal((await statusOf(cluster, away)).keys, stored.length);
});
