import assert from 'node:assert/strict';
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { connect } from '../../../src/api/index.ts';
import { bothOutputs, runDkvs } from '../../cli/run-dkvs.ts';
import { until } from '../../until.ts';
import { type Cluster, type ClusterOptions, withCluster } from '../cluster.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

const SHIFTED: ClusterOptions = {
  electionTimeoutMs: () => 1000,
  program(name, directory) {
    const file = join(directory, `${name}.clock`);
    if (!existsSync(file)) writeFileSync(file, '0');
    return [process.execPath, fileURLToPath(new URL('../shifted-clock.js', import.meta.url)), file];
  },
};

function shift({ directory }: Cluster, names: readonly string[], errorMs: number): void {
  for (const name of names) {
    writeFileSync(join(directory, 'next'), String(errorMs));
    renameSync(join(directory, 'next'), join(directory, `${name}.clock`));
  }
}

/** Runs a command that must succeed, and returns all that it has printed. */
const printedBy = (...argv: readonly string[]) =>
  runDkvs(argv, { expectedCode: 0 }).then(bothOutputs);

const connectTo = (cluster: Cluster, names = cluster.names): readonly string[] => [
  `--connect=${names.map((name) => cluster.address(name)).join()}`,
  ...cluster.profile.cliFlags,
];

async function statusShows(cluster: Cluster, text: RegExp): Promise<void> {
  let shown = '';
  const shows = async () => {
    shown = await printedBy('status', ...connectTo(cluster)).catch(String);
    return text.test(shown) || null;
  };
  await until(shows, () => `${text} in\n${shown}`);
}

async function send({ client }: Cluster, line: string): Promise<number | string> {
  const reply = await client.command(line.split(' '));
  return reply.kind === 'integer' ? Number(reply.value) : reply.kind;
}

async function assertTtl(cluster: Cluster, key: string, seconds: number): Promise<void> {
  const left = Number(await send(cluster, `TTL ${key}`));
  assert.ok(Math.abs(left - seconds) < 300, `${key} has ${left} s left instead of ${seconds}`);
}

describe('nodes whose machine has slept', () => {
  it('keep a lock that is taken before the next heartbeat', () =>
    withCluster(SHIFTED, async (cluster) => {
      for (let hours = 1; hours <= 3; hours++) {
        await send(cluster, 'SET before 1 EX 600');
        for (const name of cluster.names) cluster.freeze(name);
        shift(cluster, cluster.names, hours * HOUR_MS);
        const taken = send(cluster, `SET lock:${hours} 1 NX EX 600`);
        for (const name of cluster.names) cluster.thaw(name);
        await taken;
        await until(
          async () => (await send(cluster, 'EXISTS before')) === 0,
          () => 'the step of the time',
        );
        await assertTtl(cluster, `lock:${hours}`, 600);
      }
    }));
});

describe('nodes with wrong clocks', () => {
  it('keep their keys if two of five are a day ahead, and two others die', () =>
    withCluster({ ...SHIFTED, size: 5 }, async (cluster) => {
      await send(cluster, 'SET key 1 EX 600');
      shift(cluster, ['n1', 'n2'], DAY_MS);
      await statusShows(cluster, /The clock of n1 is 1 day ahead.*\nThe clock of n2/);
      await cluster.makeLeader('n5');
      await cluster.kill('n4');
      await cluster.kill('n5');
      await assertTtl(cluster, 'key', 600);
      await cluster.makeLeader('n1');
      await assertTtl(cluster, 'key', 600);
    }));

  for (const [clock, errorMs, status] of [
    ['is a year behind', -365 * DAY_MS, /The clock of n1 is 1 year behind/],
    ['has stood still', 0, /time unsettled.*start the missing members/s],
  ] as const) {
    it(`give a lock to one holder after a power cut, if one clock ${clock} and a node is late`, () =>
      withCluster(SHIFTED, async (cluster) => {
        await send(cluster, 'SET old 1 EX 600');
        await cluster.killAll();
        shift(cluster, ['n1'], errorMs);
        shift(cluster, ['n2', 'n3'], HOUR_MS);
        await Promise.all([cluster.start('n1'), cluster.start('n2')]);
        await statusShows(cluster, status);
        assert.equal(await send(cluster, 'SET lock A NX EX 600'), 'simple');
        await cluster.start('n3');
        await cluster.caughtUp();
        await statusShows(cluster, /The clock of n1 is 1 \w+ behind/);
        assert.equal(await send(cluster, 'SET lock B NX EX 600'), 'null');
        await assertTtl(cluster, 'lock', 600);
        assert.equal(await send(cluster, 'EXISTS old'), 0);
      }));
  }

  it('say that they have all been a day ahead, and return by a restore', () =>
    withCluster(SHIFTED, async (cluster) => {
      const { directory, names } = cluster;
      await send(cluster, 'SET witness 1 EX 600');
      shift(cluster, names, DAY_MS);
      await until(
        async () => (await send(cluster, 'EXISTS witness')) === 0 || null,
        () => 'the step',
      );
      shift(cluster, names, 0);
      await statusShows(cluster, /time ahead.*dkvs restore --reset-clock/s);
      await until(
        () => names.some((name) => cluster.log(name).includes('--reset-clock')) || null,
        () => 'the remedy in a log',
      );
      const db = connect(
        names.map((name) => cluster.address(name)),
        { ...cluster.libraryOptions(), timeout: '2m' },
      );
      try {
        const rate = { count: 1, per: '10m' } as const;
        await db.limit('calls', rate);
        await db.queue('mail').add('hello');
        await send(cluster, 'SET key 1 EX 600');
        const backup = join(directory, 'future.backup');
        await printedBy('backup', backup, ...connectTo(cluster), '--timeout=120s');
        await cluster.killAll();
        const members = names.map((name) => `${name}=${cluster.address(name)}`).join();
        const now = new Date().toISOString();
        const flags = [`--cluster=${members}`, `--token=${now}`, `--reset-clock=${now}`];
        for (const name of names) {
          const data = cluster.dataDirectory(name);
          rmSync(data, { recursive: true });
          await printedBy('restore', backup, '--name', name, '--data', data, ...flags);
        }
        await cluster.startAll();
        await assertTtl(cluster, 'key', 600);
        await send(cluster, `SET a 1 PXAT ${Date.now() + 1_800_000}`);
        await assertTtl(cluster, 'a', 1800);
        const { allowed, retryAfter } = await db.limit('calls', rate);
        assert.ok(!allowed && retryAfter <= 600_000, `${retryAfter} ms`);
        assert.equal((await db.queue('mail').counts()).waiting, 1);
      } finally {
        await db.close();
      }
    }));

  it('import live keys through a follower that is an hour ahead', () =>
    withCluster(SHIFTED, async (cluster) => {
      const follower = cluster.others(await cluster.leader()).slice(0, 1);
      shift(cluster, follower, HOUR_MS);
      const file = join(cluster.directory, 'keys.jsonl');
      writeFileSync(file, `{"key":"live","value":"1","expiresAtMs":${Date.now() + 600_000}}\n`);
      assert.equal(
        await printedBy('import', file, ...connectTo(cluster, follower), '--timeout=120s'),
        '1 key set\n',
      );
      await assertTtl(cluster, 'live', 600);
    }));
});
