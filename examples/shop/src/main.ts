import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { startNode } from 'dkvs/server';
import { routes } from './routes.js';
import { Shop } from './shop.js';

/** After SIGTERM, a load balancer needs a moment until it sends no more requests. */
const DRAIN_MS = 500;

const { CLUSTER = '{"n1":"127.0.0.1:7001"}', CONFIG, NAME = 'n1', PORT = '8081' } = process.env;
const { DKVS_PASSWORD: password, DKVS_USER: user } = process.env;

const node = await startNode({
  name: NAME,
  cluster: JSON.parse(CLUSTER),
  data: `data-${NAME}`,
  settings: { config: CONFIG },
});
const db = node.connect({ user, password, timeout: '30s' });
await db.ready();

const shop = new Shop(db);
shop.start(async ({ id, item }) => console.log(`receipt for order ${id}: ${item}`));

const server = createServer(routes(shop)).listen(
  Number(PORT),
  process.env.HOST ?? '127.0.0.1',
);
await once(server, 'listening');
const signals = [once(process, 'SIGTERM'), once(process, 'SIGINT')];
console.log(`${NAME} listens on port ${PORT}`);

const reason = await Promise.race([...signals, node.failed]);
// A node that has failed has logged the reason.
if (reason instanceof Error) process.exitCode = 1;

// Requests need the client, and the client needs the node. So they stop in this order.
server.prependListener('request', (_request, response) =>
  response.setHeader('Connection', 'close'),
);
await sleep(DRAIN_MS);
await new Promise((resolve) => server.close(resolve));
await db.end();
await node.stop();
