import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { LockKey } from '../../../src/client/lock/lock-key.ts';
import { uniqueName } from '../../../src/nodejs/files/unique-name.ts';
import { sleep, until } from '../../until.ts';
import { type Cluster, USUAL_TIMING, withCluster } from '../cluster.ts';
import { DKVS, Program } from '../program.ts';

/** Each SIGUSR2 moves the date of a node: an hour ahead, an hour back, and so on. */
const JUMPING_CLOCK = `
  const real = Date.now;
  let jumpMs = 0;
  Date.now = () => real() + jumpMs;
  process.on('SIGUSR2', () => { jumpMs = 3_600_000 - jumpMs; });
`;
const TTL_MS = 1500;
/** For a holder that must keep its lock, even if a busy machine delays a renewal by seconds. */
const STEADY_TTL_MS = 8000;

const options = {
  ...USUAL_TIMING,
  prepare: (directory: string) => writeFileSync(join(directory, 'clock.mjs'), JUMPING_CLOCK),
  program: (_: string, directory: string) =>
    [DKVS[0], '--import', join(directory, 'clock.mjs'), DKVS[1]] as const,
};

const jump = (cluster: Cluster, ...names: readonly string[]) => {
  for (const name of names) process.kill(cluster.pid(name), 'SIGUSR2');
};

/** Faults of the cluster, one after another. */
const faults: readonly ((cluster: Cluster) => Promise<void>)[] = [
  async (cluster) => {
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.start(leader);
  },
  async (cluster) => jump(cluster, await cluster.leader()),
  async (cluster) => jump(cluster, ...cluster.others(await cluster.leader())),
  async (cluster) => {
    const leader = await cluster.leader();
    cluster.freeze(leader);
    await cluster.leader(cluster.others(leader));
    cluster.thaw(leader);
  },
  async (cluster) => jump(cluster, ...cluster.names),
];

describe('a lock', () => {
  it('gives fifty clients ever higher tokens, whatever happens to them and the nodes', () =>
    withCluster(options, async (cluster) => {
      const tokens: number[] = [];
      let isOver = false;
      const compete = async (seat: number) => {
        while (!isOver) {
          const key = new LockKey(cluster.client, 'contested', TTL_MS, uniqueName());
          try {
            const token = (await key.take()) === null ? await key.revision() : null;
            if (token !== null) {
              tokens.push(token);
              // Every tenth client dies with the lock.
              if (seat % 10 !== 0) await key.release();
            }
          } catch {
            // Without a leader, or with an unknown outcome, it tries again as another client.
          }
          await sleep(100 + 200 * Math.random());
        }
      };
      const clients = Array.from({ length: 50 }, (_, seat) => compete(seat));
      try {
        for (const [number, fault] of faults.entries()) {
          await fault(cluster);
          const before = tokens.length;
          await until(
            () => tokens.length > before + 1 || null,
            () => `holders after fault ${number}`,
          );
        }
      } finally {
        isOver = true;
        await Promise.all(clients);
      }
      assert.deepEqual(
        tokens,
        [...new Set(tokens)].sort((a, b) => a - b),
      );
    }));

  it('passes on when a holder is killed or frozen, and stops the command of a late one', () =>
    withCluster({}, async (cluster) => {
      const file = join(cluster.directory, 'holders');
      /** The process id of `dkvs lock`, that of its command, and the token. */
      const holders = () => {
        // The shell creates the file before it writes the first line.
        const lines = existsSync(file) ? readFileSync(file, 'utf8').match(/.+(?=\n)/g) : null;
        return (lines ?? []).map((line) => line.split(' ').map(Number) as [number, number, number]);
      };
      const contenders = Array.from({ length: 4 }, () => contend(cluster, file));
      const nextHolder = async (count: number) => {
        await until(
          () => holders().length === count || null,
          () => 'a holder',
        );
        return holders().at(-1)!;
      };
      const contenderOf = ([pid]: readonly number[]) =>
        contenders.find(({ child }) => child.pid === pid)!;

      const killed = await nextHolder(1);
      process.kill(killed[0], 'SIGKILL');
      const frozen = await nextHolder(2);
      assert.throws(() => process.kill(killed[1], 0), 'its command has ended with it');
      process.kill(frozen[0], 'SIGSTOP');
      const stopped = await nextHolder(3);
      process.kill(frozen[0], 'SIGCONT');
      assert.equal(await contenderOf(frozen).exited, 125);
      assert.throws(() => process.kill(frozen[1], 0), 'its command has ended');
      process.kill(stopped[0], 'SIGTERM');
      assert.equal(await contenderOf(stopped).exited, 143, 'the signal reached the command');
      const last = await nextHolder(4);
      process.kill(last[0], 'SIGTERM');
      await contenderOf(last).exited;
      const tokens = holders().map(([, , token]) => token);
      assert.deepEqual(
        tokens,
        [...new Set(tokens)].sort((a, b) => a - b),
      );
    }));
});

/** A whole program that holds a lock until a key is set. */
const HOLDER = `
import { connect } from "${new URL('../../../src/api/index.js', import.meta.url)}";

const db = connect();
await db.withLock('report', { ttl: ${STEADY_TTL_MS} }, async ({ signal, token }) => {
  const changes = await db.changes('report:done');
  console.log('held with token', token);
  for await (const { value } of changes) {
    console.log(value, signal.aborted ? 'lost' : 'still held');
    break;
  }
});
db.close();
`;

describe('a program of a few lines', () => {
  it('holds a lock through a failover', () =>
    withCluster({}, async (cluster) => {
      const env = { ...process.env, ...cluster.environment };
      const command = [process.execPath, '--input-type=module', '--eval', HOLDER] as const;
      const holder = new Program(command, { env });
      await holder.prints(/held with token \d+/);
      const leader = await cluster.leader();
      await cluster.kill(leader);
      await cluster.leader(cluster.others(leader));
      const revision = async () => await cluster.client.getWithRevision('report');
      const before = await revision();
      await until(
        async () => (await revision()).revision > before.revision,
        () => 'a renewal of the lock at the new leader',
      );
      await cluster.client.command(['SET', 'report:done', 'done']);
      assert.equal(await holder.ended(), 0);
      assert.match(holder.stdout, /^done still held$/m);
      assert.ok(HOLDER.trim().split('\n').length < 20);
    }));
});

/** Starts a `dkvs lock` whose command reports itself, and then runs until it is stopped. */
function contend(cluster: Cluster, file: string): { child: ChildProcess; exited: Promise<number> } {
  const child = spawn(
    DKVS[0],
    [
      ...[DKVS[1], 'lock', 'job', `--ttl=${STEADY_TTL_MS}ms`, ...cluster.cliFlags, '--'],
      ...['sh', '-c', 'echo "$PPID $$ $DKVS_LOCK_TOKEN" >> "$0"; exec sleep 60', file],
    ],
    { stdio: 'ignore' },
  );
  const exited = new Promise<number>((resolve) => child.on('exit', (code) => resolve(code ?? -1)));
  // It would keep a failed test running.
  after(() => child.kill('SIGKILL'));
  return { child, exited };
}
