import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import { TypedLine } from '../../../src/cli/demo/inline-connection.ts';
import type { Writers } from '../../../src/cli/demo/writers.ts';
import { formatAddress } from '../../../src/client/address.ts';
import type { Client } from '../../../src/client/client.ts';
import { ReplyError } from '../../../src/client/errors.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';
import { backupOf } from '../../backup/backup-file.ts';
import { outputOfDkvs } from '../../cli/run-dkvs.ts';
import { commitOf } from '../../releases.ts';
import { PATIENCE_MS, sleep, until } from '../../until.ts';
import { Cluster, type ClusterOptions, USUAL_TIMING, withCluster } from '../cluster.ts';
import { type Command, DKVS, PATIENT, Program } from '../program.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';
import { ARCHIVING_RELEASES, buildRelease, missingRelease } from '../upgrade-build.ts';

/** The first released build. */
let OLD: Command;
const NEW: Command = DKVS;

const LOAD = 'upgrade';
const WRITERS = 3;
/** Leaves processor time to the nodes. */
const READ_PAUSE_MS = 5;

/** Which build each node runs from its next start on. */
type Builds = Map<string, Command>;

/** Three nodes of a released build; followers forward commands, so each node answers reads. */
async function withOldCluster(
  body: (cluster: Cluster, builds: Builds) => Promise<void>,
  old: Command = OLD,
  timing: ClusterOptions = {},
) {
  const builds: Builds = new Map();
  const program = (name: string) => builds.get(name) ?? old;
  const flags = () => ['--follower=proxy'];
  await withCluster({ ...timing, program, flags }, (cluster) => body(cluster, builds));
}

/** Writers, and a reader at each node. */
class Traffic {
  private readonly cluster: Cluster;
  private readonly load: Writers;
  private readonly readers: readonly Promise<void>[];
  private readonly latest: number[] = Array(WRITERS).fill(0);
  private isStopping = false;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.load = cluster.startWriters(WRITERS, LOAD);
    this.readers = cluster.names.map((name) => this.read(name));
  }

  /** Waits until writes have been acknowledged after this call. */
  async continues(): Promise<void> {
    const enough = this.load.acknowledged + 50;
    await until(
      () => this.load.acknowledged >= enough || null,
      () => 'acknowledged writes',
    );
  }

  async stopAndVerify(): Promise<void> {
    this.isStopping = true;
    await Promise.all(this.readers);
    await this.verifyIn(this.cluster);
  }

  /** Checks that a cluster has every acknowledged write. */
  async verifyIn(cluster: Cluster): Promise<void> {
    await cluster.verify(this.load);
  }

  /** A writer's counter only grows. No read, at any node, may be older than one that has ended. */
  private async read(name: string): Promise<void> {
    const client = this.cluster.connect(1000);
    for (let i = 0; !this.isStopping && !this.cluster.isClosed; i = (i + 1) % WRITERS) {
      const atLeast = this.latest[i]!;
      const text = await readAt(client, this.cluster.address(name), this.load.counterOf(i));
      await sleep(READ_PAUSE_MS);
      if (text === null) continue;
      assert.ok(Number(text) >= atLeast, `${name} answered ${text} after ${atLeast} was read`);
      this.latest[i] = Math.max(this.latest[i]!, Number(text));
    }
    client.close();
  }
}

/** Null if there is no value, or the node can't answer. */
async function readAt(client: Client, address: string, key: string): Promise<string | null> {
  const reply = await client.commandTo(address, ['GET', key]).catch(() => null);
  return reply?.kind === 'bulk' ? Buffer.from(reply.bytes).toString() : null;
}

/** Replaces the build of a running node. */
async function changeBuild(
  cluster: Cluster,
  builds: Builds,
  name: string,
  to: Command,
  end: 'kill' | 'stop',
): Promise<void> {
  await (end === 'kill' ? cluster.kill(name) : cluster.stop(name, PATIENCE_MS));
  if (end === 'stop') assert.equal(cluster.exits.get(name)?.code, 0);
  builds.set(name, to);
  await cluster.start(name);
  await cluster.caughtUp([name]);
}

/** Runs a command of one build. @returns what it prints */
async function runWith(build: Command, ...args: string[]): Promise<string> {
  // In this process: starting another one for each command would take most of the test's time.
  if (build === NEW) return await outputOfDkvs(args, { env: PATIENT });
  return (await spawnDkvs(args, { program: build, expectedCode: 0 })).out;
}

const sortedLines = (text: string) => text.split('\n').sort();

