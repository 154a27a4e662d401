import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { connect } from '../../../src/api/client.ts';
import { textAt } from '../../../src/cli/demo/writers.ts';
import type { Client } from '../../../src/client/client.ts';
import type { RespValue } from '../../../src/protocol/resp/reply-reader.ts';
import { PATIENCE_MS, sleep, until } from '../../until.ts';
import { Cluster, withCluster } from '../cluster.ts';
import { commandsOf } from '../commands-of.ts';

const textOf = (value: RespValue) =>
  value.kind === 'bulk' ? Buffer.from(value.bytes).toString() : null;

describe('reads without a log entry', () => {
  let cluster: Cluster;
  const clients: Client[] = [];
  const open = (reads: 'index' | 'stale', addresses = cluster.addresses) => {
    const client = connect(addresses, {
      ...cluster.libraryOptions(),
      reads,
      deadlineMs: PATIENCE_MS,
    });
    clients.push(client);
    return client;
  };
  before(async () => {
    cluster = await Cluster.start();
  });
  afterEach(() => {
    for (const client of clients.splice(0)) client.close();
  });
  after(() => cluster.close());

  it('are answered by all nodes, and see every earlier write', async () => {
    const client = open('index');
    const count = () => Promise.all(cluster.names.map((name) => commandsOf(cluster, name)));
    // A node whose first reply was slow counts as distant, until the client measures it again.
    const areAllNear = async () => {
      const counts = await count();
      for (let i = 0; i < 30; i++) await client.command(['GET', 'k']);
      return (await count()).every((commands, i) => commands - counts[i]! >= 10);
    };
    await until(areAllNear, () => 'reads at every node');
    const earlier = await count();
    const { lastIndex } = await cluster.runningStatus(await cluster.leader());
    const writes = 100;
    for (let i = 0; i < writes; i++) {
      await cluster.client.command(['SET', 'k', String(i)]);
      const values = [0, 1, 2].map(() => client.command(['GET', 'k']).then(textOf));
      assert.deepEqual(await Promise.all(values), Array(3).fill(String(i)));
    }
    const later = await count();
    for (const [i, name] of cluster.names.entries()) {
      assert.ok(
        later[i]! - earlier[i]! > writes / 4,
        `${name}: ${later[i]! - earlier[i]!} commands`,
      );
    }
    const now = await cluster.runningStatus(await cluster.leader());
    assert.equal(now.lastIndex, lastIndex + writes, 'only writes make entries');
  });

  it('go on, and never go back in time, while nodes die and start', async () => {
    const writers = cluster.startWriters(2, 'reads');
    const readers = [open('index'), open('index')];
    const counterKey = writers.counterOf(0);
    let latest = 0;
    let count = 0;
    let isOver = false;
    const errors: string[] = [];
    const read = async (client: Client) => {
      while (!isOver) {
        const atLeast = latest;
        const reply = await client.command(['GET', counterKey]).catch((error: Error) => {
          errors.push(error.message);
          return null;
        });
        await sleep(1);
        if (reply === null) continue;
        const value = Number(textOf(reply) ?? 0);
        assert.ok(value >= atLeast, `read ${value} after ${atLeast}`);
        latest = Math.max(latest, value);
        count++;
      }
    };
    const reading = Promise.all(readers.map(read));
    const progress = async () => {
      const enough = count + 50;
      await until(
        () => count >= enough || null,
        () => `reads; ${errors.join(', ')}`,
      );
    };
    await progress();
    for (const isLeader of [false, true]) {
      const leader = await cluster.leader();
      const victim = isLeader ? leader : cluster.others(leader)[0]!;
      await cluster.kill(victim);
      await progress();
      await cluster.start(victim);
      await cluster.caughtUp([victim]);
    }
    isOver = true;
    await reading;
    assert.deepEqual(errors, []);
    await cluster.verify(writers);
  });

  it('need a majority at level index, but not at level stale, which tells its age', () =>
    withCluster({ proxied: true }, async (cluster) => {
      await cluster.client.command(['SET', 'k', 'last']);
      await cluster.caughtUp();
      const ids = cluster.names.map((name) => cluster.id(name));
      for (const a of ids) for (const b of ids) if (a < b) cluster.proxy!.cut(a, b);
      const cutMs = performance.now();
      const refusals = cluster.names.map((name) => cluster.ask(name, 'READS', 'INDEX', 'GET', 'k'));
      for (const { text } of await Promise.all(refusals)) {
        assert.match(text, /^CLUSTERDOWN .*nothing was applied$/);
      }
      await sleep(500);
      for (const name of cluster.names) {
        const address = cluster.address(name);
        const alone = connect([address], { ...cluster.libraryOptions(), deadlineMs: PATIENCE_MS });
        clients.push(alone);
        const sinceMs = performance.now() - cutMs;
        const { value, ageMs } = await alone.readStale(['GET', 'k']);
        assert.equal(textOf(value), 'last');
        const limitMs = performance.now() - cutMs + 10_000;
        assert.ok(
          ageMs !== null && ageMs >= sinceMs - 200 && ageMs < limitMs,
          `${name}: ${ageMs} ms`,
        );
      }
      cluster.proxy!.heal();
      await cluster.leader();
      assert.equal(await textAt(open('index', cluster.addresses), 'k'), 'last');
    }));
});
