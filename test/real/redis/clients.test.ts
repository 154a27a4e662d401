import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { PATIENCE_MS, sleep, until } from '../../until.ts';
import { Cluster } from '../cluster.ts';
import { Endpoint } from '../endpoint.ts';
import {
  closeDrivers,
  type Driver,
  ioredis,
  ioredisCluster,
  nodeRedis,
  nodeRedisCluster,
  type PortMap,
} from './client-drivers.ts';
import { ENTRANCES, type Entrance } from './entrances.ts';
import { Tap } from './tap.ts';

// Checks what docs/from-redis/other-modes.md says about the settings of client libraries.

/**
 * Recommended by docs/from-redis/other-modes.md. By default, node-redis waits 5 s for a new leader.
 */
const quickRefresh = { topologyRefreshOnReconnectionAttemptStrategy: 50 };
const WRITERS = 4;
/** Writes of each client before the leader is killed, and again after. */
const ROUNDS = 10;

// Even if a test fails.
afterEach(closeDrivers);

/** Retries a command whose repetition changes nothing. */
async function retried<T>(command: () => Promise<T>, errors: string[]): Promise<T> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await command();
    } catch (error) {
      errors.push((error as Error).message);
      if (performance.now() > deadlineMs) throw error;
      await sleep(30);
    }
  }
}

/** A client that sets new keys and reads each back. */
class Workload {
  readonly driver: Driver;
  /** Errors that reached the caller. */
  readonly errors: string[] = [];
  readonly written: string[] = [];
  private readonly command: <T>(command: () => Promise<T>) => Promise<T>;
  private stopping = false;
  private running: Promise<unknown> = Promise.resolve();

  /** @param retries after an error, the client sends the command again. */
  constructor(driver: Driver, retries: boolean) {
    this.driver = driver;
    this.command = retries ? (command) => retried(command, this.errors) : (command) => command();
  }

  start(): void {
    this.running = Promise.all(Array.from({ length: WRITERS }, (_, i) => this.write(i)));
    this.running.catch(() => {});
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await this.running;
  }

  /** Waits for a number of further writes. */
  async progress(keys: number = WRITERS * ROUNDS): Promise<void> {
    const target = this.written.length + keys;
    await until(
      async () => {
        await Promise.race([this.running, sleep(1)]);
        return this.written.length >= target || null;
      },
      () => `${this.driver.name}: ${this.written.length} of ${target}; ${this.errors.join(', ')}`,
    );
  }

  private async write(writer: number): Promise<void> {
    const { driver } = this;
    for (let i = 0; !this.stopping; i++) {
      const key = `${driver.name}-${writer}-${i}`;
      assert.equal(await this.command(() => driver.set(key, `value of ${key}`)), 'OK');
      this.written.push(key);
      assert.equal(await this.command(() => driver.get(key)), `value of ${key}`);
    }
  }
}

/** Every acknowledged write exists, whichever node leads. */
async function verify(cluster: Cluster, workload: Workload): Promise<void> {
  const replies = workload.written.map((key) => cluster.client.command(['GET', key]));
  for (const [i, reply] of (await Promise.all(replies)).entries()) {
    const key = workload.written[i]!;
    assert.ok(reply.kind === 'bulk', `${key} was acknowledged, and is gone`);
    assert.equal(Buffer.from(reply.bytes).toString(), `value of ${key}`);
  }
}

