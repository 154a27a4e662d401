import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { textAt } from '../../../src/cli/demo/writers.ts';
import { until } from '../../until.ts';
import { Cluster } from '../cluster.ts';

describe('three processes', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start();
  });
  after(() => cluster.close());

  it('keep every acknowledged write when all are killed at once', async () => {
    const load = cluster.startWriters(8, 'all');
    await until(
      () => (load.acknowledged > 500 ? true : null),
      () => '500 acknowledged writes',
    );
    await cluster.killAll();
    const stopped = load.stop();
    await Promise.all(cluster.names.map((name) => cluster.start(name)));
    await stopped;
    await cluster.caughtUp();
    await cluster.verify(load);
  });

  it('replace a frozen leader, which returns as a follower', async () => {
    const load = cluster.startWriters(2, 'frozen');
    const frozen = await cluster.leader();
    const term = (await cluster.runningStatus(frozen)).term;
    const others = cluster.others(frozen);
    cluster.freeze(frozen);
    const leader = await cluster.leader(others);
    const before = load.acknowledged;
    await until(
      () => (load.acknowledged > before ? true : null),
      () => 'writes without the frozen one',
    );
    cluster.thaw(frozen);
    await cluster.caughtUp([frozen]);
    const back = await cluster.runningStatus(frozen);
    const now = await cluster.runningStatus(leader);
    assert.deepEqual([back.role, back.leader, back.term], ['follower', leader, now.term]);
    assert.ok(now.term > term);
    await cluster.verify(load);
  });

  it('refuse commands without a majority, and continue with one', async () => {
    const leader = await cluster.leader();
    const [first, second] = cluster.others(leader) as [string, string];
    await cluster.client.command(['SET', 'before', 'kept']);
    await Promise.all([cluster.kill(first), cluster.kill(second)]);

    // The leader still accepts the command, so its outcome is unknown.
    const answers = await Promise.all([
      cluster.ask(leader, 'SET', 'appended', 'x'),
      cluster.ask(leader, 'GET', 'before'),
    ]);
    for (const { text } of answers) assert.match(text, /^(UNKNOWN|CLUSTERDOWN) /);
    // Once it has stepped down, it accepts nothing.
    await until(
      async () => (await cluster.runningStatus(leader)).role !== 'leader',
      () => `${leader} to step down`,
    );
    const later = await Promise.all([
      cluster.ask(leader, 'SET', 'refused', 'x'),
      cluster.ask(leader, 'GET', 'before'),
    ]);
    for (const { text } of later) assert.match(text, /^CLUSTERDOWN .*nothing was applied$/);

    // The remaining follower never led, so it has accepted nothing.
    await cluster.start(first);
    await cluster.caughtUp([leader, first]);
    await loneFollowerRefuses(cluster);

    await cluster.start(second);
    assert.equal(await textAt(cluster.client, 'before'), 'kept');
    assert.equal(await textAt(cluster.client, 'refused'), null);
  });
});

async function loneFollowerRefuses(cluster: Cluster): Promise<void> {
  const running = cluster.names.filter((name) => cluster.isRunning(name));
  const leader = await cluster.leader(running);
  const follower = running.find((name) => name !== leader)!;
  await cluster.kill(leader);
  await until(
    async () => (await cluster.runningStatus(follower)).leader === null,
    () => `${follower} to notice that its leader is gone`,
  );
  const answers = await Promise.all([
    cluster.ask(follower, 'SET', 'refused', 'x'),
    cluster.ask(follower, 'GET', 'before'),
  ]);
  for (const { text } of answers) assert.match(text, /^CLUSTERDOWN .*nothing was applied$/);
}
