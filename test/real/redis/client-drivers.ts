import { Cluster, type ClusterOptions, Redis, type RedisOptions } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { type Endpoint, forIoredisCluster, forNodeRedisCluster } from '../endpoint.ts';

/** A client of one library, with what these tests need. */
export interface Driver {
  readonly name: string;
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
  incr(key: string): Promise<number>;
  /** Sends the commands between MULTI and EXEC. Each has its name and a key first. */
  transaction(...commands: readonly Command[]): Promise<unknown[]>;
  close(): void;
}

type Command = readonly [name: string, key: string, ...args: string[]];

/** Closes the clients that are open. */
const closing: (() => void)[] = [];

/** Closes all clients, also those that could not connect. An open one keeps the process running. */
export function closeDrivers(): void {
  for (const close of closing.splice(0)) close();
}

const HOST = '127.0.0.1';
/** Maps the address of a node to the port of a proxy in front of it. */
export type PortMap = ReadonlyMap<number, number>;

/** Settings that decide what happens to a command when the connection breaks. */
type IoredisOptions = Pick<
  RedisOptions,
  'autoResendUnfulfilledCommands' | 'commandTimeout' | 'maxRetriesPerRequest'
>;

export function ioredis(at: Endpoint, options: IoredisOptions = {}): Driver {
  return ofIoredis('ioredis', new Redis({ ...at.ioredis, ...options }));
}

export function ioredisCluster(
  nodes: readonly Endpoint[],
  options: Partial<
    Pick<ClusterOptions, 'retryDelayOnFailover' | 'scaleReads' | 'slotsRefreshInterval'>
  > = {},
  map: PortMap = new Map(),
): Driver {
  const natMap = Object.fromEntries(
    [...map].map(([from, to]) => [`${HOST}:${from}`, { host: HOST, port: to }]),
  );
  const cluster = new Cluster(
    ...forIoredisCluster(nodes, { ...options, ...(map.size === 0 ? {} : { natMap }) }),
  );
  return ofIoredis('ioredis Cluster', cluster);
}

function ofIoredis(name: string, client: Redis | Cluster): Driver {
  // Without a listener, the library prints errors from which it recovers.
  client.on('error', () => {});
  const close = () => {
    // A cluster client that is asking for the slots just now would go on doing so after it is closed.
    if (client instanceof Cluster) client.refreshSlotsCache = () => {};
    client.disconnect();
  };
  closing.push(close);
  return {
    name,
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    incr: (key) => client.incr(key),
    transaction: async (...commands) => {
      const multi = client.multi();
      for (const command of commands) multi.call(...command);
      const replies = (await multi.exec()) ?? [];
      return replies.map(([error, value]) => error ?? value);
    },
    close,
  };
}

type NodeRedisOptions = Parameters<typeof createClient>[0];
type NodeRedisClusterOptions = Partial<Parameters<typeof createCluster>[0]>;

export async function nodeRedis(at: Endpoint, options: NodeRedisOptions = {}): Promise<Driver> {
  const client = createClient({ ...options, ...at.nodeRedis });
  client.on('error', () => {});
  closing.push(() => client.destroy());
  await client.connect();
  return {
    name: 'node-redis',
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    incr: (key) => client.incr(key),
    transaction: (...commands) => {
      const multi = client.multi();
      for (const command of commands) multi.addCommand([...command]);
      return multi.exec();
    },
    close: () => client.destroy(),
  };
}

export async function nodeRedisCluster(
  nodes: readonly Endpoint[],
  options: NodeRedisClusterOptions = {},
  map: PortMap = new Map(),
): Promise<Driver> {
  const nodeAddressMap = Object.fromEntries(
    [...map].map(([from, to]) => [`${HOST}:${from}`, { host: HOST, port: to }]),
  );
  const cluster = closableCluster({ ...options, ...forNodeRedisCluster(nodes), nodeAddressMap });
  cluster.on('error', () => {});
  closing.push(() => cluster.destroy());
  await cluster.connect();
  return {
    name: 'node-redis cluster',
    set: (key, value) => cluster.set(key, value),
    get: (key) => cluster.get(key),
    incr: (key) => cluster.incr(key),
    transaction: (...commands) => {
      const multi = cluster.multi();
      for (const command of commands) multi.addCommand(command[1], false, [...command]);
      return multi.exec();
    },
    close: () => cluster.destroy(),
  };
}

/**
 * A cluster client of node-redis that leaves nothing open after `destroy`. If it is looking for the nodes,
 * it connects to them afterwards all the same, so it is closed again and again. It can also lose track of
 * a node's client, which would dial a dead node for ever.
 */
export function closableCluster(options: Parameters<typeof createCluster>[0]) {
  let isClosed = false;
  const reconnectStrategy = (retries: number) => !isClosed && Math.min(50 * 2 ** retries, 2000);
  const defaults = {
    ...options.defaults,
    socket: { ...options.defaults?.socket, reconnectStrategy },
  };
  const cluster = createCluster({ ...options, defaults });
  const destroy = cluster.destroy.bind(cluster);
  cluster.destroy = () => {
    isClosed = true;
    destroy();
    setInterval(destroy, 200).unref();
  };
  return cluster;
}
