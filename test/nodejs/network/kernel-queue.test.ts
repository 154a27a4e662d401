import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { kernelQueueBytes } from '../../../src/nodejs/network/kernel-queue.ts';
import { until } from '../host.ts';

test("the kernel's queue shows what a client hasn't taken", {
  skip: process.platform !== 'linux' && 'needs Linux',
}, async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').pause();
  const [socket] = (await once(server, 'connection')) as [Socket];
  t.after(() => {
    for (const one of [socket, client]) one.destroy();
    server.close();
  });
  assert.equal(kernelQueueBytes(socket), 0);
  socket.write(Buffer.alloc(8 * 2 ** 20));
  assert.ok(kernelQueueBytes(socket) > 0);
  client.resume();
  await until(() => socket.writableLength + kernelQueueBytes(socket) === 0, 'an empty queue');
});