/** What `status --json` says of each member that doesn't change from one moment to the next. */
async function statusBy(build: Command, connect: string) {
  const lines = (await runWith(build, 'status', '--json', connect)).trim().split('\n');
  return lines.map((line) => {
    const { name, address, role, term, leader, phase, storage, suspect } = JSON.parse(line);
    return { name, address, role, term, leader, phase, storage, suspect };
  });
}

/**
 * One build backs up a node of the other, which verifies and restores that backup.
 * @returns the keys and values that it then finds.
 */
async function passOn(
  writer: Command,
  reader: Command,
  node: string,
  connect: string,
  directory: string,
): Promise<readonly string[]> {
  const file = join(directory, `of-${node}.backup`);
  const copy = join(directory, `restored-from-${node}`);
  await runWith(writer, 'backup', file, '--node', node, connect);
  const [verified, exported] = await Promise.all([
    runWith(reader, 'snapshot', 'verify', file, '--json'),
    runWith(reader, 'export', '--from', file),
    runWith(reader, 'restore', file, '--data', copy),
  ]);
  assert.equal(JSON.parse(verified).verdict, 'ok');
  await runWith(writer, 'wal', 'verify', join(copy, 'n1'));
  return sortedLines(exported);
}

/** One build restores a backup or an archive, and the current one serves the result. */
async function withRestored(
  build: Command,
  source: string,
  body: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const cluster = await Cluster.create();
  try {
    const port = `--port=${cluster.members[0]!.port}`;
    await runWith(build, 'restore', source, '--data', cluster.directory, port);
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    await body(cluster);
  } finally {
    await cluster.close();
  }
}

const exportOf = async ({ addresses }: Cluster) =>
  sortedLines(await runWith(NEW, 'export', `--connect=${addresses.join(',')}`));

/** Nodes of both builds serve what the current one has restored from a backup. They refuse a member that
 *  the released build has restored, which has another state. */
async function refusesOtherRestore(): Promise<void> {
  const cluster = await Cluster.create({ program: (name) => (name === 'n2' ? NEW : OLD) });
  const members = cluster.members.map((member) => `${member.name}=${formatAddress(member)}`);
  const backup = join(cluster.directory, 'backup');
  writeFileSync(backup, backupOf([['greeting', 'hello']]));
  const restore = (build: Command, name: string) => {
    const flags = ['--name', name, '--data', cluster.dataDirectory(name)];
    return runWith(build, 'restore', backup, ...flags, '--cluster', members.join(','));
  };
  try {
    await restore(NEW, 'n1');
    await restore(NEW, 'n2');
    await restore(OLD, 'n3');
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    await until(
      () => cluster.log('n2').includes('two different clusters') || null,
      () => `a refusal; n2 said:\n${cluster.log('n2')}`,
    );
    await cluster.kill('n3');
    rmSync(cluster.dataDirectory('n3'), { recursive: true });
    await restore(NEW, 'n3');
    await cluster.start('n3');
    await cluster.client.command(['SET', 'lock', 'holder'], { deadlineMs: 120_000 });
    await cluster.caughtUp();
    for (const name of cluster.names) {
      assert.equal((await cluster.runningStatus(name)).revision, 2 ** 32 + 2, name);
    }
  } finally {
    await cluster.close();
  }
}

/** Waits until the cluster has the feature level of the current build, and uses it. */
async function expires({ client }: Cluster): Promise<void> {
  const ask = (...command: string[]) =>
    client.command(command).then(
      ({ kind }) => kind,
      (error: Error) => error.message,
    );
  await until(
    async () => (await ask('SET', 'brief', 'value', 'PX', '100')) === 'simple' || null,
    () => 'feature level 2',
  );
  await until(
    async () => (await ask('GET', 'brief')) === 'null' || null,
    () => 'the end of a key',
  );
}

/** The released build can't read what the cluster has written since its last upgrade. */
async function refusesToStart(cluster: Cluster, name: string): Promise<void> {
  const members = cluster.members.map((member) => `${member.name}=${formatAddress(member)}`);
  const data = cluster.dataDirectory(name);
  await assert.rejects(
    runWith(OLD, 'serve', '--name', name, '--cluster', members.join(','), '--data', data),
    /format version unknown here\nStart it with the version of DKVS that wrote it, or a newer one/,
  );
}

const [FIRST, SECOND] = [commitOf('0.1'), commitOf('0.6')];

