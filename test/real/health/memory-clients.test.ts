import assert from 'node:assert/strict';
import type { Socket } from 'node:net';
import { after, afterEach, before, describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { Cluster } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { DKVS } from '../program.ts';
import { RawLink } from '../raw-link.ts';
import { budgetOf, LIMIT_BYTES, MIB } from './limited-node.ts';
import { peakBytesOf } from './peak-memory.ts';
import { statusOf } from './reports.ts';
import { RUNTIMES } from './runtimes.ts';

const runtime = RUNTIMES[0]!;
const MEGABYTE = 'v'.repeat(1_000_000);

let serial = 0;
const names = (count: number) => Array.from({ length: count }, () => `name:${serial++}`);

type Act = (link: RawLink, socket: Socket) => Promise<unknown>;

/** Repeats a step until it fails, or the connection is closed. */
const repeating =
  (times: number, step: (link: RawLink) => Promise<Buffer[]>): Act =>
  async (link) => {
    for (let time = 0; time < times; time++)
      if (String((await step(link)).at(-1)).startsWith('-')) return;
  };

/** What each of some connections does. None of them may be closed, unless the row says so. */
const ACTS: Record<string, readonly [connections: number, Act, mayClose?: true]> = {
  'a pool forgets UNWATCH': [20, repeating(20, (link) => link.ask([['WATCH', ...names(1000)]]))],
  'a connection subscribes to ever new channels': [
    1,
    repeating(1000, (link) => link.ask(names(1000).map((name) => ['SUBSCRIBE', name]))),
  ],
  'a dozen long transactions stay open': [
    12,
    async (link) => {
      await link.ask([['MULTI']]);
      const queue = () => link.ask(Array.from({ length: 10 }, () => ['SADD', 's', ...names(1000)]));
      await repeating(6, queue)(link, null!);
    },
  ],
  '200 connections upload 1 MB at once': [
    200,
    async (link) => {
      for (let time = 0; time < 2; time++)
        assert.equal(await link.askText(['SET', 'upload', MEGABYTE]), '+OK\r\n');
    },
  ],
  '50 connections read the longest value, and stay': [
    50,
    async (link) => assert.ok((await link.askText(['GET', 'longest'])).length > 4 * MIB),
  ],
  '100 connections read none of their long replies': [
    100,
    async (link, socket) => {
      socket.pause();
      link.send(Array(5).fill(['GET', 'longest']));
      await sleep(5000);
    },
    true,
  ],
};

describe('a node with data just below its budget stays within its limit, and serves others, while', {
  skip: runtime.skip,
}, () => {
  let cluster: Cluster;
  const sockets: Socket[] = [];

  before(async () => {
    cluster = await Cluster.start({
      size: 1,
      program: () => [...runtime.node, DKVS[1]],
      flags: () => [`--memory-limit=${LIMIT_BYTES}`],
    });
    await cluster.startGateway();
    await cluster.client.command(['SET', 'longest', 'v'.repeat(4 * MIB)]);
    await cluster.client.command(['SET', 'upload', MEGABYTE]);
    const usedBytes = async () => (await statusOf(cluster, 'n1')).memory!.dataUsedBytes;
    const value = 'v'.repeat(100_000);
    while ((await usedBytes()) < 0.97 * budgetOf(LIMIT_BYTES))
      await Promise.all(names(20).map((key) => cluster.client.command(['SET', key, value])));
  });

  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
  });

  after(() => cluster?.close());

  /** Writes, runs transactions and reads a long value until `isOver`. */
  async function bePolite(isOver: () => boolean): Promise<void> {
    const polite = new Redis({ ...cluster.atGateway().ioredis, retryStrategy: null });
    try {
      for (; !isOver(); await sleep(50)) {
        await polite.watch('count');
        const results = await polite.multi().incr('count').set(names(1)[0]!, 'v').exec();
        assert.deepEqual(results?.[1], [null, 'OK']);
        assert.equal((await polite.getBuffer('upload'))?.length, MEGABYTE.length);
      }
    } finally {
      polite.disconnect();
    }
  }

  async function run(t: TestContext, at: Endpoint, [count, act, mayClose]: (typeof ACTS)[string]) {
    while (sockets.length < count) sockets.push((await at.dial()).on('error', () => {}));
    let isOver = false;
    const careless = sockets.map((socket) =>
      Promise.race([
        act(new RawLink(socket), socket),
        new Promise((done) => socket.once('close', done)),
      ]),
    );
    try {
      await Promise.all([
        Promise.all(careless).then(() => (isOver = true)),
        bePolite(() => isOver),
      ]);
    } finally {
      isOver = true;
    }
    const peakBytes = peakBytesOf(cluster.pid('n1'));
    t.diagnostic(`the peak so far: ${Math.round(peakBytes / MIB)} MiB`);
    assert.ok(peakBytes < LIMIT_BYTES, `the node has used ${Math.round(peakBytes / MIB)} MiB`);
    assert.ok(mayClose || sockets.every(({ closed }) => !closed), 'a connection was closed');
  }

  for (const [what, row] of Object.entries(ACTS)) {
    it(`${what}, at the node`, (t) => run(t, cluster.atNode('n1'), row));
    it(`${what}, at a gateway`, (t) => run(t, cluster.atGateway(), row));
  }
});
