import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextPass } from 'node:timers/promises';
import { connect, TLSSocket } from 'node:tls';
import { loopObservers } from '../../../src/base/long-loops.ts';
import { GATEWAY_PROTOCOL } from '../../../src/nodejs/tls/bridge.ts';
import type { Stream } from '../../../src/platform/network.ts';
import { MessageQueue, writeSlices } from '../../../src/protocol/fanout/message-queue.ts';
import { SharedMessages } from '../../../src/protocol/fanout/shared-messages.ts';
import { Recorder } from '../../conformance/network.ts';
import { until } from '../host.ts';
import { bridgedNetwork, ca, HOST } from './bridged-network.ts';

const KIB = 1024;
const SLICE_BYTES = 4 * KIB;
const MESSAGE = new Uint8Array(32 * KIB);

/** A subscriber with TLS at a port for clients, where only gateways get a bridge. */
async function subscriber(t: TestContext, ALPNProtocols: string[] = []) {
  const server = new Recorder();
  const accept = (stream: Stream) => Object.assign(server, { stream });
  const listener = bridgedNetwork().listen({ host: HOST, port: 0 }, accept, assert.ifError, true);
  await until(() => listener.address.port > 0, 'listening');
  const client = connect({ ...listener.address, ca, ALPNProtocols }).on('error', () => {});
  await once(client.resume(), 'session');
  t.after(() => {
    listener.close();
    client.destroy();
    server.stream.destroy();
  });
  return { queue: new MessageQueue(null, server.stream, new SharedMessages()), client, server };
}

test('a subscriber without a bridge keeps up with more than a slice in each pass', async (t) => {
  const { queue } = await subscriber(t);
  for (let pass = 0; pass < 200; pass++) {
    queue.add(MESSAGE);
    queue.sendSlices(SLICE_BYTES, 256 * KIB * KIB);
    await nextPass();
  }
  assert.ok(queue.bytes < 20 * MESSAGE.length, `${queue.bytes} bytes wait`);
});

test("its slices stay within a quarter of the clients' memory", async (t) => {
  const { queue } = await subscriber(t);
  for (let count = 0; count < 20; count++) queue.add(MESSAGE);
  let longestBytes = 0;
  while (queue.bytes > 0) {
    queue.sendSlices(SLICE_BYTES, 160 * KIB);
    longestBytes = Math.max(longestBytes, queue.stream.bufferedBytes);
    await nextPass();
  }
  assert.equal(longestBytes, 40 * KIB);
});

test('short slices follow each other without a timer', async (t) => {
  const { queue, server } = await subscriber(t);
  server.onDrain = () => queue.sendSlices(SLICE_BYTES, 4 * SLICE_BYTES);
  const sentBytes = writeSlices(server.stream, MESSAGE, SLICE_BYTES);
  assert.equal(sentBytes, SLICE_BYTES);
  queue.add(MESSAGE.subarray(sentBytes));
  await until(() => queue.bytes === 0, 'the last slice');
});

test('long writes reach TLS in slices, in order and without waiting for passes of the loop', async (t) => {
  const { client, server } = await subscriber(t);
  const { mock } = t.mock.method(TLSSocket.prototype, 'write');
  const pieces = [300 * KIB, 5, 70 * KIB, 9].map((length, at) => Buffer.alloc(length, at + 1));
  const received: Buffer[] = [];
  client.on('data', (chunk: Buffer) => received.push(chunk));
  for (const piece of pieces) {
    server.stream.write(piece);
    server.stream.flush();
  }
  server.stream.end();
  await nextPass();
  await nextPass();
  const lengths = mock.calls.map(({ arguments: [bytes] }) => bytes!.length);
  assert.ok(lengths.length > 4 && Math.max(...lengths) <= 64 * KIB, `${lengths}`);
  await once(client, 'end');
  assert.ok(Buffer.concat(received).equals(Buffer.concat(pieces)));
});

test('a bridge encrypts a long write only as the kernel takes it', async (t) => {
  const { client, server } = await subscriber(t, [GATEWAY_PROTOCOL]);
  const { mock } = t.mock.method(TLSSocket.prototype, 'write');
  const lengths = () => mock.calls.map(({ arguments: [bytes] }) => bytes!.length);
  const pieces = [24 * KIB * KIB, 5, 300 * KIB].map((length, at) => Buffer.alloc(length, at + 1));
  const whole = Buffer.concat(pieces);
  for (const piece of pieces) {
    server.stream.write(piece);
    server.stream.flush();
  }
  const encryptedBytes = lengths().reduce((sum, length) => sum + length, 0);
  assert.ok(encryptedBytes > 0 && encryptedBytes < whole.length / 2, `${encryptedBytes}`);
  assert.ok(server.stream.bufferedBytes >= whole.length - encryptedBytes);
  server.stream.end();
  const received: Buffer[] = [];
  await once(
    client.on('data', (chunk: Buffer) => received.push(chunk)),
    'end',
  );
  assert.ok(Buffer.concat(received).equals(whole));
  assert.equal(Math.max(...lengths()), 256 * KIB);
});

test('the short records that reach a paused connection are kept in one piece, and in order', async (t) => {
  const { client, server } = await subscriber(t);
  const chunks: Buffer[] = [];
  server.onBytes = (chunk) => void chunks.push(Buffer.from(chunk));
  server.stream.pause();
  client.setNoDelay(true);
  const records = Array.from({ length: 200 }, (_, at) => `${at},`);
  for (const record of records) {
    client.write(record);
    await nextPass();
  }
  server.stream.resume();
  await until(() => Buffer.concat(chunks).toString() === records.join(''), 'all records');
  assert.ok(chunks.length < 20, `${chunks.length} chunks`);
});

test('a node can send heartbeats while it reads many records that it does not parse', async (t) => {
  const { client, server } = await subscriber(t);
  const observer = t.mock.fn();
  loopObservers.add(observer);
  t.after(() => loopObservers.delete(observer));
  for (let count = 0; count < 600; count++) await new Promise((done) => client.write('x', done));
  await until(() => server.bytes.length === 600, 'all records');
  assert.ok(observer.mock.callCount() >= 2, `${observer.mock.callCount()} reports`);
});