describe('a cluster of the first released build', { skip: missingRelease(FIRST) }, () => {
  before(async () => {
    OLD = await buildRelease(FIRST);
  });

  it('loses nothing when its nodes are killed and upgraded, the leader last', async () => {
    const upgrade = async (cluster: Cluster, builds: Builds) => {
      const traffic = new Traffic(cluster);
      const leader = await cluster.leader();
      for (const name of [...cluster.others(leader), leader]) {
        await traffic.continues();
        await changeBuild(cluster, builds, name, NEW, 'kill');
      }
      await traffic.continues();
      await traffic.stopAndVerify();
    };
    await withOldCluster(upgrade, OLD, USUAL_TIMING);
  });

  it('loses nothing when one node goes back, until the last one is upgraded', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'dkvs-upgrade-'));
    try {
      await withOldCluster(async (cluster, builds) => {
        const traffic = new Traffic(cluster);
        const other = await cluster.leader();
        const [back] = cluster.others(other) as [string, string];
        for (const name of [other, back]) {
          await traffic.continues();
          await changeBuild(cluster, builds, name, NEW, 'stop');
        }
        await changeBuild(cluster, builds, back, OLD, 'stop');
        await traffic.continues();
        await traffic.stopAndVerify();

        const connect = `--connect=${cluster.addresses.join(',')}`;
        assert.deepEqual(await statusBy(OLD, connect), await statusBy(NEW, connect));
        const [byNew, byOld, now] = await Promise.all([
          passOn(NEW, OLD, back, connect, directory),
          passOn(OLD, NEW, other, connect, directory),
          runWith(NEW, 'export', connect),
        ]);
        assert.ok(byNew.length > 100);
        assert.deepEqual(byNew, sortedLines(now));
        assert.deepEqual(byOld, sortedLines(now));
        await cluster.killAll();
        await runWith(NEW, 'wal', 'verify', cluster.dataDirectory(back));
        await runWith(OLD, 'wal', 'verify', cluster.dataDirectory(other));
        await withRestored(OLD, join(directory, `of-${back}.backup`), async (restored) => {
          assert.deepEqual(await exportOf(restored), sortedLines(now));
        });

        for (const name of cluster.names) builds.set(name, NEW);
        await Promise.all(cluster.names.map((name) => cluster.start(name)));
        await expires(cluster);
        await cluster.killAll();
        await refusesToStart(cluster, back);
      });
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });

  it('reads at every level through the log, until its last node is upgraded', async () => {
    await withOldCluster(async (cluster, builds) => {
      const lastIndex = async () => (await cluster.runningStatus(await cluster.leader())).lastIndex;
      const readAll = async (value: string) => {
        // An earlier client remembers for a while that nodes don't know the levels.
        const client = cluster.connect();
        await client.command(['SET', 'k', value]);
        const before = await lastIndex();
        for (const reads of ['log', 'index', 'stale', 'log', 'index'] as const) {
          const reply = await client.command(['GET', 'k'], { reads });
          const text = reply.kind === 'bulk' ? Buffer.from(reply.bytes).toString() : null;
          if (reads !== 'stale') assert.equal(text, value, reads);
        }
        client.close();
        return (await lastIndex()) - before;
      };
      assert.equal(await readAll('old'), 5);
      const leader = await cluster.leader();
      for (const name of cluster.others(leader)) {
        await changeBuild(cluster, builds, name, NEW, 'stop');
      }
      assert.ok((await readAll('mixed')) >= 4);
      // An upgraded follower forwards to a leader that doesn't know READS.
      const line = await TypedLine.open(cluster.member(cluster.others(leader)[0]!));
      assert.equal(await line.ask('READS INDEX GET k'), '$5\r\n');
      line.close();
      await changeBuild(cluster, builds, leader, NEW, 'stop');
      const isRaised = async () => (await readAll('new')) === 2 || null;
      await until(isRaised, () => 'reads without entries');
    });
  });

  it('refuses a member of a backup that the other build has restored', refusesOtherRestore);
});

const COLLECTIONS: readonly (readonly [add: string, read: string, found: unknown])[] = [
  ['HSET hash field value', 'HGETALL hash', ['field', 'value']],
  ['SADD set 1 2', 'SMEMBERS set', ['1', '2']],
  ['ZADD zset 1.5 member', 'ZRANGE zset 0 -1 WITHSCORES', ['member', '1.5']],
  ['RPUSH list a b', 'LRANGE list 0 -1', ['a', 'b']],
];

