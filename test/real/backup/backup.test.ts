import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { BackupFetcher } from '../../../src/backup/snapshot/fetch.ts';
import { byteString } from '../../../src/base/bytes/bytes.ts';
import { PartFile } from '../../../src/cli/backup/part-file.ts';
import { FetchProgress } from '../../../src/cli/backup/progress.ts';
import { main } from '../../../src/cli/main.ts';
import { Interruption } from '../../../src/cli/output/interruption.ts';
import type { Client } from '../../../src/client/client.ts';
import { FakeIo } from '../../cli/fake-io.ts';
import { outputOfDkvs } from '../../cli/run-dkvs.ts';
import { unmarked } from '../../interchange/export-lines.ts';
import { sleep, until } from '../../until.ts';
import { Cluster, withCluster } from '../cluster.ts';
import { PATIENT } from '../program.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

const KEYS = 200;
const VALUE_BYTES = 10_000;
/** A third of the backup. */
const KILL_AT_BYTES = (KEYS * VALUE_BYTES) / 3;
const FLAGS = { flags: () => [] };

const online = async (...argv: string[]) => (await spawnDkvs(argv, { expectedCode: 0 })).out;

/** Runs `dkvs` in this process, for commands that need no cluster. */
const offline = (...argv: string[]) => outputOfDkvs(argv, { env: PATIENT });

/** Sets keys, one at a time, and remembers the acknowledged ones. */
class Writer {
  readonly acknowledged = new Map<string, string>();
  private readonly client: Client;
  private readonly tag: string;
  private isStopped = false;
  private running: Promise<void> = Promise.resolve();

  constructor(cluster: Cluster, tag: string) {
    this.client = cluster.connect();
    this.tag = tag;
  }

  start(): void {
    this.running = this.run();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
    this.client.close();
  }

  private async run(): Promise<void> {
    for (let i = 0; !this.isStopped; i++) {
      const [key, value] = [`${this.tag}-${i}`, `value ${i}`];
      const done = await this.client.command(['SET', key, value]).then(
        () => true,
        () => false,
      );
      if (done) this.acknowledged.set(key, value);
      await sleep(1);
    }
  }
}

async function fill(client: Client): Promise<void> {
  const value = 'x'.repeat(VALUE_BYTES);
  const keys = Array.from({ length: KEYS }, (_, i) => `big-${i}`);
  await Promise.all(keys.map((key) => client.command(['SET', key, value])));
}

async function stored(client: Client, key: string): Promise<string | null> {
  const reply = await client.command(['GET', key]);
  return reply.kind === 'bulk' ? byteString(reply.bytes) : null;
}

async function restoreInto(cluster: Cluster, file: string): Promise<void> {
  const members = cluster.members.map(({ name, host, port, peerPort }) => {
    return `${name}=${host}:${port}@${peerPort}`;
  });
  for (const name of cluster.names) {
    const flags = [`--name=${name}`, `--data=${cluster.dataDirectory(name)}`];
    await offline(
      'restore',
      file,
      ...flags,
      `--cluster=${members.join(',')}`,
      '--token=t',
      '--above=1',
    );
  }
  await Promise.all(cluster.names.map((name) => cluster.start(name)));
}

