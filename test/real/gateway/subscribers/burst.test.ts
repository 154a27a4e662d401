import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { after, afterEach, before, describe, it, type TestContext } from 'node:test';
import { Redis } from 'ioredis';
import { encodeRequest } from '../../../../src/protocol/resp/request-writer.ts';
import { sleep, until } from '../../../until.ts';
import { Cluster, USUAL_TIMING } from '../../cluster.ts';
import type { Endpoint } from '../../endpoint.ts';
import { DKVS } from '../../program.ts';

const CROWD = 10_000;

describe('subscribers that read', () => {
  let cluster: Cluster;
  let gateways: Endpoint[];
  let outputs: (() => string)[];
  let publisher: Redis;
  let writer: Redis;
  let term: number;
  const sockets: Socket[] = [];

  before(async () => {
    const flags = () => [`--max-clients=${CROWD + 100}`];
    cluster = await Cluster.start({ ...USUAL_TIMING, program: () => DKVS, flags });
    const ports = [1, 2].map((at) => cluster.member('n3').port + at);
    const programs = await Promise.all(ports.map((port) => cluster.startGateway({ port })));
    outputs = [
      ...programs.map((program) => () => program.output),
      ...cluster.names.map((name) => () => cluster.log(name)),
    ];
    gateways = ports.map((port) => cluster.atGateway('app', port));
    [publisher, writer] = gateways.map(
      (at) => new Redis({ ...at.ioredis, retryStrategy: null }),
    ) as [Redis, Redis];
    term = (await cluster.runningStatus(await cluster.leader())).term!;
  });

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    const haveLeft = async () => `${await publisher.pubsub('NUMSUB', 'news')}` === 'news,0';
    await until(haveLeft, () => 'the subscribers to leave');
  });

  after(async () => {
    for (const client of [publisher, writer]) client?.disconnect();
    await cluster?.close();
  });

  async function subscribe(at: Endpoint): Promise<Socket> {
    const socket = (await at.dial()).on('error', () => {});
    sockets.push(socket);
    socket.write(encodeRequest(['SUBSCRIBE', 'news']));
    await once(socket, 'data');
    return socket;
  }

  /** Every subscriber must get exactly the bytes of the messages, while a different client writes. */
  async function burst(
    t: TestContext,
    at: Endpoint[],
    crowd: number,
    count: number,
    bytes: number,
  ) {
    const texts = Array.from({ length: count }, (_, number) =>
      `${number} `.repeat(bytes).slice(0, bytes),
    );
    const expected = Buffer.concat(texts.map((text) => encodeRequest(['message', 'news', text])));
    const counts = { complete: 0, closed: 0, wrong: 0 };
    const listen = (socket: Socket) => {
      let position = 0;
      socket.on('close', () => counts.closed++);
      socket.on('data', (chunk: Buffer) => {
        if (!chunk.equals(expected.subarray(position, position + chunk.length))) counts.wrong++;
        position += chunk.length;
        if (position === expected.length) counts.complete++;
      });
    };
    for (let opened = 0; opened < crowd; opened += 100)
      await Promise.all(
        Array.from({ length: 100 }, (_, i) => subscribe(at[i % at.length]!).then(listen)),
      );

    const beganMs = performance.now();
    const published = Promise.all(texts.map((text) => publisher.publish('news', text)));
    let longestMs = 0;
    for (; counts.complete + counts.closed + counts.wrong < crowd; await sleep(20)) {
      const sentMs = performance.now();
      await writer.incr('count');
      longestMs = Math.max(longestMs, performance.now() - sentMs);
    }
    const ms = performance.now() - beganMs;
    t.diagnostic(
      `delivered in ${ms.toFixed(0)} ms; the longest INCR took ${longestMs.toFixed(0)} ms`,
    );
    assert.deepEqual(counts, { complete: crowd, closed: 0, wrong: 0 });
    assert.deepEqual(await published, Array(count).fill(crowd));
    for (const output of outputs)
      assert.doesNotMatch(output(), /client-memory|Disconnected client|Closed the/);
    assert.equal((await cluster.runningStatus(await cluster.leader())).term, term);
    return longestMs;
  }

  it('get one message of 1 MB, 300 of them at a gateway', async (t) => {
    await burst(t, gateways.slice(0, 1), 300, 1, 1e6);
  });

  it('get one message of 400 kB, 1,000 of them at a gateway', async (t) => {
    await burst(t, gateways.slice(0, 1), 1000, 1, 4e5);
  });

  it('get one message of 400 kB, 1,000 of them at the leader', async (t) => {
    await burst(t, [cluster.atNode(await cluster.leader())], 1000, 1, 4e5);
  });

  it('get three messages of 100 kB, 10,000 of them at two gateways', async (t) => {
    assert.ok((await burst(t, gateways, CROWD, 3, 1e5)) < 2000, 'a different client has waited');
  });

  it('get a message that is published before their SUBSCRIBE is confirmed', async () => {
    const socket = (await subscribe(gateways[0]!)).setNoDelay();
    let heard = '';
    socket.on('data', (chunk: Buffer) => (heard += chunk));
    for (let i = 0; i < 200; i++) {
      socket.write(encodeRequest(['SUBSCRIBE', `own${i}`]));
      assert.equal(await publisher.publish(`own${i}`, `text${i}`), 1);
      while (!heard.includes(`text${i}`)) await once(socket, 'data');
    }
  });
});