const textsIn = (reply: RespValue): unknown =>
  reply.kind === 'array' ? reply.items.map(textsIn) : Buffer.from((reply as Bulk).bytes).toString();

type Bulk = Extract<RespValue, { readonly kind: 'bulk' }>;

describe('a cluster of the second released build', { skip: missingRelease(SECOND) }, () => {
  it('has collections as soon as its last node is upgraded, under load', async () => {
    await withOldCluster(
      async (cluster, builds) => {
        const traffic = new Traffic(cluster);
        const ask = (line: string) => cluster.client.command(line.split(' '));
        const leader = await cluster.leader();
        for (const name of cluster.others(leader)) {
          await traffic.continues();
          await changeBuild(cluster, builds, name, NEW, 'kill');
          for (const [add] of COLLECTIONS) await assert.rejects(ask(add), ReplyError);
        }
        await changeBuild(cluster, builds, leader, NEW, 'stop');
        for (const [add] of COLLECTIONS) {
          await until(
            () =>
              ask(add).then(
                () => true,
                () => null,
              ),
            () => `the first ${add}`,
          );
        }
        await traffic.continues();
        await traffic.stopAndVerify();
        await cluster.killAll();
        await Promise.all(cluster.names.map((name) => cluster.start(name)));
        for (const [, read, found] of COLLECTIONS)
          assert.deepEqual(textsIn(await ask(read)), found);
      },
      await buildRelease(SECOND),
    );
  });
});

/** The formats in which the log files of an archive begin (`backup/archive/log-blocks.ts`). */
const formatsIn = (archive: string): readonly number[] =>
  readdirSync(archive)
    .filter((name) => name.endsWith('.log'))
    .map((name) => readFileSync(join(archive, name)).readUInt32LE(8));

for (const { release, version, level, format } of ARCHIVING_RELEASES) {
  describe(`a cluster of ${version} with an archive`, { skip: missingRelease(release) }, () => {
    it('is upgraded under load, and its archive restores every write', async (t) => {
      const old = await buildRelease(release);
      await withOldCluster(async (cluster, builds) => {
        const archive = join(cluster.directory, 'archive');
        const connect = `--connect=${cluster.addresses.join(',')}`;
        const traffic = new Traffic(cluster);
        const status = async () => cluster.runningStatus(await cluster.leader());
        const reaches = (wanted: number) =>
          until(
            async () => (await status()).clusterLevel === wanted || null,
            () => `feature level ${wanted}`,
          );
        const follow = async (build: Command) => {
          const archiver = new Program([...build, 'backup', '--follow', archive, connect]);
          t.after(() => archiver.end('SIGKILL'));
          await archiver.prints(/is up to date/);
          return archiver;
        };
        /** Writes the name of a step, and waits until the archive has it. @returns an index after it */
        const archives = async (step: string) => {
          await cluster.client.command(['SET', 'step', step], { deadlineMs: PATIENCE_MS });
          const { commitIndex } = await status();
          const inspect = () => runWith(NEW, 'snapshot', 'inspect', archive, '--json');
          await until(
            async () => JSON.parse(await inspect()).spans.at(-1).last >= commitIndex || null,
            () => `entry ${commitIndex} in the archive`,
          );
          return commitIndex;
        };

        await reaches(level);
        const oldArchiver = await follow(old);
        await traffic.continues();
        const beforeUpgrade = await archives('before');
        const leader = await cluster.leader();
        for (const name of [leader, ...cluster.others(leader)]) {
          assert.equal((await status()).clusterLevel, level);
          await changeBuild(cluster, builds, name, NEW, 'stop');
          await traffic.continues();
        }
        await reaches(FEATURE_LEVEL);
        await archives('upgraded');
        assert.equal(await oldArchiver.end('SIGTERM'), 0);
        assert.equal(Math.max(...formatsIn(archive)), format);

        const archiver = await follow(NEW);
        await traffic.continues();
        await traffic.stopAndVerify();
        await archives('after');
        const live = await exportOf(cluster);
        assert.equal(await archiver.end('SIGTERM'), 0);
        await cluster.killAll();

        assert.match(await runWith(NEW, 'snapshot', 'verify', archive), /^ok: /);
        const earlier = await runWith(NEW, 'export', '--from', archive, `--until=${beforeUpgrade}`);
        assert.match(earlier, /"key":"step","value":"before"/);
        await withRestored(NEW, archive, async (restored) => {
          assert.deepEqual(await exportOf(restored), live);
          await traffic.verifyIn(restored);
        });
      }, old);
    });
  });
}
