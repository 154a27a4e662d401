// The packages that `npm run packages` tries, and the client libraries that each of them supports.

const both = ['ioredis', 'node-redis'];

/** `file` has the package's quick start. `isOnlyPlain`: the package accepts no cluster client. */
export const packages = [
  { name: 'connect-redis', file: 'stores', libraries: ['node-redis'] },
  { name: '@keyv/redis', file: 'stores', libraries: ['node-redis'] },
  { name: 'cache-manager', file: 'stores', libraries: ['node-redis'] },
  { name: 'async-cache-dedupe', file: 'stores', libraries: ['ioredis'] },
  { name: '@fortedigital/nextjs-cache-handler', file: 'stores', libraries: both },
  { name: '@launchdarkly/node-server-sdk-redis', file: 'stores', libraries: ['ioredis'] },
  { name: 'ratelimiter', file: 'limiters', libraries: ['ioredis'] },
  { name: 'rate-limiter-flexible', file: 'limiters', libraries: both },
  { name: 'rate-limit-redis', file: 'limiters', libraries: both },
  { name: 'redlock', file: 'locks', libraries: ['ioredis'] },
  { name: '@sesamecare-oss/redlock', file: 'locks', libraries: ['ioredis'] },
  { name: 'redis-semaphore', file: 'locks', libraries: ['ioredis'] },
  { name: '@microfleet/ioredis-lock', file: 'locks', libraries: ['ioredis'] },
  { name: 'simple-redis-mutex', file: 'locks', libraries: ['node-redis'] },
  { name: 'redis-leader', file: 'elections', libraries: ['ioredis'] },
  { name: 'safe-redis-leader', file: 'elections', libraries: ['ioredis'] },
  { name: '@socket.io/redis-adapter', file: 'messages', libraries: both },
  { name: '@socket.io/redis-streams-adapter', file: 'messages', libraries: both },
  { name: 'graphql-redis-subscriptions', file: 'messages', libraries: ['ioredis'] },
  { name: 'bullmq', file: 'queues', libraries: ['ioredis'] },
  { name: 'bull', file: 'queues', libraries: ['ioredis'] },
  { name: 'bee-queue', file: 'queues', libraries: ['ioredis'], isOnlyPlain: true },
  { name: 'agenda', file: 'queues', libraries: ['ioredis'] },
  { name: 'bottleneck', file: 'queues', libraries: ['ioredis'] },
];

/** Plain clients connect to a gateway, and cluster clients to the nodes. */
export const clients = [
  { name: 'ioredis Cluster', library: 'ioredis', package: 'ioredis', isPlain: false },
  { name: 'node-redis createCluster', library: 'node-redis', package: 'redis', isPlain: false },
  { name: 'ioredis Redis', library: 'ioredis', package: 'ioredis', isPlain: true },
  { name: 'node-redis createClient', library: 'node-redis', package: 'redis', isPlain: true },
];
