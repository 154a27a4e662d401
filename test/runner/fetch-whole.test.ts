import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { it } from 'node:test';
import { slow } from '../amount.ts';
import { fetchWhole } from '../fetch-whole.ts';

it('fetchWhole needs its connection only until it returns, even for a large body', {
  skip: slow,
}, async () => {
  const body = Buffer.alloc(16 * 1024 ** 2);
  const server = createServer((_, response) => response.end(body)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const response = await fetchWhole(`http://127.0.0.1:${port}`).finally(() =>
    server.close().closeAllConnections(),
  );
  assert.equal(response.text.length, body.length);
});
