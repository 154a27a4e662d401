import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type LocalTls, NO_TLS } from '../../src/nodejs/tls/local-certificates.ts';
import type { LoadOrder, Target } from '../load/load.ts';
import { type LoadAccess, openSocket } from '../load/open-socket.ts';
import type { BenchContext } from '../runner/benchmark.ts';
import { BenchCluster, USER } from '../servers/cluster.ts';
import { EtcdCluster } from '../servers/etcd.ts';
import { startGateway } from '../servers/gateway.ts';
import { missingRedisTools, redisKeyCount, startReplicatedRedis } from '../servers/redis.ts';

const GATEWAY_PORT = 10;
const ETCD_PORTS = 20;
const REDIS_PORTS = 40;
/** The contenders with TLS listen this far above those without. */
const TLS_PORTS = 70;
const REPLICAS = 2;
/** With the primary, a majority of three. */
const REPLICAS_AWAITED = 1;

/** A way to connect or to read, which has rows of its own. */
export interface Variant {
  /** Follows the name of the contender; empty for the default. */
  readonly suffix: string;
  readonly order: Partial<LoadOrder>;
}

const ONLY_DEFAULT: readonly Variant[] = [{ suffix: '', order: {} }];

/** Three servers that keep the same data, each with its own copy on the same disk. */
export interface Contender extends Target {
  readonly title: string;
  readonly hasTls: boolean;
  /** What it promises, for the report. */
  readonly promise: string;
  /** The servers' processes, in the order of their ports. */
  readonly pids: () => readonly number[];
  readonly firstPort: number;
  /** The protocol of the load. */
  readonly order: Partial<LoadOrder>;
  /** Where clients connect: to the leader, unless the order has a port. */
  readonly entrances: readonly Variant[];
  /** What a write needs besides. */
  readonly writes: Partial<LoadOrder>;
  readonly reads: readonly Variant[];
  /** Grows with each change of the leader; null if there are none. */
  readonly term: () => Promise<number | null>;
  readonly keyCount: () => Promise<number>;
  /** Null if another server never takes over. */
  readonly failover: Failover | null;
}

export interface Failover {
  /** Writes through a client that knows all servers. */
  readonly write: (key: string) => Promise<unknown>;
  /** Waits for a leader that the others follow. @returns a function that kills it with SIGKILL. */
  readonly aim: () => Promise<() => Promise<void>>;
  /** Starts the killed server with its data, and waits until it has caught up. */
  readonly restart: () => Promise<void>;
}

/** What differs between a contender with TLS and the same one without. */
function placeOf(context: BenchContext, name: string, { client }: LocalTls) {
  const ca = client === false ? null : (client as { readonly ca: string }).ca;
  const hasTls = ca !== null;
  const directory = join(context.directory, hasTls ? `${name}-tls` : name);
  return { ca, hasTls, directory, port: context.port + (hasTls ? TLS_PORTS : 0) };
}

/** With TLS, the clients also log in. They reach the gateway without TLS, because it runs beside them. */
export async function startDkvs(all: BenchContext, tls: LocalTls = NO_TLS): Promise<Contender> {
  const { ca, hasTls, directory, port } = placeOf(all, 'dkvs', tls);
  const context = { ...all, directory, port };
  const cluster = await BenchCluster.start(context, { flags: () => tls.flags, tls: tls.client });
  const { name } = await cluster.steady();
  if (hasTls) await cluster.addUser();
  const access = { ca, login: hasTls ? USER : null };
  const gateway = { port: port + GATEWAY_PORT, access: { ...access, ca: null } };
  const gatewayFlags = hasTls ? [`--tls-ca=${tls.authority}`] : [];
  await startGateway(context, gateway.port, cluster.supervisor.addresses, gatewayFlags);
  let killed = '';
  return {
    title: hasTls ? 'DKVS, TLS' : 'DKVS',
    hasTls,
    promise: hasTls
      ? 'the same; each client logs in, and only its connection to a gateway has no TLS'
      : 'a majority has synced the write; reads are linearizable',
    run: cluster.run,
    pids: () => cluster.pids,
    firstPort: port,
    order: { access },
    entrances: [...ONLY_DEFAULT, { suffix: ', gateway', order: gateway }],
    writes: {},
    reads: await readLevels(cluster.portOf(name), access),
    term: async () => (await cluster.steady()).term,
    async keyCount() {
      const reply = await cluster.client.command(['DBSIZE']);
      return reply.kind === 'integer' ? Number(reply.value) : Number.NaN;
    },
    failover: {
      write: (key) => cluster.client.command(['SET', key, 'x']),
      async aim() {
        killed = (await cluster.steady()).name;
        return async () => void (await cluster.supervisor.kill(killed));
      },
      async restart() {
        await cluster.supervisor.start(killed);
        await cluster.steady();
      },
    },
  };
}

