// The servers that the benchmark `replication` measures.

import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { localTls } from '../../src/nodejs/tls/local-certificates.ts';
import type { LinkShape } from '../../src/sim/platform/link.ts';
import { type LoadOrder, type Target, targetAt } from '../load/load.ts';
import { startProbed } from '../measure/probed-nodes.ts';
import { BEHIND_RELAY, startBehindRelay } from '../regions/systems.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { startAnswering, startFloor, startLogging } from '../servers/baselines.ts';
import { BenchCluster } from '../servers/cluster.ts';
import { startRedis, startReplicatedRedis } from '../servers/redis.ts';
import { SlowRelay } from '../servers/slow-relay.ts';
import type { SyncStats } from './slow-disk.ts';

/** Between any two of three regions on one continent. */
export const REGION_LINK: LinkShape = { roundTripMs: 30, megabitsPerSecond: 1000 };

const SLOW_DISK = new URL('./slow-disk.js', import.meta.url);
const REDIS_REPLICAS = 2;
const POLL_MS = 50;

export interface System {
  /** How many ports it needs, from the context's on. */
  readonly ports: number;
  start(context: BenchContext, valueBytes: number): Promise<Running>;
}

export interface Running extends Target {
  readonly pids: readonly number[];
  /** What every load needs to reach it. */
  readonly order?: Partial<LoadOrder>;
  /** Makes its links or disks slow. It is called after the warm-up, which would else take minutes. */
  slowDown?(): Promise<unknown>;
  /** Called after a load. When it resolves, the system takes no CPU time from the next one. */
  rest?(): Promise<unknown>;
  /** Called before the next load. */
  wake?(): void;
  /** The median duration of its syncs since the last call, if it measures them. */
  syncMs?(): Promise<number>;
}

const oneProcess = (
  start: (context: BenchContext, valueBytes: number) => Promise<{ port: number; pid: number }>,
): System => ({
  ports: 1,
  async start(context, valueBytes) {
    const { port, pid } = await start(context, valueBytes);
    return { ...targetAt(port), pids: [pid] };
  },
});

export const answering = (network: 'answer' | 'answer-net'): System =>
  oneProcess((context) => startAnswering(context, context.port, network));

export const logging: System = oneProcess((context, valueBytes) =>
  startLogging(context, context.port, valueBytes),
);

export const floor: System = {
  ports: 3,
  async start(context) {
    const { pids } = await startFloor(context, context.port);
    return { ...targetAt(context.port), pids };
  },
};

/**
 * A resting cluster is stopped, because the heartbeats of several idle clusters would take a
 * noticeable part of a core. That can cause an election, so each load first gives the leadership back
 * to the first leader: only that node has warmed up a leader's code.
 */
function running(cluster: BenchCluster): Running {
  const { pids } = cluster;
  let firstLeader: string | null = null;
  const signalAll = (signal: NodeJS.Signals) => {
    for (const pid of pids) process.kill(pid, signal);
  };
  return {
    async run(task) {
      firstLeader ??= (await cluster.steady()).name;
      await cluster.makeLeader(firstLeader);
      return await cluster.run(task);
    },
    pids,
    async rest() {
      await cluster.steady();
      signalAll('SIGSTOP');
    },
    wake: () => signalAll('SIGCONT'),
  };
}

export const nodes = (count: number): System => ({
  ports: count,
  start: async (context) => running(await BenchCluster.start(context, { nodes: count })),
});

/** TLS for the clients and between the nodes. */
export const withTls: System = {
  ports: 3,
  async start(context) {
    const tls = localTls(join(context.directory, 'certificates'));
    const cluster = await BenchCluster.start(context, { flags: () => tls.flags, tls: tls.client });
    const { ca } = tls.client as { readonly ca: string };
    return { ...running(cluster), order: { access: { ca, login: null } } };
  },
};

/** The clients are beside the leader: only the nodes' messages cross the relay. */
export const inRegions: System = {
  ports: 3,
  async start(context) {
    const relay = new SlowRelay();
    context.onEnd(async () => relay.close());
    const direct = running(await startBehindRelay(context, relay));
    return {
      ...direct,
      run: (task) => direct.run((port) => task(port + BEHIND_RELAY)),
      async slowDown() {
        relay.shape = REGION_LINK;
      },
    };
  },
};

export const onSlowDisks: System = {
  ports: 3,
  async start(context) {
    const { cluster, ask } = await startProbed<SyncStats>(context, SLOW_DISK, 'syncs');
    return {
      ...running(cluster),
      slowDown: ask,
      async syncMs() {
        const medians = (await ask()).map(({ p50Ms }) => p50Ms);
        if (medians.every((each) => each !== null)) return Math.max(...medians);
        throw new Error("a node's disk isn't slow: it didn't sync with fs.fdatasync");
      },
    };
  },
};

export const redis: System = oneProcess((context) => startRedis(context, context.port));

export const replicatedRedis: System = {
  ports: 1 + REDIS_REPLICAS,
  async start(context) {
    const { port, pids, lagBytes } = await startReplicatedRedis(
      context,
      context.port,
      REDIS_REPLICAS,
    );
    return {
      ...targetAt(port),
      pids,
      async rest() {
        while ((await lagBytes()) > 0) await sleep(POLL_MS);
      },
    };
  },
};
