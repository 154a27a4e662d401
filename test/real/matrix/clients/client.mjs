// A Node.js client of the matrix, with default settings. ../users.ts describes its input and output.
//
// Usage: client.mjs ioredis|node-redis|dkvs plain|cluster|sentinel PORT...

import process from 'node:process';
import { createInterface } from 'node:readline';

const [library, kind, ...ports] = process.argv.slice(2);
const nodes = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const urls = ports.map((port) => `redis://127.0.0.1:${port}`);
const ignore = () => {};
const heard = (message) => console.log(`heard ${message}`);

function pipeline(client, key) {
  client.get(key).catch(ignore);
  client.publish('other', key).catch(ignore);
  return client.incr(key);
}

async function overwrite(client, key) {
  await client.set(key, '-1').catch(ignore);
  await client.set(key, '1');
}

async function watch(client, key) {
  await client.watch(key);
  await client.get(key);
  if ((await client.multi().incr(key).exec()) === null) throw new Error('EXEC returned null');
}

async function ioredis() {
  const { Cluster, Redis } = await import('ioredis');
  const client = {
    plain: () => new Redis(urls[0]),
    cluster: () => new Cluster(nodes),
    sentinel: () => new Redis({ sentinels: nodes, name: 'mymaster' }),
  }
    [kind]()
    .on('error', ignore);
  return {
    single: (key) => client.incr(key),
    multi: (key) => client.multi().get(key).publish('other', key).incr(key).exec(),
    pipeline: (key) => pipeline(client, key),
    overwrite: (key) => overwrite(client, key),
    watch: (key) => watch(client, key),
    subscribe: () => client.on('message', (_, message) => heard(message)).subscribe('news'),
    close: () => client.disconnect(),
  };
}

async function nodeRedis() {
  const { createClient, createCluster, createSentinel } = await import('redis');
  const client = {
    plain: () => createClient({ url: urls[0] }),
    cluster: () => createCluster({ rootNodes: urls.map((url) => ({ url })) }),
    sentinel: () => createSentinel({ sentinelRootNodes: nodes, name: 'mymaster' }),
  }
    [kind]()
    .on('error', ignore);
  await client.connect();
  return {
    single: (key) => client.incr(key),
    multi: (key) => client.multi().get(key).publish('other', key).incr(key).exec(),
    pipeline: (key) => pipeline(client, key),
    overwrite: (key) => overwrite(client, key),
    watch: (key) =>
      kind === 'sentinel' ? client.use((one) => watch(one, key)) : watch(client, key),
    subscribe: () => client.subscribe('news', heard),
    close: () => client.destroy(),
  };
}

async function dkvs() {
  const { connect } = await import('dkvs');
  const db = connect(ports.map((port) => `127.0.0.1:${port}`));
  return {
    single: (key) => db.increment(key),
    subscribe: async () => {
      const messages = await db.subscribe('news');
      void (async () => {
        for await (const message of messages) heard(message);
      })();
    },
    close: () => db.close(),
  };
}

const open = { ioredis, 'node-redis': nodeRedis, dkvs }[library];
const [old, subscriber] = await Promise.all([open(), open()]);
await subscriber.subscribe();
const longLived = { old };

async function run(part, key, form) {
  const client = longLived[part] ?? (await open());
  if (part !== 'new') longLived[part] = client;
  try {
    await client[form](key);
  } finally {
    if (part === 'new') await client.close();
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  const [part, key, form] = line.split(' ');
  run(part, key, form).then(
    () => console.log(`done ${key}`),
    (error) => console.log(`failed ${key} ${String(error).replaceAll('\n', ' ')}`),
  );
}
