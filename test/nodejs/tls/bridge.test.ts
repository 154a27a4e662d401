import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { Duplex, PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { Prng } from '../../../src/base/prng.ts';
import { findJsStream } from '../../../src/nodejs/tls/js-stream.ts';
import { slow } from '../../amount.ts';
import { Recorder } from '../../conformance/network.ts';
import { pass, until } from '../host.ts';
import { bridgedNetwork, ca, HOST } from './bridged-network.ts';

const MIB = 1024 * 1024;

/** A bridged stream, and an ordinary TLS socket at its other end. */
async function connected(t: TestContext, more: ConnectionOptions = {}) {
  const server = new Recorder();
  const accept = (stream: Recorder['stream']) => Object.assign(server, { stream });
  const listener = bridgedNetwork().listen({ host: HOST, port: 0 }, accept, assert.ifError);
  await until(() => listener.address.port > 0, 'listening');
  const tcp = connectTcp({ ...listener.address, allowHalfOpen: true }).on('error', () => {});
  const input = tcp.pipe(new PassThrough());
  const socket = Duplex.from({ readable: input, writable: tcp } as never).on('error', () => {});
  const client = connect({ socket, host: HOST, ca, ...more }).on('error', () => {});
  await once(client, 'session');
  // That event comes from within OpenSSL, where Node.js 20 to 24 can lose the end of a long write.
  await pass(0);
  t.after(async () => {
    listener.close();
    client.destroy();
    tcp.destroy();
    server.stream.destroy();
    await until(() => server.closed.length > 0, 'the end');
  });
  /** Holds back what the server sends, until the returned function is called. */
  const deafen = () => {
    tcp.unpipe(input);
    return () => tcp.pipe(input);
  };
  return { client, deafen, server, tcp };
}

test('this Node.js has the private class that a bridge needs', () => {
  assert.notEqual(findJsStream(), null);
});

test('a class without one of its methods is not used', (t) => {
  const { prototype } = findJsStream()!;
  const { finishWrite } = prototype;
  t.after(() => Object.assign(prototype, { finishWrite }));
  prototype.finishWrite = undefined;
  assert.equal(findJsStream(), null);
});

test('only a reader that reads changes what the kernel has taken', { skip: slow }, async (t) => {
  const { client, server } = await connected(t);
  const { stream } = server;
  let written = 0;
  const send = (length: number) => {
    written += length;
    stream.write(new Uint8Array(length));
    stream.flush();
  };
  client.pause();
  // Nothing else runs meanwhile, so these writes are taken at once or not at all.
  while (stream.bufferedBytes === 0) send(16 * 1024);
  assert.equal(stream.bufferedBytes, 16 * 1024);
  send(16 * MIB);
  await pass(30);
  // A node takes any change of this difference for a sign that its client reads.
  const taken = written - stream.bufferedBytes;
  for (let i = 0; i < 100; i++) send(10);
  assert.equal(written - stream.bufferedBytes, taken);
  let read = 0;
  client.on('data', (chunk: Buffer) => (read += chunk.length)).resume();
  await until(() => read === written, 'all bytes');
  assert.equal(stream.bufferedBytes, 0);
});

test('short writes keep their order when they fill the kernel', { skip: slow }, async (t) => {
  const { client, server } = await connected(t);
  const random = new Prng(3);
  const sent: Uint8Array[] = [];
  while (server.stream.bufferedBytes < 100_000) {
    sent.push(random.bytes(1 + random.below(4000)));
    server.stream.write(sent.at(-1)!);
    server.stream.flush();
  }
  const received = client.toArray();
  server.stream.end();
  assert.ok(Buffer.concat(await received).equals(Buffer.concat(sent)));
});

test('a paused stream keeps its last input after both sides have ended', async (t) => {
  const { client, server } = await connected(t);
  const record = server.onBytes.bind(server);
  server.onBytes = (chunk) => {
    record(chunk);
    server.stream.pause();
  };
  server.stream.end();
  await once(client.resume(), 'end');
  const sent = new Prng(1).bytes(3000);
  client.setMaxSendFragment(512);
  client.end(sent);
  for (let chunks = 1; ; chunks++) {
    await until(() => server.chunks.length >= chunks, 'a chunk');
    await pass(5);
    assert.equal(server.chunks.length, chunks);
    if (server.bytes.length === sent.length) break;
    server.calling(() => server.stream.resume());
  }
  server.stream.resume();
  await until(() => server.closed.length > 0, 'the end');
  assert.deepEqual(server.bytes, sent);
  assert.deepEqual([server.ended, server.closed, server.misplaced], [1, ['closed'], []]);
});

test('a handler can write and flush while TLS still has records for it', async (t) => {
  const { client, server } = await connected(t);
  server.onBytes = (chunk) => {
    server.stream.write(chunk.slice());
    server.stream.flush();
  };
  const sent = Buffer.from(new Prng(2).bytes(300_000));
  const echoed: Buffer[] = [];
  client.on('data', (chunk: Buffer) => echoed.push(chunk));
  client.setMaxSendFragment(1000);
  client.write(sent);
  await until(() => Buffer.concat(echoed).length === sent.length, 'the echo');
  assert.deepEqual(Buffer.concat(echoed), sent);
});

test('output that waits for a renegotiation counts as unsent', { skip: slow }, async (t) => {
  const { client, deafen, server } = await connected(t, { maxVersion: 'TLSv1.2' });
  const hear = deafen();
  client.renegotiate({}, assert.ifError);
  await pass(100);
  server.stream.write(new Uint8Array(MIB));
  await pass(20);
  assert.deepEqual([server.stream.bufferedBytes, server.drained], [MIB, 0]);
  let read = 0;
  client.on('data', (chunk: Buffer) => (read += chunk.length));
  hear();
  await until(() => read === MIB && server.drained > 0, 'the bytes and the drain');
  assert.equal(server.stream.bufferedBytes, 0);
});

test('a stream that is resumed and paused at once reads no further', { skip: slow }, async (t) => {
  const { client, server } = await connected(t);
  server.stream.pause();
  client.write(new Uint8Array(16 * MIB));
  for (let time = 0; time < 100; time++) {
    server.stream.resume();
    server.stream.pause();
    await pass(1);
  }
  const { bytesRead } = Reflect.get(server.stream, 'sockets').tcp;
  assert.ok(bytesRead - server.bytes.length < MIB / 2, `${bytesRead} bytes were read`);
});

test('a paused stream notices a reset', async (t) => {
  const { server, tcp } = await connected(t);
  server.stream.pause();
  tcp.resetAndDestroy();
  await until(() => server.closed.length > 0, 'the reset');
  assert.deepEqual(server.closed, ['reset']);
});

const runMain = (name: string) =>
  spawnSync(
    process.execPath,
    ['--expose-gc', fileURLToPath(new URL('bridge-main.js', import.meta.url)), name],
    { encoding: 'utf8' },
  );

test('an exception in a handler ends the process before any further input', { skip: slow }, () => {
  const { status, stdout, stderr } = runMain('throw');
  assert.match(stderr, /a bug in a handler/);
  assert.deepEqual([status, stdout], [1, 'onBytes\n']);
});

test('closed connections leave no bridge in memory', { skip: slow }, () => {
  const { stdout, stderr } = runMain('leak');
  assert.equal(stdout + stderr, '80 closed, 0 in memory\n');
});
