import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import type { Writers } from '../../../src/cli/demo/writers.ts';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { DKVS } from '../program.ts';
import { missingMount, SmallDisk } from '../small-disk.ts';
import { Evidence } from '../strace/evidence.ts';
import { missingStrace, readTrace, traced } from '../strace/strace.ts';
import { STEADY_MS, USUAL_MS } from '../timing.ts';

/** The node whose disk fails while it leads. */
const VICTIM = 'n3';
const MIB = 1024 * 1024;

describe('a failing fsync', { skip: missingStrace() }, () => {
  it('ends the process before it promises anything else, and the other nodes continue', async () => {
    // The 80th fdatasync of the thread that syncs after the start. `when` counts per thread.
    const failing = ['-E', 'UV_THREADPOOL_SIZE=1', '-e', 'inject=fdatasync:error=EIO:when=80'];
    const trace = (directory: string) => join(directory, 'failing.strace');
    let fails = true;
    const program = (name: string, directory: string) =>
      name === VICTIM && fails ? traced(trace(directory), ...failing) : null;
    await withCluster({ program }, async (cluster) => {
      await cluster.makeLeader(VICTIM);
      const load = cluster.startWriters(4, 'eio');
      const exit = await until(
        () => cluster.exits.get(VICTIM) ?? null,
        () => `${VICTIM} to end`,
      );
      assert.deepEqual([exit.code, exit.wanted], [1, false]);
      assert.match(exit.lastLines.join('\n'), /^dkvs: the disk failed: sync wal-\S+.* EIO/m);

      await goesOn(cluster, load);
      checkSilence(cluster, trace(cluster.directory));
      fails = false;
      await cluster.start(VICTIM);
      await cluster.caughtUp([VICTIM]);
      await cluster.verify(load);
    });
  });
});

/** D5: after the failure, the node promises nothing and doesn't use the disk again. */
function checkSilence(cluster: Cluster, file: string): void {
  const node = new Evidence(
    readTrace(file),
    cluster.members.map(({ peerPort }) => peerPort),
  );
  assert.equal(node.failedSyncs.length, 1);
  const { returnedUs } = node.failedSyncs[0]!;
  assert.deepEqual(node.diskUseAfter(returnedUs), []);
  for (const { what, atUs } of node.messages) {
    if (atUs < returnedUs) continue;
    const isPromise = what.kind === 'RequestVoteResponse' || what.kind === 'AppendEntriesResponse';
    assert.ok(!isPromise, `${what.kind} left after the failure`);
  }
}

async function goesOn(cluster: Cluster, load: Writers): Promise<void> {
  await cluster.leader(cluster.others(VICTIM));
  const before = load.acknowledged;
  await until(
    () => (load.acknowledged > before + 20 ? true : null),
    () => 'writes to go on',
  );
}

describe('a full disk', { skip: missingMount() }, () => {
  it('makes the leader step down but not exit, until there is space again', async () => {
    const disk = new SmallDisk(24);
    try {
      const prepare = (directory: string) => symlinkSync(disk.path, join(directory, VICTIM));
      // It must be elected first: the leadership isn't handed to a node with so little room.
      const electionTimeoutMs = (name: string) => (name === VICTIM ? USUAL_MS : STEADY_MS);
      await withCluster({ prepare, program: () => DKVS, electionTimeoutMs }, async (cluster) => {
        await cluster.makeLeader(VICTIM);
        await fillLog(cluster);
        // Without room for its log, it still answers, follows and reports the problem.
        const leader = await cluster.leader(cluster.others(VICTIM));
        const follows = async () => (await cluster.status(VICTIM))?.role === 'follower' || null;
        await until(follows, () => `${VICTIM} to step down`);
        await storageIs(cluster, 'full');
        await cluster.client.command(['SET', 'without', VICTIM]);
        const { commitIndex, followers } = await cluster.runningStatus(leader);
        const victim = followers.find(({ name }) => name === VICTIM)!;
        assert.ok(victim.matchIndex < commitIndex, 'acknowledged what it has no room for');

        disk.fill();
        await cluster.kill(VICTIM);
        await cluster.start(VICTIM);
        await cluster.client.command(['SET', 'again without', VICTIM]);
        await storageIs(cluster, 'full');

        disk.grow(96);
        await storageIs(cluster, 'ok');
        await cluster.caughtUp([VICTIM]);
      });
    } finally {
      disk.remove();
    }
  });
});

/** Writes more than the first segment of a log can hold. */
async function fillLog(cluster: Cluster): Promise<void> {
  const value = Buffer.alloc(MIB, 'x');
  // The leader steps down meanwhile, and the write that it has begun is repeated.
  const client = connect(cluster.members, {
    ...cluster.libraryOptions(),
    exactlyOnce: true,
    deadlineMs: 120_000,
  });
  for (let i = 0; i < 18; i++) await client.command(['SET', `big-${i}`, value]);
  client.close();
}

async function storageIs(cluster: Cluster, expected: 'ok' | 'full'): Promise<void> {
  await until(
    async () => ((await cluster.status(VICTIM))?.storage === expected ? true : null),
    () => `the storage of ${VICTIM} to be ${expected}`,
  );
}
