import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { bothOutputs } from '../../cli/run-dkvs.ts';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { missingMount, SmallDisk } from '../small-disk.ts';
import { spawnDkvs } from '../spawn-dkvs.ts';

const KIB = 1024;
const PROXIED = { proxied: true, electionTimeoutMs: () => 2000 };

const dkvs = (cluster: Cluster, ...args: string[]) =>
  spawnDkvs([...args, ...cluster.cliFlags, '--timeout=60s'], { expectedCode: 0 }).then(bothOutputs);

const untilStatus = (cluster: Cluster, pattern: RegExp) =>
  until(
    async () => pattern.test(await dkvs(cluster, 'status')),
    () => `${pattern} in the status`,
  );

/** Narrows the links from the leader. @returns its name */
async function slowUplink(cluster: Cluster, megabits = 1): Promise<string> {
  const leader = await cluster.leader();
  for (const name of cluster.others(leader))
    cluster.proxy!.narrow(cluster.id(leader), cluster.id(name), megabits);
  return leader;
}

/** Clients with a connection each write to this node, until `isOver` says so. @returns all replies */
async function pool(
  cluster: Cluster,
  name: string,
  clients: number,
  bytes: number,
  isOver: () => boolean,
): Promise<string[]> {
  const replies: string[] = [];
  const write = ['SET', 'k', 'x'.repeat(bytes)];
  const writing = Array.from({ length: clients }, async () => {
    const client = cluster.connect();
    do {
      const reply = client.commandTo(cluster.address(name), write, { deadlineMs: 60_000 });
      replies.push(await reply.then(({ kind }) => kind, String));
    } while (!isOver() && replies.at(-1) === 'simple');
    client.close();
  });
  await Promise.all(writing);
  return replies;
}

type Load = (cluster: Cluster, leader: string, isOver: () => boolean) => Promise<unknown>;

const steady: Load = async (cluster, leader, isOver) => {
  for (; !isOver(); await sleep(200)) void cluster.ask(leader, 'SET', 'k', 'x'.repeat(200_000));
};

for (const [what, megabits, load] of [
  ['steady writes', 1, steady],
  ['one burst', 1, (cluster, leader) => pool(cluster, leader, 12, 1_000_000, () => true)],
  ['a pool', 0.128, (cluster, leader, isOver) => pool(cluster, leader, 16, 60_000, isOver)],
] satisfies [string, number, Load][]) {
  it(`L18: another leader serves within 15 s when the links of the first can't carry ${what}`, (t) =>
    withCluster(PROXIED, async (cluster) => {
      const old = await slowUplink(cluster, megabits);
      const sinceMs = performance.now();
      let isOver = false;
      const loading = load(cluster, old, () => isOver);
      const next = await cluster.leader(cluster.others(old)).finally(() => {
        isOver = true;
      });
      assert.equal((await cluster.ask(next, 'SET', 'k', 'x'.repeat(200_000))).text, 'OK');
      const tookMs = Math.round(performance.now() - sinceMs);
      t.diagnostic(`served after ${tookMs} ms`);
      assert.ok(tookMs < 15_000, `${tookMs} ms`);
      assert.match(cluster.log(old), /commits-late.*leader-yields/s);
      await loading;
    }));
}

it('L18: the leader stays, and answers every write, when all links are equally slow', () =>
  withCluster(PROXIED, async (cluster) => {
    const leader = await cluster.leader();
    const { term } = await cluster.runningStatus(leader);
    for (const from of cluster.names) {
      for (const to of cluster.others(from))
        cluster.proxy!.narrow(cluster.id(from), cluster.id(to), 10);
    }
    const untilMs = performance.now() + 15_000;
    const replies = await pool(cluster, leader, 32, 128 * KIB, () => performance.now() > untilMs);
    assert.deepEqual([...new Set(replies)], ['simple']);
    assert.equal((await cluster.runningStatus(leader)).term, term);
    assert.match(cluster.log(leader), /commits-late.*the network from/);
  }));

it('a large write succeeds with a long election timeout; status shows a backlog, and transfer ends it', () =>
  withCluster(PROXIED, async (cluster) => {
    const old = await slowUplink(cluster);
    const write = ['SET', 'k', 'x'.repeat(512 * KIB)];
    const { afterMs, text } = await cluster.ask(old, ...write);
    assert.deepEqual([text, afterMs > 3000], ['OK', true]);

    // No other member has better links, so the leader stays.
    for (const from of cluster.others(old)) {
      for (const to of cluster.others(from))
        cluster.proxy!.narrow(cluster.id(from), cluster.id(to), 1);
    }
    const burst = pool(cluster, old, 12, 512 * KIB, () => true);
    await untilStatus(cluster, /commits late.*Commits are \d+ s late: the network from/s);
    const said = await dkvs(cluster, 'transfer');
    assert.equal(said, `${await cluster.leader(cluster.others(old))} is the leader\n`);
    assert.match(cluster.log(old), /leader-yields/);
    await burst;
  }));

it("a preferred node that lacks a link doesn't take over, and status says so", async () => {
  let preferred = '';
  const flags = (name: string) => (name === preferred ? ['--prefer-leader'] : []);
  await withCluster({ ...PROXIED, flags }, async (cluster) => {
    const leader = await cluster.leader();
    const [one, other] = cluster.others(leader) as [string, string];
    preferred = one;
    cluster.proxy!.cut(cluster.id(one), cluster.id(other));
    await cluster.kill(one);
    await cluster.start(one);
    await untilStatus(cluster, new RegExp(`${one} has --prefer-leader, but .* reach ${other}\\.`));
    // Longer than a preferred node has to wait.
    await sleep(6500);
    assert.equal(await cluster.leader(), leader);
    assert.equal((await cluster.ask(leader, 'SET', 'a', '1')).text, 'OK');
    await cluster.caughtUp();
  });
});

it('a snapshot that starts over on a full disk keeps no write waiting', {
  skip: missingMount(),
}, async (t) => {
  const disk = new SmallDisk(20);
  t.after(() => disk.remove());
  const prepare = (directory: string) => symlinkSync(disk.path, join(directory, 'n3'));
  await withCluster({ ...PROXIED, prepare }, async (cluster) => {
    await cluster.makeLeader('n1');
    await cluster.kill('n3');
    // Enough for the others to cut their logs (small-log.ts).
    for (let i = 0; i < 400; i++) {
      await cluster.client.command(['SET', `key:${i % 80}`, 'x'.repeat(256 * KIB)]);
    }
    await cluster.start('n3');
    await untilStatus(cluster, /n3 can't store the snapshot that it needs: .*ENOSPC/);
    assert.match(cluster.log('n3'), /snapshot-not-stored.*disk is full/);
    await cluster.kill('n2');
    const { afterMs, text } = await cluster.ask('n1', 'SET', 'a', '1');
    t.diagnostic(`refused after ${Math.round(afterMs)} ms`);
    assert.match(text, /UNKNOWN|MISCONF/);
    assert.match((await cluster.ask('n1', 'DEL', 'a')).text, /UNKNOWN/);
    await untilStatus(cluster, /they wait for a snapshot to reach n3/);

    disk.grow(200);
    await cluster.caughtUp(['n3']);
    assert.doesNotMatch(await dkvs(cluster, 'status'), /can't store/);
  });
});