/** Reads through the log, and those without a log entry if the node has them. */
async function readLevels(port: number, access: LoadAccess): Promise<readonly Variant[]> {
  const index = ['READS', 'index'];
  try {
    (await openSocket(port, access, index)).destroy();
  } catch {
    return ONLY_DEFAULT;
  }
  return [...ONLY_DEFAULT, { suffix: ', READS index', order: { firstCommand: index } }];
}

export async function startEtcd(context: BenchContext, tls: LocalTls = NO_TLS): Promise<Contender> {
  const { ca, hasTls, directory, port: firstPort } = placeOf(context, 'etcd', tls);
  const port = firstPort + ETCD_PORTS;
  const cluster = await EtcdCluster.start({ ...context, directory, port }, { tls: tls.files });
  return {
    title: `etcd ${await versionOf('etcd', /Version: (\S+)/)}${hasTls ? ', TLS' : ''}`,
    hasTls,
    promise: hasTls ? 'the same; its clients need no login' : 'the same, with default settings',
    run: cluster.run,
    pids: () => cluster.pids,
    firstPort: port,
    order: { protocol: 'etcd', access: { ca, login: null } },
    entrances: ONLY_DEFAULT,
    writes: {},
    reads: ONLY_DEFAULT,
    term: async () => (await cluster.steady()).term,
    keyCount: () => cluster.keyCount(),
    failover: {
      write: (key) => cluster.put(key, 'x'),
      async aim() {
        const { pid } = await cluster.steady();
        return () => cluster.kill(pid);
      },
      restart: () => cluster.restart(),
    },
  };
}

export async function startRedisWithWait(context: BenchContext): Promise<Contender> {
  const directory = join(context.directory, 'redis');
  const port = context.port + REDIS_PORTS;
  const redis = await startReplicatedRedis({ ...context, directory }, port, REPLICAS);
  return {
    title: `Redis ${await versionOf('redis-server', /v=(\S+)/)}`,
    hasTls: false,
    promise:
      'appendfsync always, and WAIT 1 0 after each SET: one of two replicas has received the\n' +
      '  write, perhaps not yet on disk, and a failover can lose it; reads may be stale after one',
    async run(task) {
      const result = await task(port);
      // The replicas' remaining work must not slow down the next measurement.
      while ((await redis.lagBytes()) > 0) await sleep(10);
      return result;
    },
    pids: () => redis.pids,
    firstPort: port,
    order: {},
    entrances: ONLY_DEFAULT,
    writes: { replicas: REPLICAS_AWAITED },
    reads: ONLY_DEFAULT,
    term: () => Promise.resolve(null),
    keyCount: () => redisKeyCount(port),
    failover: null,
  };
}

/** How to install what is missing, by system. */
export async function missingPeers(): Promise<{
  readonly etcd: string | null;
  readonly redis: string | null;
}> {
  const hasEtcd = await versionOf('etcd', /Version/).then(
    () => true,
    () => false,
  );
  const hint =
    'apt-get install etcd-server, or micromamba create -p DIR -c conda-forge etcd and DIR/bin in PATH';
  return {
    etcd: hasEtcd ? null : `etcd is not installed (${hint})`,
    redis: await missingRedisTools(['redis-server']),
  };
}

export async function versionOf(program: string, pattern: RegExp): Promise<string> {
  const { stdout } = await promisify(execFile)(program, ['--version']);
  return pattern.exec(stdout)?.[1] ?? '';
}
