import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { after, afterEach, before, describe, it, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { encodeRequest, encodeRequests } from '../../../src/protocol/resp/request-writer.ts';
import { PROBE } from '../../gateway/probe.ts';
import { until } from '../../until.ts';
import { Cluster, USUAL_TIMING } from '../cluster.ts';
import type { Endpoint } from '../endpoint.ts';
import { DKVS } from '../program.ts';

const MIB = 1024 * 1024;
const LONGEST = Buffer.alloc(4 * MIB, 'v');
const CLIENTS = 100;
const CLIENTS_MAX = 300;
/** The longest waits of the polite program, for a short reply and for the longest one. */
const SHORT_MS = 1000;
const LONG_MS = 5000;

describe('beside a careless program at a different gateway, a polite one is served', () => {
  let cluster: Cluster;
  let careless: Endpoint;
  let polite: Endpoint;
  let short: Redis;
  let long: Redis;
  let term: number;
  let count = 0;
  const sockets: Socket[] = [];

  const open = (at: Endpoint) => new Redis({ ...at.ioredis, retryStrategy: null });
  const keep = (socket: Socket) => {
    sockets.push(socket.on('error', () => {}));
    return socket;
  };
  const crowd = () =>
    Promise.all(Array.from({ length: CLIENTS }, async () => keep(await careless.dial())));

  /** Runs short commands, and one with the longest reply, again and again. Each must succeed in time. */
  async function servesFor(t: TestContext, ms: number, getLong: () => Promise<unknown>) {
    const untilMs = performance.now() + ms;
    const repeat = async (command: () => Promise<void>) => {
      let longestMs = 0;
      for (; performance.now() < untilMs; await sleep(20)) {
        const beganMs = performance.now();
        await command();
        longestMs = Math.max(longestMs, performance.now() - beganMs);
      }
      return Math.round(longestMs);
    };
    const [shortMs, longMs] = await Promise.all([
      repeat(async () => assert.equal(await short.incr('count'), ++count)),
      repeat(async () => assert.ok(LONGEST.equals((await getLong()) as Buffer))),
    ]);
    t.diagnostic(`the longest waits: ${shortMs} ms for INCR, ${longMs} ms for 4 MiB`);
    assert.ok(shortMs < SHORT_MS && longMs < LONG_MS, `${shortMs} ms and ${longMs} ms`);
  }

  async function callsOfGet(): Promise<number> {
    return Number(/cmdstat_get:calls=(\d+)/.exec(await short.info('commandstats'))?.[1] ?? 0);
  }

  before(async () => {
    const flags = [`--max-clients=${CLIENTS_MAX}`];
    cluster = await Cluster.start({ ...USUAL_TIMING, program: () => DKVS, flags: () => flags });
    const ports = [cluster.gatewayPort, cluster.gatewayPort - 1] as const;
    for (const port of ports) await cluster.startGateway({ port, flags });
    careless = cluster.atGateway('app', ports[0]);
    polite = cluster.atGateway('app', ports[1]);
    short = open(polite);
    long = open(polite);
    await long.set('long', LONGEST);
    await long.rpush('longest', LONGEST);
    await long.rpush('jobs', Buffer.alloc(400_000, 'j'));
    ({ term } = await cluster.runningStatus(await cluster.leader()));
  });

  afterEach(async () => {
    for (const socket of sockets.splice(0)) socket.destroy();
    assert.equal((await cluster.runningStatus(await cluster.leader())).term, term);
  });

  after(async () => {
    short?.disconnect();
    long?.disconnect();
    await cluster?.close();
  });

  it('while it asks for long replies and reads none', async (t) => {
    const calls = await callsOfGet();
    const reads = encodeRequests(Array(5).fill(encodeRequest(['GET', 'long'])));
    for (const socket of await crowd()) socket.pause().write(reads);
    await servesFor(t, 8000, () => long.getrangeBuffer('long', 0, -1));
    const ran = (await callsOfGet()) - calls;
    t.diagnostic(`${ran} of its ${5 * CLIENTS} reads have run`);
    assert.ok(ran < 2.5 * CLIENTS, `${ran} reads have run`);
  });

  it('while its workers take jobs with long replies', async (t) => {
    const workers = Array.from({ length: CLIENTS }, () => open(careless));
    let jobs = 0;
    let isOver = false;
    const work = workers.map(async (worker) => {
      for (; !isOver; jobs++) await worker.lmoveBuffer('jobs', 'jobs', 'LEFT', 'RIGHT');
    });
    try {
      await until(
        () => jobs > CLIENTS,
        () => 'the first jobs',
      );
      jobs = 0;
      await servesFor(t, 6000, () => long.lmoveBuffer('longest', 'longest', 'LEFT', 'RIGHT'));
    } finally {
      t.diagnostic(`the workers have taken ${jobs} jobs`);
      isOver = true;
      await Promise.allSettled(work);
      for (const worker of workers) worker.disconnect();
    }
    await Promise.all(work);
  });

  it('while it leaks connections, and probes the leader without a login', async (t) => {
    await assert.rejects(async () => {
      for (let leaked = 0; leaked <= CLIENTS_MAX; leaked++) keep(await careless.dial());
    }, /max number of clients/);
    const leader = cluster.atNode(await cluster.leader());
    for (let probes = 0; probes < CLIENTS_MAX; probes++) {
      const socket = keep(leader.open());
      socket.write(encodeRequest(PROBE));
      await once(socket, 'data');
    }
    await servesFor(t, 2000, async () => {
      const newcomer = open(polite);
      return await newcomer.getBuffer('long').finally(() => newcomer.disconnect());
    });
    const operator = cluster.connect(2000);
    await operator.command(['CONFIG', 'SET', 'timeout', '2']).finally(() => operator.close());
    await servesFor(t, 3000, () => long.getBuffer('long'));
    keep(await careless.dial());
  });
});
