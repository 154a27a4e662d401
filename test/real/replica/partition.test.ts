import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { textAt } from '../../../src/cli/demo/writers.ts';
import { until } from '../../until.ts';
import { Cluster, USUAL_TIMING, withCluster } from '../cluster.ts';
import type { LinkProxy } from '../link-proxy.ts';

describe('a partition', () => {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ proxied: true });
    await provesThatTheProxyKnowsEveryLink(cluster, cluster.proxy!);
  });
  after(() => cluster.close());

  it('leaves a majority that works and a minority that confirms nothing', async () => {
    const proxy = cluster.proxy!;
    await cluster.client.command(['SET', 'key', 'old']);

    const deposed = await cluster.leader();
    const majority = cluster.others(deposed);
    isolate(cluster, deposed);
    const atOnce = Promise.all([
      cluster.ask(deposed, 'SET', 'lost', 'x'),
      cluster.ask(deposed, 'GET', 'key'),
    ]);
    const leader = await cluster.leader(majority);
    assert.equal((await cluster.ask(leader, 'SET', 'key', 'new')).text, 'OK');
    assert.equal((await cluster.ask(leader, 'GET', 'lost')).text, 'null');

    // The outcome of accepted commands is unknown. Later ones aren't accepted.
    const [write, read] = await atOnce;
    assert.match(write.text, /^UNKNOWN /);
    assert.match(read.text, /^UNKNOWN /);
    await until(
      async () => (await cluster.runningStatus(deposed)).role !== 'leader',
      () => `${deposed} to step down`,
    );
    const later = await cluster.ask(deposed, 'GET', 'key');
    assert.match(later.text, /^CLUSTERDOWN .*nothing was applied$/);
    assert.notEqual((await cluster.status(deposed))?.role, 'leader');

    const { term } = await cluster.runningStatus(leader);
    proxy.heal();
    await cluster.caughtUp([deposed]);
    // Because of pre-votes, its return doesn't disturb the majority.
    const healed = await cluster.runningStatus(deposed);
    assert.deepEqual([healed.role, healed.leader, healed.term], ['follower', leader, term]);
    assert.equal(await textAt(cluster.client, 'lost'), null);
    assert.equal(await textAt(cluster.client, 'key'), 'new');
  });

  it('that is short lets the deposed leader report the outcome of its entries', () =>
    withCluster({ ...USUAL_TIMING, proxied: true }, async (cluster) => {
      await provesThatTheProxyKnowsEveryLink(cluster, cluster.proxy!);
      const deposed = await cluster.leader();
      isolate(cluster, deposed);
      const lost = cluster.ask(deposed, 'SET', 'lost', 'x');
      await cluster.leader(cluster.others(deposed));
      cluster.proxy!.heal();
      const { text, afterMs } = await lost;
      // Its entry was replaced, unless the election took too long.
      assert.match(text, afterMs < 600 ? /^NOTAPPLIED / : /^(NOTAPPLIED|UNKNOWN) /);
      assert.equal(await textAt(cluster.client, 'lost'), null);
      await cluster.caughtUp();
    }));

  it('in one direction deposes a leader that receives nothing', async () => {
    const proxy = cluster.proxy!;
    const deaf = await cluster.leader();
    const others = cluster.others(deaf);
    for (const other of others) proxy.cutOneWay(cluster.id(other), cluster.id(deaf));
    const leader = await cluster.leader(others);
    assert.equal((await cluster.ask(leader, 'SET', 'key', 'value')).text, 'OK');
    await until(
      async () => ((await cluster.status(deaf))?.role !== 'leader' ? true : null),
      () => `${deaf} to step down`,
    );
    proxy.heal();
    await cluster.caughtUp([deaf]);
    assert.equal(await textAt(cluster.client, 'key'), 'value');
  });
});

function isolate(cluster: Cluster, name: string): void {
  for (const other of cluster.others(name)) cluster.proxy!.cut(cluster.id(name), cluster.id(other));
}

/** Every node has connected to every other through the proxy, so that cuts are complete. */
async function provesThatTheProxyKnowsEveryLink(cluster: Cluster, proxy: LinkProxy): Promise<void> {
  const ids = cluster.names.map((name) => cluster.id(name));
  const every = ids.flatMap((a) => ids.filter((b) => b !== a).map((b) => `${a}>${b}`));
  await until(
    () => (proxy.links.join() === every.join() ? true : null),
    () => `the links ${every.join()}; there are ${proxy.links.join()}`,
  );
}
