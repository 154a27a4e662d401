import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { until } from '../../until.ts';
import { type Cluster, withCluster } from '../cluster.ts';
import { DKVS } from '../program.ts';
import { missingMount, SmallDisk } from '../small-disk.ts';

const KIB = 1024;
const PROXIED = { proxied: true, electionTimeoutMs: () => 2000 };

async function dkvs(cluster: Cluster, ...args: string[]): Promise<string> {
  const [file, ...first] = DKVS;
  const all = [...first, ...args, `--connect=${cluster.addresses.join()}`, '--timeout=60s'];
  const { stderr, stdout } = await promisify(execFile)(file, all);
  return stdout + stderr;
}

const untilStatus = (cluster: Cluster, pattern: RegExp) =>
  until(
    async () => pattern.test(await dkvs(cluster, 'status')),
    () => `${pattern} in the status`,
  );

/** Narrows the links from the leader to 1 Mbit/s. @returns its name */
async function slowUplink(cluster: Cluster): Promise<string> {
  const leader = await cluster.leader();
  for (const name of cluster.others(leader))
    cluster.proxy!.narrow(cluster.id(leader), cluster.id(name), 1);
  return leader;
}

it('L18: another leader serves within 15 s when the links of the first are too slow', (t) =>
  withCluster(PROXIED, async (cluster) => {
    const old = await slowUplink(cluster);
    const sinceMs = performance.now();
    const load = setInterval(() => cluster.ask(old, 'SET', 'k', 'x'.repeat(200_000)), 200);
    const next = await cluster.leader(cluster.others(old)).finally(() => clearInterval(load));
    assert.equal((await cluster.ask(next, 'SET', 'k', 'x'.repeat(200_000))).text, 'OK');
    const tookMs = Math.round(performance.now() - sinceMs);
    t.diagnostic(`served after ${tookMs} ms`);
    assert.ok(tookMs < 15_000, `${tookMs} ms`);
    assert.match(cluster.log(old), /commits-late.*leader-yields/s);
  }));

it('a large write succeeds with a long election timeout; status shows a backlog, and transfer ends it', () =>
  withCluster(PROXIED, async (cluster) => {
    const old = await slowUplink(cluster);
    const write = ['SET', 'k', 'x'.repeat(512 * KIB)];
    const { afterMs, text } = await cluster.ask(old, ...write);
    assert.deepEqual([text, afterMs > 3000], ['OK', true]);

    // With a connection each, all writes are appended at once. So the
    // backlog shrinks, and the leader stays.
    const burst = Array.from({ length: 12 }, async () => {
      const client = cluster.connect();
      await client.commandTo(cluster.address(old), write).catch(() => {});
      client.close();
    });
    await untilStatus(cluster, /commits late.*Commits are \d+ s late: the network from/s);
    const said = await dkvs(cluster, 'transfer');
    assert.equal(said, `${await cluster.leader(cluster.others(old))} is the leader\n`);
    assert.doesNotMatch(
      cluster.names.map((name) => cluster.log(name)).join(),
      /leadership transfer/,
    );
    await Promise.all(burst);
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
