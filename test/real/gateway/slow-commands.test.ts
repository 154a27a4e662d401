import assert from 'node:assert/strict';
import { after, before, describe, it, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Redis } from 'ioredis';
import { ACCEPTED, encodeGreeting } from '../../../src/protocol/trunk/greeting.ts';
import { Cluster, type ClusterOptions, USUAL_TIMING, withCluster } from '../cluster.ts';
import { production } from '../profile.ts';
import { type Command, DKVS, type Program } from '../program.ts';
import { USUAL_MS } from '../timing.ts';

const KEYS = 400_000;
const MGET_KEYS = 130_000;
const MEMBERS = 300_000;
const AT_ONCE = 20_000;
/** It runs until its steps are used up. */
const SCRIPT = "return ('a'):rep(100):find(('.-'):rep(20) .. 'b')";
/** The pattern nearly matches such a key at each of its first 500 positions. */
const LONG = 'a'.repeat(1000);
const PATTERN = `*${'a?'.repeat(250)}b*`;
/** Longer than every election timeout, and than the gateway waits for a silent node. */
const SLOW_MS = 2000;

const options: ClusterOptions = { ...USUAL_TIMING, profile: production(), program: () => DKVS };
const names = (from: number, count: number) =>
  Array.from({ length: count }, (_, i) => `key:${from + i}`);

/** A program that sends slow commands through a gateway, and a second one that keeps writing. */
class Programs {
  readonly careless: Redis;
  private readonly polite: Redis;
  private readonly cluster: Cluster;
  readonly gateway: Program;
  private count = 0;

  static async start(cluster: Cluster): Promise<Programs> {
    const gateway = await cluster.startGateway();
    await gateway.prints(/Sends commands to the leader/);
    return new Programs(cluster, gateway);
  }

  private constructor(cluster: Cluster, gateway: Program) {
    const open = () => new Redis({ ...cluster.atGateway('admin').ioredis, retryStrategy: null });
    this.careless = open();
    this.polite = open();
    this.cluster = cluster;
    this.gateway = gateway;
  }

  /** Runs one command. Fails if it runs twice, or if anything moves meanwhile. */
  async call(name: string, args: readonly (string | number)[]): Promise<unknown> {
    const { careless, cluster, gateway, polite } = this;
    const leader = await cluster.leader();
    const { term } = await cluster.runningStatus(leader);
    const { output } = gateway;
    const calls = await this.callsOf(name);
    let isOver = false;
    const write = async () => {
      for (; !isOver; await sleep(10)) assert.equal(await polite.incr('count'), ++this.count);
    };
    const [reply] = await Promise.all([
      careless
        .call(name, [...args])
        .catch((error: Error) => error)
        .finally(() => (isOver = true)),
      write(),
    ]);
    await cluster.caughtUp();
    for (const node of cluster.names)
      assert.equal((await cluster.runningStatus(node)).term, term, `an election during ${name}`);
    assert.equal(await cluster.leader(), leader);
    assert.equal(gateway.output, output);
    assert.equal(await this.callsOf(name), calls + 1);
    return reply;
  }

  /** Runs a command again and again, with twice the work each time, until it has taken `SLOW_MS`. */
  private async slowDown(
    enlarge: (factor: number) => Promise<unknown>,
    run: () => Promise<void>,
  ): Promise<void> {
    for (let factor = 1, tookMs = 0; tookMs < SLOW_MS; factor *= 2) {
      await enlarge(factor);
      const beganMs = performance.now();
      await run();
      tookMs = performance.now() - beganMs;
    }
  }

  /** Blocks all nodes. */
  runScripts(): Promise<void> {
    return this.slowDown(
      (factor) => this.careless.config('SET', 'script-steps-max', `${factor * 2e7}`),
      async () => assert.match(`${await this.call('EVAL', [SCRIPT, 0])}`, /takes more than/),
    );
  }

  /** Blocks only the leader, because the followers skip reads. */
  runReads(): Promise<void> {
    const longKeys = (count: number) => names(0, count).flatMap((name) => [LONG + name, 'v']);
    return this.slowDown(
      (factor) => this.careless.mset(longKeys(factor * 100)),
      async () => assert.deepEqual(await this.call('KEYS', [PATTERN]), []),
    );
  }