describe('ioredis and node-redis', () => {
  let cluster: Cluster;
  const at = (name: string) => cluster.atNode(name);
  before(async () => {
    cluster = await Cluster.start({ withGateway: true });
  });
  after(() => cluster.close());

  it('start from any node as cluster clients', async () => {
    for (const name of cluster.names) {
      for (const driver of [ioredisCluster([at(name)]), await nodeRedisCluster([at(name)])]) {
        assert.equal(await driver.set(`from-${name}`, driver.name), 'OK');
        assert.equal(await driver.get(`from-${name}`), driver.name);
      }
    }
  });

  it('run a transaction as a whole, or nothing of it, also through the gateway', async () => {
    const node = at(await cluster.leader());
    const drivers = [ioredis(node), await nodeRedis(node)];
    drivers.push(ioredisCluster([node]), await nodeRedisCluster([node]));
    drivers.push(ioredis(cluster.atGateway()), await nodeRedis(cluster.atGateway()));
    for (const [i, driver] of drivers.entries()) {
      const [count, text] = ['count', 'text'].map((name) => `{${i}}${name}`);
      const replies = await driver.transaction(
        ['INCR', count!],
        ['SET', text!, 'x'],
        ['GET', text!],
      );
      assert.deepEqual(replies, [1, 'OK', 'x'], driver.name);
      // This SET is refused when it is queued. ioredis reports the reply to EXEC, node-redis that
      // to SET.
      const refused = driver.transaction(['INCR', count!], ['SET', text!]);
      await assert.rejects(refused, /EXECABORT|wrong number of arguments/, driver.name);
      assert.equal(await driver.get(count!), '1', driver.name);
    }
  });

  it('work with the leader as plain clients, and get its address from a follower', async () => {
    const leader = await cluster.leader();
    const [follower] = cluster.others(leader) as [string];
    for (const open of [ioredis, nodeRedis]) {
      const driver = await open(at(leader));
      assert.equal(await driver.set('plain', driver.name), 'OK');
      assert.equal(await driver.get('plain'), driver.name);
      const lost = await open(at(follower));
      await assert.rejects(lost.set('plain', 'x'), /MOVED \d+ 127\.0\.0\.1:\d+/);
    }
  });

  it('survive the death of the leader as cluster clients', async (t) => {
    const nodes = cluster.atNodes();
    const workloads = [
      // With default settings, it starts from any node and retries pending commands itself.
      new Workload(ioredisCluster(nodes.slice(0, 1)), false),
      // It remembers the leader and the other nodes, but the caller must retry pending commands.
      new Workload(await nodeRedisCluster(nodes, quickRefresh), true),
    ];
    for (const workload of workloads) workload.start();
    await Promise.all(workloads.map((workload) => workload.progress()));
    const victim = await cluster.leader();
    const startedMs = performance.now();
    await cluster.kill(victim);
    await Promise.all(workloads.map((workload) => workload.progress()));
    t.diagnostic(`both go on after ${(performance.now() - startedMs).toFixed()} ms`);
    for (const workload of workloads) await workload.stop();
    await cluster.start(victim);
    for (const workload of workloads) {
      t.diagnostic(`${workload.driver.name}: ${workload.written.length} keys, ${workload.errors}`);
      await verify(cluster, workload);
    }
    assert.deepEqual(workloads[0]!.errors, []);
  });

  /**
   * The leader increments the counter, but its reply is lost with the connection. A counter of 2 means
   * that the client retried the command without telling the caller.
   */
  const lostAnswers: [
    name: string,
    open: (node: Endpoint, map: PortMap) => Driver | Promise<Driver>,
    heard: RegExp,
    count: string,
  ][] = [
    ['ioredis, as it is', (node) => ioredis(node), /^2$/, '2'],
    [
      'ioredis, autoResendUnfulfilledCommands: false',
      (node) => ioredis(node, { autoResendUnfulfilledCommands: false }),
      /^AbortError: /,
      '1',
    ],
    [
      'ioredis, maxRetriesPerRequest: 0',
      (node) => ioredis(node, { maxRetriesPerRequest: 0 }),
      /^MaxRetriesPerRequestError: /,
      '1',
    ],
    ['ioredis Cluster, as it is', (node, map) => ioredisCluster([node], {}, map), /^2$/, '2'],
    [
      'ioredis Cluster, retryDelayOnFailover: 0',
      (node, map) => ioredisCluster([node], { retryDelayOnFailover: 0 }, map),
      /^Error: Connection is closed\.$/,
      '1',
    ],
    ['node-redis, as it is', (node) => nodeRedis(node), /Socket closed unexpectedly/, '1'],
    [
      'node-redis cluster, as it is',
      (node, map) => nodeRedisCluster([node], {}, map),
      /Socket closed unexpectedly/,
      '1',
    ],
  ];
  const sends: Record<string, (driver: Driver, key: string) => Promise<unknown>> = {
    INCR: (driver, key) => driver.incr(key),
    EXEC: (driver, key) => driver.transaction(['INCR', key]),
  };
  const cases = Object.entries(sends).flatMap(([command, send]) =>
    lostAnswers.map((lost) => [command, send, ...lost] as const),
  );
  for (const [command, send, name, open, heard, count] of cases) {
    const times = count === '1' ? 'once' : 'twice';
    it(`an answer to ${command} is lost: ${name}: counted ${times}`, async () => {
      const leader = await cluster.leader();
      const { authority, login, port } = at(leader);
      const tap = await Tap.open(port, cluster.profile);
      const key = `${command} ${name}`.replaceAll(/\W/g, '-');
      try {
        const driver = await open(
          new Endpoint(tap.port, authority, login),
          new Map([[port, tap.port]]),
        );
        // With a `commandTimeout`, this read fails if the node is held up.
        assert.equal(await retried(() => driver.get(key), []), null);
        tap.loseAnswerTo(key);
        const answer = send(driver, key).then(String, String);
        await until(
          () => tap.lost > 0,
          () => `the reply to ${command}`,
        );
        assert.match(await answer, heard);
        assert.equal(tap.lost, 1);
        assert.deepEqual(
          await cluster.ask(leader, 'GET', key).then(({ text }) => text),
          `"${count}"`,
        );
      } finally {
        tap.close();
      }
    });
  }
});

