// Writes a key for each line of its input, with a client of Sentinel.
//
// Usage: client.mjs ioredis|node-redis CA PORT...

import { readFileSync } from 'node:fs';
import process from 'node:process';
import { createInterface } from 'node:readline';

const [library, authority, ...ports] = process.argv.slice(2);
const nodes = ports.map((port) => ({ host: '127.0.0.1', port: Number(port) }));
const login = { username: 'jobs', password: 'PASSWORD' };
const ca = readFileSync(authority);

async function ioredis() {
  const { Redis } = await import('ioredis');
  const client = new Redis({
    sentinels: nodes,
    name: 'any',
    ...login,
    tls: { ca },
    enableTLSForSentinelMode: true,
    sentinelUsername: login.username,
    sentinelPassword: login.password,
    sentinelTLS: { ca },
    failoverDetector: true,
    maxRetriesPerRequest: null,
  });
  client.on('ready', () => console.log(`master ${client.stream.remotePort}`));
  client.on('failoverSubscribed', () => console.log('subscribed'));
  return client.on('error', ({ message }) => console.log(message));
}

async function nodeRedis() {
  const { createSentinel } = await import('redis');
  const options = { ...login, socket: { tls: true, ca } };
  const client = createSentinel({
    sentinelRootNodes: nodes,
    name: 'any',
    nodeClientOptions: options,
    sentinelClientOptions: options,
  });
  client.on('topology-change', ({ type, node }) => {
    if (type === 'MASTER_CHANGE') console.log(`master ${node.port}`);
  });
  client.on('error', (error) => console.log(String(error)));
  await client.connect();
  console.log('subscribed');
  return client;
}

const client = await (library === 'ioredis' ? ioredis() : nodeRedis());
for await (const key of createInterface({ input: process.stdin })) {
  await client.set(key, library);
  console.log(`done ${key}`);
}
