import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { describe, it, type TestContext } from 'node:test';
import { Worker } from 'node:worker_threads';
import { NodeNetwork } from '../../../src/nodejs/network/network.ts';
import { GATEWAY_PROTOCOL } from '../../../src/nodejs/tls/bridge.ts';
import { slow } from '../../amount.ts';
import { Recorder } from '../../conformance/network.ts';
import { until } from '../host.ts';
import { bridgedNetwork, ca, HOST } from '../tls/bridged-network.ts';

/** More than the kernel's buffers take. */
const LONG = Uint8Array.from({ length: 1 << 20 }, (_, at) => at % 251);
const WRITES = 48;
const HEARTBEAT = Uint8Array.of(255);
const PATIENCE_MS = 60_000;

/** Reads once it gets a message, and reports the hash of all bytes. */
const READER = `
  const { parentPort, workerData } = require('node:worker_threads');
  const socket = require(workerData.ca ? 'node:tls' : 'node:net').connect(workerData);
  const hash = require('node:crypto').createHash('sha1');
  socket.on('error', () => {}).write('hello');
  parentPort.once('message', (message) => {
    if (message === 'reset') return socket.destroy();
    socket.on('data', (chunk) => hash.update(chunk));
    socket.on('end', () => parentPort.postMessage(hash.digest('hex')));
  });`;

for (const hasTls of [false, true])
  describe(`a stream that keeps sending, ${hasTls ? 'with' : 'without'} TLS`, {
    skip: slow,
  }, () => {
    /** A stream with unsent bytes, whose reader has a thread of its own. */
    async function congested(t: TestContext) {
      const server = new Recorder();
      const network = hasTls ? bridgedNetwork() : new NodeNetwork(assert.ifError);
      const accept = (stream: Recorder['stream']) => Object.assign(server, { stream });
      const listener = network.listen({ host: HOST, port: 0 }, accept, assert.ifError, true);
      await until(() => listener.address.port > 0, 'listening');
      const tls = hasTls ? { ca, ALPNProtocols: [GATEWAY_PROTOCOL] } : {};
      const reader = new Worker(READER, {
        eval: true,
        workerData: { ...listener.address, ...tls },
      });
      t.after(async () => {
        listener.close();
        server.stream.destroy();
        await reader.terminate();
        await until(() => server.closed.length > 0, 'the end');
      });
      await until(() => server.chunks.length > 0, 'a connection');
      const { stream } = server;
      const hash = createHash('sha1');
      const send = (bytes: Uint8Array) => {
        hash.update(bytes);
        stream.write(bytes);
        stream.flush();
      };
      stream.keepSendingWhileBlocked?.();
      for (let count = 0; count < WRITES; count++) send(LONG);
      assert.ok(stream.bufferedBytes > 0);
      const assertWhole = async () => {
        stream.end();
        assert.deepEqual(await once(reader, 'message'), [hash.digest('hex')]);
      };
      return { assertWhole, reader, send, server, stream };
    }

    it('continues its writes while the thread is blocked, and reports the drain later', async (t) => {
      const { assertWhole, reader, send, server, stream } = await congested(t);
      const untilMs = performance.now() + PATIENCE_MS;
      let drains = 0;
      server.onDrain = () => void drains++;
      reader.postMessage('read');
      while (stream.bufferedBytes > 0 && performance.now() < untilMs) {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
        send(HEARTBEAT);
      }
      assert.deepEqual([stream.bufferedBytes, drains], [0, 0]);
      await until(() => drains > 0, 'the drain');
      await assertWhole();
    });

    it('sends the rest by itself, and then its end', async (t) => {
      const { assertWhole, reader } = await congested(t);
      reader.postMessage('read');
      await assertWhole();
    });

    it('closes if the other side resets it meanwhile', async (t) => {
      const { reader, server } = await congested(t);
      reader.postMessage('reset');
      await until(() => server.closed.length > 0, 'the reset');
      assert.deepEqual(server.closed, ['reset']);
    });
  });