  private async callsOf(name: string): Promise<number> {
    const line = new RegExp(`^cmdstat_${name}:calls=(\\d+),`, 'im');
    return Number(line.exec(await this.polite.info('commandstats'))?.[1] ?? 0);
  }

  close(): void {
    this.careless.disconnect();
    this.polite.disconnect();
  }
}

describe('with TLS, a slow command runs once, and moves neither leader nor gateway', () => {
  let cluster: Cluster;
  let programs: Programs;
  const lengthOf = async (name: string, args: readonly string[]) => {
    const reply = await programs.call(name, args);
    assert.ok(Array.isArray(reply), String(reply));
    return reply.length;
  };

  before(async () => {
    cluster = await Cluster.start(options);
    programs = await Programs.start(cluster);
    const { careless } = programs;
    for (let from = 0; from < KEYS; from += AT_ONCE) {
      const some = names(from, AT_ONCE);
      await careless.mset(some.flatMap((key) => [key, 'v']));
      if (from < MEMBERS) await careless.sadd('set', some);
    }
  });

  after(async () => {
    programs?.close();
    await cluster?.close();
  });

  it('KEYS', async () => {
    for (let time = 0; time < 3; time++) assert.equal(await lengthOf('KEYS', ['key:*']), KEYS);
  });

  it('MGET', async () => assert.equal(await lengthOf('MGET', names(0, MGET_KEYS)), MGET_KEYS));

  it('SMEMBERS', async () => assert.equal(await lengthOf('SMEMBERS', ['set']), MEMBERS));

  it('SORT', async () => assert.equal(await lengthOf('SORT', ['set', 'ALPHA']), MEMBERS));

  it('SUNIONSTORE', async () =>
    assert.equal(await programs.call('SUNIONSTORE', ['copy', 'set', 'set']), MEMBERS));

  it('a read of seconds', () => programs.runReads());

  it('a script of seconds', () => programs.runScripts());

  it('and a gateway that comes without its name is accepted at once', async () => {
    const node = cluster.atNode(await cluster.leader());
    const greet = () =>
      new Promise((resolve) => {
        const socket = node.open();
        socket.on('error', () => {}).on('close', () => resolve('closed'));
        socket.on('data', (answer) => {
          resolve(`${answer}`.slice(0, ACCEPTED.length));
          socket.destroy();
        });
        socket.write(encodeGreeting({ name: 'old', number: 1 }));
      });
    assert.equal(await greet(), ACCEPTED);
  });
});

for (const fault of ['freeze', 'kill'] as const) {
  test(`a leader that fails during a slow command is replaced in time (${fault})`, async (t) => {
    await withCluster(options, async (cluster) => {
      const leader = await cluster.leader();
      const others = cluster.others(leader);
      const { term } = await cluster.runningStatus(leader);
      const programs = await Programs.start(cluster);
      await programs.runReads().finally(() => programs.close());
      const read = cluster.ask(leader, 'KEYS', PATTERN);
      assert.equal(await Promise.race([read, sleep(3 * USUAL_MS, 'running')]), 'running');
      for (const name of others) assert.equal((await cluster.runningStatus(name)).term, term);
      const failedMs = performance.now();
      await cluster[fault](leader);
      await cluster.leader(others);
      const tookMs = performance.now() - failedMs;
      t.diagnostic(`replaced after ${Math.round(tookMs)} ms`);
      // The longest election timeout, and a second one for a split vote.
      assert.ok(tookMs < (fault === 'kill' ? 2 : 5) * USUAL_MS, `${tookMs} ms`);
    });
  });
}

test('without the private class of Node.js, a node serves TLS and logs the risk', async () => {
  const preload = fileURLToPath(new URL('without-js-stream.js', import.meta.url));
  const program = (): Command => [DKVS[0], '--import', preload, DKVS[1]];
  await withCluster({ profile: production(), program }, async (cluster) => {
    const programs = await Programs.start(cluster);
    try {
      assert.equal(await programs.call('SET', ['key', 'value']), 'OK');
    } finally {
      programs.close();
    }
    for (const name of cluster.names) assert.match(cluster.log(name), /"tls-heartbeats"/);
  });
});
