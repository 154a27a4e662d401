import type { RequestListener } from 'node:http';
import { DkvsError } from 'dkvs';
import type { Shop } from './shop.js';

type Answer = readonly [status: number, body: object];

const PATH = /^\/(items|orders)\/([\w-]{1,64})$/;
const NAME = /^[\w-]{1,64}$/;

export function routes(shop: Shop): RequestListener {
  return async ({ method, url = '' }, response) => {
    const [status, body] = await answer(shop, method, url).catch((error: unknown): Answer => {
      console.error(error);
      return [error instanceof DkvsError ? 503 : 500, { error: 'the request has failed' }];
    });
    response.writeHead(status, { 'Content-Type': 'application/json' });
    response.end(`${JSON.stringify(body)}\n`);
  };
}

async function answer(shop: Shop, method: string | undefined, url: string): Promise<Answer> {
  const { pathname, searchParams } = new URL(url, 'http://localhost');
  const [, kind, id = ''] = PATH.exec(pathname) ?? [];
  if (kind === 'items' && method === 'GET') return [200, await shop.item(id)];
  if (kind === 'items' && method === 'POST') {
    const count = Number(searchParams.get('add'));
    if (!Number.isSafeInteger(count) || count < 1) return [400, { error: 'add must be a count' }];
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
