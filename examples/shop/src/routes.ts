import type { IncomingMessage, RequestListener } from 'node:http';
import { DkvsError } from 'dkvs';
import type { Shop } from './shop.js';

type Answer = readonly [status: number, body: object];

const PATH = /^\/(items|orders)\/([\w-]{1,64})$/;
const NAME = /^[\w-]{1,64}$/;

export function routes(shop: Shop): RequestListener {
  return async (request, response) => {
    const [status, body] = await answer(shop, request).catch((error: unknown): Answer => {
      console.error(error);
      return [error instanceof DkvsError ? 503 : 500, { error: 'the request has failed' }];
    });
    response.writeHead(status, { 'Content-Type': 'application/json' });
    response.end(`${JSON.stringify(body)}\n`);
  };
}

async function answer(shop: Shop, { method, socket, url = '' }: IncomingMessage): Promise<Answer> {
  const { pathname, searchParams } = new URL(url, 'http://localhost');
  const [, kind, id = ''] = PATH.exec(pathname) ?? [];
  if (pathname === '/bestsellers' && method === 'GET') return [200, await shop.bestsellers()];
  if (kind === 'items' && method === 'GET') return [200, await shop.item(id)];
  if (kind === 'items' && method === 'POST') {
    const count = Number(searchParams.get('add'));
    if (!Number.isSafeInteger(count) || count < 1) return [400, { error: 'add must be a count' }];
    const retryAfter = await shop.restockDelay(socket.remoteAddress ?? '');
    if (retryAfter > 0) return [429, { retryAfter }];
    return [200, { left: await shop.restock(id, count) }];
  }
  if (kind === 'orders' && method === 'PUT') {
    const item = searchParams.get('item') ?? '';
    if (!NAME.test(item)) return [400, { error: 'item must be a name' }];
    const outcome = await shop.order(id, item);
    return [outcome === 'bought' ? 200 : 409, { outcome }];
  }
  return [404, { error: 'not found' }];
}
