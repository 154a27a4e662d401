import { once } from 'node:events';
import { createServer } from 'node:http';
import { createAdapter } from '@socket.io/redis-adapter';
import { createAdapter as createStreamsAdapter } from '@socket.io/redis-streams-adapter';
import { RedisPubSub } from 'graphql-redis-subscriptions';
import { Server } from 'socket.io';
import { io as connect } from 'socket.io-client';
import { connected, isIoredis, logged } from './clients.mjs';
import { Waiting } from './waiting.mjs';

// A use sends a message and waits for it. The failure of a node may lose messages, as with Redis.

export const messages = {
  '@socket.io/redis-adapter': (client) =>
    broadcasts(async () => {
      const pubClient = await another(client);
      const publish = pubClient.publish.bind(pubClient);
      // Without this, the adapter ends the process if a message can't be sent.
      pubClient.publish = (...message) => publish(...message).catch(console.error);
      return createAdapter(pubClient, await another(client));
    }),

  '@socket.io/redis-streams-adapter': (client) =>
    broadcasts(async () => createStreamsAdapter(await another(client))),

  async 'graphql-redis-subscriptions'(client) {
    const pubsub = new RedisPubSub({ publisher: client, subscriber: await another(client) });
    const waiting = new Waiting();
    const changes = pubsub.asyncIterator('something_changed');
    (async () => {
      for await (const { somethingChanged } of { [Symbol.asyncIterator]: () => changes }) {
        waiting.arrived(somethingChanged.id);
      }
    })();
    return (id) =>
      waiting.sent(id, () => pubsub.publish('something_changed', { somethingChanged: { id } }));
  },
};

/** Two servers of socket.io: a user of the second one gets what the first one sends to all users. */
async function broadcasts(newAdapter) {
  const sender = await socketServer(await newAdapter());
  const receiver = await socketServer(await newAdapter());
  const user = connect(receiver.url, { transports: ['websocket'] });
  const waiting = new Waiting();
  user.on('message', (id) => waiting.arrived(id));
  await once(user, 'connect');
  return (id) => waiting.sent(id, () => sender.io.emit('message', id));
}

async function socketServer(adapter) {
  const http = createServer();
  const io = new Server(http, { adapter });
  await once(http.listen(0, '127.0.0.1'), 'listening');
  return { io, url: `http://127.0.0.1:${http.address().port}` };
}

/** A client that subscribes needs connections of its own. */
async function another(client) {
  const copy = client.duplicate();
  return isIoredis(client) ? logged(copy) : connected(copy);
}