function testPlainClients({ isGateway, options, endpointOf }: Entrance): void {
  let cluster: Cluster;
  before(async () => {
    cluster = await Cluster.start({ ...options, flags: () => ['--follower=proxy'] });
  });
  after(() => cluster.close());

  it('survive the death of the leader; only a follower may report pending writes as unknown', async (t) => {
    const victim = await cluster.leader();
    const [a, b] = cluster.others(victim).map((name) => endpointOf(cluster, name));
    const workloads = [new Workload(ioredis(a!), true), new Workload(await nodeRedis(b!), true)];
    const counters = [ioredis(b!), await nodeRedis(a!)].map((driver) => new Counter(driver));
    for (const each of [...workloads, ...counters]) each.start();
    await Promise.all(workloads.map((workload) => workload.progress()));
    await cluster.kill(victim);
    await Promise.all(workloads.map((workload) => workload.progress()));
    for (const each of [...workloads, ...counters]) await each.stop();
    await cluster.start(victim);
    for (const { written, errors, driver } of workloads) {
      t.diagnostic(`${driver.name}: ${written.length} keys, ${errors}`);
      if (isGateway) assert.deepEqual(errors, []);
      for (const error of errors) assert.match(error, /^(UNKNOWN|TRYAGAIN) /);
    }
    for (const workload of workloads) await verify(cluster, workload);
    for (const counter of counters) await counter.verify(cluster);
    if (isGateway) for (const { unknown } of counters) assert.equal(unknown, 0);
  });
}

for (const entrance of ENTRANCES)
  describe(`plain clients ${entrance.title}, with --follower proxy`, () =>
    testPlainClients(entrance));

/** Increments counters without retrying, and remembers the outcomes. */
class Counter {
  readonly driver: Driver;
  unknown = 0;
  private acked = 0;
  private stopping = false;
  private running: Promise<void> = Promise.resolve();

  constructor(driver: Driver) {
    this.driver = driver;
  }

  start(): void {
    this.running = this.run();
    this.running.catch(() => {});
  }

  async stop(): Promise<void> {
    this.stopping = true;
    await this.running;
  }

  async verify(cluster: Cluster): Promise<void> {
    const { acked, unknown } = this;
    const reply = await cluster.client.command(['GET', this.key]);
    const count = reply.kind === 'bulk' ? Number(Buffer.from(reply.bytes).toString()) : Number.NaN;
    assert.ok(count >= acked && count <= acked + unknown, `${acked} + ${unknown}?: ${count}`);
    assert.ok(acked > 0);
  }

  private get key(): string {
    return `count of ${this.driver.name}`;
  }

  private async run(): Promise<void> {
    while (!this.stopping) {
      try {
        await this.driver.incr(this.key);
        this.acked++;
      } catch (error) {
        const [code] = (error as Error).message.split(' ');
        assert.ok(code === 'UNKNOWN' || code === 'TRYAGAIN', String(error));
        if (code === 'UNKNOWN') this.unknown++;
      }
    }
  }
}
