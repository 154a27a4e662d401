// The clients that the packages get. Cluster clients have the settings of docs/from-redis/other-modes.md.

import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';

/** A plain client gets nothing but the URL of a gateway. */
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

/** A further client of ioredis for a job queue. A plain one has only what bullmq and bull demand. */
export function forWorkers(client) {
  const demanded = { maxRetriesPerRequest: null, enableReadyCheck: false };
  if (!(client instanceof Cluster)) return logged(client.duplicate(demanded));
  const redisOptions = {
    ...demanded,
    reconnectOnError: ({ message }) =>
      /^(UNKNOWN|NOTAPPLIED|CLUSTERDOWN|TRYAGAIN)/.test(message) ? 2 : false,
  };
  return logged(client.duplicate([], { redisOptions, clusterRetryStrategy: () => 100 }));
}

export const isIoredis = (client) => client instanceof Cluster || client instanceof Redis;
export const isNodeRedisCluster = (client) => 'masters' in client;