describe('a backup of a running cluster', () => {
  it('restores a new cluster with every write acknowledged before it', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-backup-'));
    const file = join(directory, 'b');
    try {
      const before = new Map<string, string>();
      let facts = { revision: 0, keys: 0, node: '', clusterId: '' };
      await withCluster(FLAGS, async (cluster) => {
        await fill(cluster.client);
        const writers = ['a', 'b', 'c'].map((tag) => new Writer(cluster, tag));
        for (const writer of writers) writer.start();
        await until(
          () => writers[0]!.acknowledged.size > 50 || null,
          () => 'some writes',
        );
        for (const writer of writers) for (const pair of writer.acknowledged) before.set(...pair);
        facts = JSON.parse(await online('backup', file, '--json', ...cluster.cliFlags));
        assert.notEqual(facts.node, await cluster.leader(), 'the leader is not burdened');
        await cluster.client.command(['SET', 'late', 'x']);
        for (const writer of writers) await writer.stop();
      });
      const verified = JSON.parse(await offline('snapshot', 'verify', file, '--json'));
      assert.equal(verified.revision, facts.revision);
      const other = await Cluster.create(FLAGS);
      try {
        await restoreInto(other, file);
        const { client } = other;
        const deadline = { deadlineMs: 120_000 };
        const size = await client.command(['DBSIZE'], deadline);
        assert.deepEqual(size, { kind: 'integer', value: facts.keys });
        const check = async ([key, value]: readonly [string, string]) =>
          assert.equal(await stored(client, key), value, key);
        await Promise.all([...before].map(check));
        assert.equal((await stored(client, 'big-7'))?.length, VALUE_BYTES);
        assert.equal(await stored(client, 'late'), null, 'written after the backup');
        await client.command(['SET', 'new', 'x']);
        const leader = other.address(await other.leader());
        const status = JSON.parse(Buffer.from(await client.statusOf(leader)).toString());
        assert.equal(status.revision, facts.revision + 2 ** 32 + 1);
        assert.notEqual(status.clusterId, facts.clusterId);
      } finally {
        await other.close();
      }
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });

  it('restarts from another node when its source is killed', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-backup-'));
    const file = join(directory, 'b');
    const part = new PartFile(file, false);
    try {
      await withCluster(FLAGS, async (cluster) => {
        await fill(cluster.client);
        const io = new FakeIo();
        const progress = new FetchProgress(io);
        let received = 0;
        let victim = '';
        let killed: Promise<void> | null = null;
        const fetcher = new BackupFetcher({
          client: cluster.client,
          seeds: cluster.addresses,
          timeoutMs: 5000,
          node: null,
          sink: {
            write: (bytes) => {
              part.write(bytes);
              received += bytes.length;
              if (killed !== null || received < KILL_AT_BYTES) return;
              victim = progress.node;
              killed = cluster.kill(victim);
            },
            restart: () => part.restart(),
          },
          progress,
          interruption: new Interruption(io),
        });
        const backup = await fetcher.run();
        await killed;
        part.publish();
        assert.match(io.stderr.text, new RegExp(`^${victim} failed: .*; starting again\n$`));
        assert.notEqual(backup.node, victim);
        assert.equal(readFileSync(file).length, backup.snapshot.bytes);
        const verified = JSON.parse(await offline('snapshot', 'verify', file, '--json'));
        assert.deepEqual([verified.verdict, verified.id], ['ok', backup.snapshot.id]);
        assert.equal(verified.keys, KEYS + 1);
      });
      assert.deepEqual(readdirSync(directory), ['b']);
    } finally {
      part.discard();
      rmSync(directory, { recursive: true, force: true });
    }
  });

  it('can be exported and imported, also from the data of killed nodes', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-backup-'));
    const file = join(directory, 'lines');
    try {
      await withCluster(FLAGS, async (cluster) => {
        const { client } = cluster;
        const odd = Uint8Array.of(0xff, 0, 10);
        await client.command(['SET', odd, odd]);
        await client.command(['SET', 'a', 'old']);
        await online('export', file, ...cluster.cliFlags);
        await client.command(['DEL', odd]);
        await client.command(['SET', 'a', 'new']);
        const kept = await online('import', file, '--nx', '--json', ...cluster.cliFlags);
        assert.deepEqual(JSON.parse(kept), {
          set: 1,
          kept: 2,
          differing: 1,
          unsure: 0,
          expired: 0,
          refused: 0,
        });
        assert.equal(await stored(client, 'a'), 'new');
        const restored = await client.command(['GET', odd]);
        assert.deepEqual(restored.kind === 'bulk' && [...restored.bytes], [...odd]);
        await online('import', file, ...cluster.cliFlags);
        assert.equal(await stored(client, 'a'), 'old');
        // All members are killed, so the export reads their data directories.
        await cluster.killAll();
        const linesOf = async (...directories: readonly string[]) => {
          const flags = directories.map((directory) => `--data=${directory}`);
          return unmarked(await offline('export', ...flags))
            .split('\n')
            .sort();
        };
        const lines = unmarked(readFileSync(file, 'utf8')).split('\n').sort();
        for (const without of cluster.names) {
          const two = cluster.others(without).map((name) => cluster.dataDirectory(name));
          assert.deepEqual(await linesOf(...two), lines);
        }
        assert.deepEqual(await linesOf(cluster.directory), lines);
      });
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });
});

for (const level of ['index', 'stale']) {
  it(`a backup has the latest write although the node runs with --reads ${level}`, async () => {
    await withCluster({ size: 1, flags: () => [`--reads=${level}`] }, async (cluster) => {
      await cluster.ask('n1', 'BACKUP', 'BEGIN');
      await cluster.client.command(['SET', 'later', 'yes']);
      const io = new FakeIo();
      const options = ['--json', '--timeout=60s', ...cluster.cliFlags];
      assert.equal(await main(['backup', join(cluster.directory, 'backup'), ...options], io), 0);
      assert.equal(JSON.parse(io.stdout.text).keys, 2);
    });
  });
}
