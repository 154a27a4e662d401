import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import { createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { CallAnswerer } from '../../bench/load/etcd/call-answerer.ts';
import { CallCounter } from '../../bench/load/etcd/call-counter.ts';
import { FrameReader, FrameType, frame, windowUpdate } from '../../bench/load/etcd/frames.ts';
import { statusOf } from '../../bench/load/etcd/headers.ts';
import {
  bytesField,
  bytesOf,
  decodeFields,
  numberField,
  numberOf,
} from '../../bench/load/etcd/protobuf.ts';
import { call, grpcMessage, PUT_PATH, putMessage } from '../../bench/load/etcd/requests.ts';
import { runClean, runLoad } from '../../bench/load/load.ts';
import { EtcdCluster } from '../../bench/servers/etcd.ts';
import { EtcdClient } from '../../bench/servers/etcd-client.ts';
import { localTls, NO_TLS } from '../../src/nodejs/tls/local-certificates.ts';
import { slow } from '../amount.ts';
import { freePorts } from '../cli/ports.ts';
import { missingTool } from '../tools.ts';
import { exactly } from './orders.ts';

const undo: (() => Promise<void>)[] = [];
const context = { onEnd: (step: () => Promise<void>) => void undo.push(step) };
afterEach(async () => {
  for (const step of undo.splice(0).reverse()) await step();
});

describe('protobuf messages', () => {
  it('are encoded as the specification shows', () => {
    // The examples of protobuf.dev/programming-guides/encoding.
    assert.deepEqual([...numberField(1, 150)], [0x08, 0x96, 0x01]);
    const testing = [0x12, 0x07, 0x74, 0x65, 0x73, 0x74, 0x69, 0x6e, 0x67];
    assert.deepEqual([...bytesField(2, Buffer.from('testing'))], testing);
  });

  it('are decoded, also with numbers of 64 bits and unknown fixed fields', () => {
    const max = [0x08, ...new Array(9).fill(0xff), 0x01];
    const fixed = [0x19, ...new Array(8).fill(0), 0x25, ...new Array(4).fill(0)];
    const fields = decodeFields(Uint8Array.from([...max, ...fixed, 0x12, 0x01, 0x61]));
    assert.equal(numberOf(fields, 1), 2n ** 64n - 1n);
    assert.deepEqual([...bytesOf(fields, 2)], [0x61]);
    assert.equal(numberOf(fields, 9), 0n);
    assert.throws(() => decodeFields(Uint8Array.from([0x12, 0x05, 0x61])), /truncated/);
  });
});

describe('the frames of HTTP/2', () => {
  it('are read from any division of the bytes', () => {
    const sent = Buffer.concat([
      frame(FrameType.Ping, 1, 0, Buffer.from('12345678')),
      frame(FrameType.Data, 0, 2 ** 31 - 1),
      windowUpdate(3, 70_000),
    ]);
    for (let size = 1; size <= sent.length; size++) {
      const read: unknown[] = [];
      const reader = new FrameReader((...[type, flags, stream, payload]) =>
        read.push([type, flags, stream, payload.toString('hex')]),
      );
      for (let at = 0; at < sent.length; at += size) reader.feed(sent.subarray(at, at + size));
      assert.deepEqual(read, [
        [FrameType.Ping, 1, 0, '3132333435363738'],
        [FrameType.Data, 0, 2 ** 31 - 1, ''],
        [FrameType.WindowUpdate, 0, 3, '00011170'],
      ]);
    }
  });

  it('may not exceed the window of the server', () => {
    const counter = new CallCounter(
      () => {},
      () => {},
    );
    const put = () => call(PUT_PATH, putMessage(new Uint8Array(1), new Uint8Array(15_000)));
    for (let i = 0; i < 4; i++) counter.begin(put());
    assert.throws(() => counter.begin(put()), /window/);
    counter.feed(windowUpdate(0, 20_000));
    counter.begin(put());
  });

  it('answer a ping with the next call', () => {
    const counter = new CallCounter(
      () => {},
      () => {},
    );
    const ping = (flags: number) => frame(FrameType.Ping, flags, 0, Buffer.from('12345678'));
    const put = () => call(PUT_PATH, putMessage(new Uint8Array(1), new Uint8Array(1)));
    counter.feed(ping(0));
    counter.feed(ping(1));
    const first = counter.begin(put());
    assert.deepEqual(first.subarray(0, 17), ping(1));
    assert.equal(counter.begin(put()).length, first.length - 17);
  });

  it('have no gRPC status unless the trailers contain one', () => {
    assert.equal(statusOf(Buffer.from([0x88])), null);
  });
});

describe('a load on the HTTP/2 server of Node.js', () => {
  let server: Http2Server;
  let port: number;
  let bodies: Map<string, Buffer>;
  let status: string;

  beforeEach(async () => {
    [status, bodies] = ['0', new Map()];
    server = createServer();
    server.on('stream', (stream: ServerHttp2Stream, headers) => {
      const chunks: Buffer[] = [];
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('error', () => {});
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status }));
      stream.on('end', () => {
        bodies.set(`${headers[':path']}`, Buffer.concat(chunks));
        stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
        stream.end(grpcMessage(new Uint8Array(0)));
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    port = (server.address() as { port: number }).port;
    undo.push(async () => void server.close());
  });

  it('sends valid calls, and counts every answer', { skip: slow }, async () => {
    const shape = {
      port,
      protocol: 'etcd',
      connections: 64,
      valueBytes: 3,
      ...exactly(500),
    } as const;
    const { requests, errors, abandoned, cpuMs } = await runLoad(context, {
      ...shape,
      getPercent: 50,
    });
    assert.equal(requests, 500);
    assert.deepEqual([errors, abandoned], [0, 0]);
    assert.ok(cpuMs > 0);
    const put = decodeFields(bodies.get('/etcdserverpb.KV/Put')!.subarray(5));
    assert.match(Buffer.from(bytesOf(put, 1)).toString(), /^key:0000000\d{5}$/);
    assert.equal(Buffer.from(bytesOf(put, 2)).toString(), 'xxx');
    const range = decodeFields(bodies.get('/etcdserverpb.KV/Range')!.subarray(5));
    assert.match(Buffer.from(bytesOf(range, 1)).toString(), /^key:0000000\d{5}$/);
  });

  it('notices a refusal', { skip: slow }, async () => {
    status = '14';
    const order = { port, protocol: 'etcd', ...exactly(10) } as const;
    await assert.rejects(runLoad(context, order), /gRPC status 14/);
  });
});

it('the server that does nothing answers the HTTP/2 client of Node.js', async () => {
  const server = createTcpServer((socket) => {
    const answerer = new CallAnswerer((bytes) => socket.write(bytes));
    socket.on('data', (chunk: Buffer) => answerer.feed(chunk)).on('error', () => {});
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  undo.push(async () => void server.close());
  const client = new EtcdClient((server.address() as { port: number }).port);
  undo.push(async () => client.close());
  await Promise.all([client.put('a', '1'), client.put('b', '2')]);
  assert.equal(await client.get('a'), null);
});

describe('a load on etcd', { skip: missingTool('etcd') }, () => {
  for (const how of ['without TLS', 'with TLS']) {
    it(`writes what another client reads, ${how}`, { skip: slow }, async () => {
      const directory = mkdtempSync(join(tmpdir(), 'dkvs-etcd-'));
      undo.push(async () => rmSync(directory, { recursive: true }));
      const port = await freePorts(3);
      const tls = how === 'with TLS' ? localTls(join(directory, 'certificates')) : NO_TLS;
      const access = { ca: tls.authority && readFileSync(tls.authority, 'latin1'), login: null };
      const cluster = await EtcdCluster.start({ ...context, directory, port }, { tls: tls.files });
      const before = await cluster.steady();
      const order = {
        port: before.port,
        access,
        protocol: 'etcd',
        connections: 4,
        keys: 2000,
      } as const;
      await runClean(context, { ...order, pipeline: 16, ...exactly(2000) });
      const { requests } = await runClean(context, { ...order, seconds: 0.3 });
      const after = await cluster.steady();
      assert.equal(await cluster.keyCount(), 2000);
      assert.equal(await cluster.get('key:000000001999'), 'x'.repeat(100));
      assert.equal(after.revision - before.revision, 2000 + requests);
    });
  }
});
