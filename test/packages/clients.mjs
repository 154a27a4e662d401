// The clients that the packages get, with the settings that docs/from-redis/other-modes.md recommends.

import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';

/** A plain client gets one node, which forwards its commands to the leader. */
export const clients = {
  'ioredis Cluster': (urls) => logged(new Cluster(urls)),
  'node-redis createCluster': (urls) =>
    connected(
      createCluster({
        rootNodes: urls.map((url) => ({ url })),
        topologyRefreshOnReconnectionAttemptStrategy: 50,
      }),
    ),
  'ioredis Redis': ([url]) => logged(new Redis(url)),
  'node-redis createClient': ([url]) => connected(createClient({ url })),
};

/** Clients of both libraries need this listener: without it, a broken connection ends the process. */
export function logged(emitter) {
  return emitter.on('error', (error) => console.error(String(error)));
}

export async function connected(client) {
  await logged(client).connect();
  return client;
}

/** Another client of ioredis with the settings of docs/from-redis/other-modes.md. */
export function forWorkers(client) {
  const redisOptions = {
    maxRetriesPerRequest: null,
    enableReadyCheck: false,
    reconnectOnError: ({ message }) =>
      /^(UNKNOWN|NOTAPPLIED|CLUSTERDOWN|TRYAGAIN)/.test(message) ? 2 : false,
  };
  return logged(
    client instanceof Cluster
      ? client.duplicate([], { redisOptions, clusterRetryStrategy: () => 100 })
      : client.duplicate(redisOptions),
  );
}

export const isIoredis = (client) => client instanceof Cluster || client instanceof Redis;
export const isNodeRedisCluster = (client) => 'masters' in client;
