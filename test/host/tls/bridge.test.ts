import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { connect } from 'node:tls';
import { fileURLToPath } from 'node:url';
import { Prng } from '../../../src/base/prng.ts';
import { findJsStream } from '../../../src/host/tls/js-stream.ts';
import { slow } from '../../amount.ts';
import { Recorder } from '../../conformance/network.ts';
import { pass, until } from '../host.ts';
import { bridgedNetwork, ca, HOST } from './bridged-network.ts';

const MIB = 1024 * 1024;

/** A bridged stream, and an ordinary TLS socket at its other end. */
async function connected(t: TestContext) {
  const server = new Recorder();
  const accept = (stream: Recorder['stream']) => Object.assign(server, { stream });
  const listener = bridgedNetwork().listen({ host: HOST, port: 0 }, accept, assert.ifError);
  await until(() => listener.address.port > 0, 'listening');
  const options = { ...listener.address, ca, allowHalfOpen: true };
  const client = connect(options).on('error', () => {});
  await once(client, 'session');
  // That event comes from within OpenSSL, where Node.js 20 to 24 can lose the end of a long write.
  await pass(0);
  t.after(async () => {
    listener.close();
    client.destroy();
    server.stream.destroy();
    await until(() => server.closed.length > 0, 'the end');
  });
  return { client, server };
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
  client.on('data', (chunk) => (read += chunk.length)).resume();
  await until(() => read === written, 'all bytes');
  assert.equal(stream.bufferedBytes, 0);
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
  client.on('data', (chunk) => echoed.push(chunk));
  client.setMaxSendFragment(1000);
  client.write(sent);
  await until(() => Buffer.concat(echoed).length === sent.length, 'the echo');
  assert.deepEqual(Buffer.concat(echoed), sent);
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
