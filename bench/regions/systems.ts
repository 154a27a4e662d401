import { statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { NodeStatus } from '../../src/client/nodes/node-status.ts';
import { PEER_PORT_OFFSET } from '../../src/server/settings/member-addresses.ts';
import type { LoadOrder } from '../load/load.ts';
import { versionOf } from '../peers/contenders.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { EtcdCluster } from '../servers/etcd.ts';
import { EtcdClient } from '../servers/etcd-client.ts';
import { NewNode } from '../servers/new-node.ts';
import type { SlowRelay } from '../servers/slow-relay.ts';

/** Servers listen this far above the ports that they announce, which belong to the relay. */
export const BEHIND_RELAY = 50;
const PATIENCE_MS = 300_000;
const POLL_MS = 50;

/** Three members that reach each other only through a relay. */
export interface System {
  readonly title: string;
  /** What a load needs for this system, with linearizable reads that take no log entry. */
  readonly order: Partial<LoadOrder>;
  /** Waits for a steady leader. Its port doesn't lead through the relay. */
  leader(): Promise<{ readonly port: number; readonly term: number }>;
  write(port: number, key: string, value: string): Promise<unknown>;
  /** Fetches a backup through the relay. @returns its size */
  backUp(): Promise<number>;
  /** Adds a member. @returns the bytes per second of its snapshot. Null: not measured. */
  readonly addMember: ((slowDown: () => void) => Promise<number>) | null;
}

async function forward(relay: SlowRelay, firstPort: number, members: number): Promise<void> {
  for (let port = firstPort; port < firstPort + members; port++) {
    for (const at of [port, port + PEER_PORT_OFFSET]) await relay.forward(at, at + BEHIND_RELAY);
  }
}

const direct = (port: number): string => `127.0.0.1:${port + BEHIND_RELAY}`;

/** Three nodes whose announced ports belong to the relay. */
export async function startBehindRelay(
  context: BenchContext,
  relay: SlowRelay,
): Promise<BenchCluster> {
  await forward(relay, context.port, 3);
  return await BenchCluster.start(context, { flags: ({ port }) => [`--listen=${direct(port)}`] });
}

export async function startDkvs(context: BenchContext, relay: SlowRelay): Promise<System> {
  const cluster = await startBehindRelay(context, relay);
  return {
    title: 'DKVS',
    order: { firstCommand: ['READS', 'index'] },
    async leader() {
      const { name, term } = await cluster.steady();
      return { port: cluster.portOf(name) + BEHIND_RELAY, term: term! };
    },
    write: (port, key, value) =>
      cluster.client.commandTo(`127.0.0.1:${port}`, ['SET', key, value], {
        deadlineMs: PATIENCE_MS,
      }),
    async backUp() {
      const file = join(context.directory, 'backup');
      await cluster.backUp(cluster.names[0]!, file);
      return statSync(file).size;
    },
    async addMember(slowDown) {
      const { name } = await cluster.steady();
      // The log is compacted up to the second newest snapshot.
      for (const value of ['1', '2']) {
        await cluster.client.commandTo(cluster.addressOf(name), ['SET', 'small', value]);
        await cluster.takeSnapshot(name);
      }
      const node = new NewNode(context, cluster, 1);
      await forward(relay, node.port, 1);
      slowDown();
      const started = node.start([`--listen=${direct(node.port)}`]);
      const [rate] = await Promise.all([snapshotRate(cluster, name, node.name), started]);
      return rate;
    },
  };
}

/** Bytes per second, from the leader's decision to send a snapshot until the member has it on disk. */
async function snapshotRate(
  cluster: BenchCluster,
  leader: string,
  member: string,
): Promise<number> {
  const untilMs = performance.now() + PATIENCE_MS;
  let first: { readonly atMs: number; readonly bytes: number } | null = null;
  while (performance.now() < untilMs) {
    const status = NodeStatus.read(await cluster.client.statusOf(direct(cluster.portOf(leader))));
    const its = status.list('followers').find((one) => one.text('name') === member);
    const bytes = its?.count('snapshotBytes') ?? null;
    if (bytes !== null) first ??= { atMs: performance.now(), bytes };
    if (status.text('role') !== 'leader') throw new Error('the leader has changed');
    if (first !== null && (its?.count('matchIndex') ?? 0) > 0) {
      return (1000 * first.bytes) / (performance.now() - first.atMs);
    }
    await sleep(POLL_MS);
  }
  throw new Error(`${member} got no snapshot`);
}

export async function startEtcd(context: BenchContext, relay: SlowRelay): Promise<System> {
  await forward(relay, context.port, 3);
  const flags = ['--max-request-bytes', `${8 * 2 ** 20}`];
  const cluster = await EtcdCluster.start(context, { listenOffset: BEHIND_RELAY, flags });
  const using = <T>(port: number, call: (client: EtcdClient) => Promise<T>): Promise<T> => {
    const client = new EtcdClient(port);
    return call(client).finally(() => client.close());
  };
  return {
    title: `etcd ${await versionOf('etcd', /Version: (\S+)/)}`,
    order: { protocol: 'etcd' },
    leader: () => cluster.steady(),
    write: (port, key, value) => using(port, (client) => client.put(key, value)),
    backUp: () => using(context.port, (client) => client.snapshotBytes()),
    addMember: null,
  };
}
