import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { FEATURE_LEVEL } from '../../../src/base/log/feature-level.ts';
import type { Writers } from '../../../src/cli/demo/writers.ts';
import type { Client } from '../../../src/client/client.ts';
import { outputOfDkvs } from '../../cli/run-dkvs.ts';
import { unmarked } from '../../interchange/export-lines.ts';
import { LAST_RELEASE } from '../../releases.ts';
import { PATIENCE_MS, sleep, until } from '../../until.ts';
import { Cluster, type ClusterOptions, USUAL_TIMING, withCluster } from '../cluster.ts';
import { type Command, DKVS, PATIENT, Program } from '../program.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';
import { buildRelease, missingRelease } from '../upgrade-build.ts';

const { commit, version, level } = LAST_RELEASE;
/** The last release. */
let OLD: Command;
const NEW: Command = DKVS;

const LOAD = 'upgrade';
const WRITERS = 3;
/** Leaves processor time to the nodes. */
const READ_PAUSE_MS = 5;

/** Which build each node runs from its next start on. */
type Builds = Map<string, Command>;

/** Three nodes of the last release; followers forward commands, so each node answers reads. */
async function withOldCluster(
  body: (cluster: Cluster, builds: Builds) => Promise<void>,
  timing: ClusterOptions = {},
) {
  const builds: Builds = new Map();
  const program = (name: string) => builds.get(name) ?? OLD;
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

const sortedLines = (text: string) => unmarked(text).split('\n').sort();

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

describe(`a cluster of ${version}`, { skip: missingRelease(commit) }, () => {
  before(async () => {
    OLD = await buildRelease(commit);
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
    await withOldCluster(upgrade, USUAL_TIMING);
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
      });
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });

  it('is upgraded under load, and its archive restores every write', async (t) => {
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
      const oldArchiver = await follow(OLD);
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
    });
  });
});
