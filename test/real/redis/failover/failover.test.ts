import assert from 'node:assert/strict';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { mayMiss, pythonWithRedis } from '../../../tools.ts';
import { until } from '../../../until.ts';
import { Cluster, USUAL_TIMING } from '../../cluster.ts';
import {
  buildGoRedis,
  type ClusterClient,
  goRedis,
  ioredis,
  nodeRedis,
  redisPy,
} from './drivers.ts';

/** A client needs about a second to find the nodes that serve. One that is stranded stays so. */
const SERVED_MS = 30_000;

const python = pythonWithRedis();
const goProgram = buildGoRedis(mkdtempSync(join(tmpdir(), 'dkvs-go-redis-')));
const skip = python === null && mayMiss('python3-redis', 'redis-py is not installed');
const withoutGo =
  goProgram === null && mayMiss('go-redis', 'go-redis is not installed, or Go is older than 1.21');

describe('clients of Redis Cluster with default settings, which reach every node', { skip }, () => {
  let cluster: Cluster;
  let clients: ClusterClient[] = [];

  before(async () => {
    cluster = await Cluster.start({ ...USUAL_TIMING, proxied: true });
    const nodes = cluster.atNodes();
    clients = [ioredis(nodes), await nodeRedis(nodes), redisPy(python!, nodes)];
    if (goProgram !== null) clients.push(goRedis(goProgram, nodes));
  });
  after(async () => {
    for (const client of clients) client.close();
    await cluster.close();
  });

  const isolate = (name: string) => {
    const { proxy } = cluster;
    for (const other of cluster.others(name)) proxy!.cut(cluster.id(name), cluster.id(other));
  };

  /** Each client retries a write and a read until they succeed. */
  async function areServed(t: TestContext, when: string): Promise<void> {
    for (const isTransaction of [false, true]) {
      await Promise.all(clients.map((client) => isServed(t, client, when, isTransaction)));
    }
  }

  it('are those of four libraries', { skip: withoutGo }, () => {
    const names = clients.map(({ name }) => name);
    assert.deepEqual(names, ['ioredis', 'node-redis', 'redis-py', 'go-redis']);
  });

  for (const time of ['first', 'second']) {
    it(`are served while the leader is cut off, the ${time} time`, async (t) => {
      const leader = await cluster.leader();
      await areServed(t, `before the ${time} cut`);
      isolate(leader);
      await areServed(t, `after the ${time} cut of the leader`);
      await areServed(t, `later, in the ${time} cut of the leader`);
      cluster.proxy!.heal();
      await cluster.caughtUp();
    });

    it(`are served while a follower is cut off, the ${time} time`, async (t) => {
      const [follower] = cluster.others(await cluster.leader()) as [string];
      isolate(follower);
      await areServed(t, `after the ${time} cut of a follower`);
      cluster.proxy!.heal();
      await cluster.caughtUp();
    });

    it(`are served after the ${time} change of the leader`, async (t) => {
      const leader = await cluster.leader();
      await areServed(t, `before the ${time} change`);
      const [next] = cluster.others(leader) as [string];
      await cluster.makeLeader(next);
      await areServed(t, `after the ${time} change`);
    });
  }
});

async function isServed(
  t: TestContext,
  client: ClusterClient,
  when: string,
  isTransaction: boolean,
): Promise<void> {
  const errors = new Set<string>();
  const key = `${client.name} ${when} ${isTransaction}`;
  const sinceMs = performance.now();
  const attempt = async () => {
    const commands = [
      ['SET', key, when],
      ['GET', key],
    ] as const;
    try {
      if (isTransaction) return (await client.run(...commands)) === when;
      await client.run(commands[0]);
      return (await client.run(commands[1])) === when;
    } catch (error) {
      errors.add((error as Error).message);
      return performance.now() - sinceMs > SERVED_MS;
    }
  };
  await until(attempt, () => `${client.name} ${when}`);
  const tookMs = Math.round(performance.now() - sinceMs);
  const what = `${client.name}, ${isTransaction ? 'a transaction' : 'a write'} ${when}`;
  const story = [`${what}: ${tookMs} ms`, ...errors].join('\n');
  t.diagnostic(story);
  assert.ok(tookMs < SERVED_MS, story);
}
