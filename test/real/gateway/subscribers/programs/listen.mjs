// Node.js clients that hear their own numbers. ../listeners.ts describes the output.
//
// Usage: listen.mjs URL PAUSE_MS ioredis|node-redis-resp2|node-redis-resp3|socket.io

import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { createClient } from 'redis';

const [url, pauseMs, library] = process.argv.slice(2);
const channel = `${library}:numbers`;
const pattern = `${library}:n*`;

/** `npm run packages -- --install` puts Socket.IO there. */
const require = createRequire(new URL('../../../../../build/packages/', import.meta.url));

const print = (stream) => (number) => console.log(`${stream} ${number}`);
const ioredis = () => new Redis(url).on('error', console.error);
const nodeRedis = (RESP) => createClient({ url, RESP }).on('error', console.error).connect();

async function withNodeRedis(subscriber, publisher) {
  await subscriber.subscribe(channel, print('channel'));
  await subscriber.pSubscribe(pattern, print('pattern'));
  await subscriber.sSubscribe(channel, print('shard'));
  return async () => {
    // A lost or doubled write also disturbs the numbers.
    const text = `${await publisher.incr(channel)}`;
    await Promise.all([publisher.publish(channel, text), publisher.sPublish(channel, text)]);
  };
}

/** Two servers of Socket.IO. A user of the second one gets what the first one sends to all users. */
async function withSocketIo(stream, connect, createAdapter) {
  const start = async () => {
    const [publisher, subscriber] = [await connect(), await connect()];
    const http = createServer();
    const adapter = createAdapter(publisher, subscriber);
    const io = new (require('socket.io').Server)(http, { adapter });
    // The adapter doesn't wait for its subscriptions.
    await subscriber.ping();
    await once(http.listen(0, '127.0.0.1'), 'listening');
    return { io, url: `http://127.0.0.1:${http.address().port}` };
  };
  const [sender, receiver] = [await start(), await start()];
  const user = require('socket.io-client').io(receiver.url, { transports: ['websocket'] });
  await once(user.on('number', print(stream)), 'connect');
  return sender.io;
}

/** Each subscribes, and returns a function that publishes a number. */
const libraries = {
  async ioredis() {
    const [subscriber, publisher] = [ioredis(), ioredis()];
    subscriber.on('message', (_, text) => print('channel')(text));
    subscriber.on('pmessage', (_, __, text) => print('pattern')(text));
    subscriber.on('smessage', (_, text) => print('shard')(text));
    await subscriber.subscribe(channel);
    await subscriber.psubscribe(pattern);
    await subscriber.ssubscribe(channel);
    return (number) =>
      Promise.all([publisher.publish(channel, number), publisher.spublish(channel, number)]);
  },
  'node-redis-resp2': async () => withNodeRedis(await nodeRedis(2), await nodeRedis(2)),
  // It subscribes on its connection for commands.
  'node-redis-resp3': () => nodeRedis(3).then((client) => withNodeRedis(client, client)),
  async 'socket.io'() {
    const { createAdapter, createShardedAdapter } = require('@socket.io/redis-adapter');
    const servers = [
      await withSocketIo('pattern', ioredis, createAdapter),
      await withSocketIo('shard', () => nodeRedis(3), createShardedAdapter),
    ];
    return (number) => servers.map((io) => io.emit('number', number));
  },
};

const publish = await libraries[library]();
for (let number = 1; ; number++) {
  await publish(number);
  await sleep(Number(pauseMs));
}
