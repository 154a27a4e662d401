import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import type { Login } from '../../../src/client/transport.ts';
import { nodeTransport } from '../../../src/nodejs/network/client-transport.ts';
import { GatewayConnection } from '../../../src/server/http/gateway-connection.ts';

/** Sends a write to a server that answers with `reply`, or closes the connection if that is null. */
async function writeWith(t: TestContext, reply: string | null, login: Login | null = null) {
  let requests = '';
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (bytes) => {
      requests += bytes;
      if (reply === null) socket.end();
      else socket.write(`${reply}\r\n`);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const connection = new GatewayConnection({ ...nodeTransport, login }, address);
  const result = await connection.send(['INCR', 'n']).finally(() => connection.close());
  return { ...result, requests };
}

describe("the live page's connection to the gateway", () => {
  for (const [reply, outcome] of [
    [':1', 'ok'],
    ['-LOADING no majority', 'unavailable'],
    ['-UNKNOWN forgotten', 'unknown'],
    ['-NOPERM no', 'error'],
    [null, 'unknown'],
  ] as const) {
    it(`sends only the plain command, and takes ${reply ?? 'a close'} as ${outcome}`, async (t) => {
      const result = await writeWith(t, reply);
      assert.deepEqual(
        [result.outcome, result.requests],
        [outcome, '*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n'],
      );
    });
  }

  it('reports a refused login, and sends no command', async (t) => {
    const result = await writeWith(t, '-WRONGPASS no', { user: 'ada', password: 'secret' });
    assert.deepEqual([result.outcome, result.text], ['error', 'WRONGPASS no']);
    assert.doesNotMatch(result.requests, /INCR/);
  });
});
