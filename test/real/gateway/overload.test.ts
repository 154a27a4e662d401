import assert from 'node:assert/strict';
import { describe, it, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { SlowRelay } from '../../../bench/servers/slow-relay.ts';
import { GATEWAY_OFFSET } from '../../../src/cli/local/local-ports.ts';
import { until } from '../../until.ts';
import { type Cluster, type ClusterOptions, USUAL_TIMING, withCluster } from '../cluster.ts';
import { reservePorts } from '../ports.ts';
import { production } from '../profile.ts';
import { DKVS } from '../program.ts';

const MIB = 1024 * 1024;
const VALUE = Buffer.alloc(4 * MIB, 'v');
/** The longest kind of reply that leaves without waiting for the trunk's window. */
const PAGE = 'v'.repeat(16_000);
/** The pattern nearly matches such a key at each of its first 500 positions. */
const LONG = 'a'.repeat(1000);
const PATTERN = `*${'a?'.repeat(250)}b*`;

const options: ClusterOptions = { ...USUAL_TIMING, profile: production(), program: () => DKVS };

/** Programs at the gateways of a cluster. They never reconnect or resend. */
class Programs implements Disposable {
  private readonly cluster: Cluster;
  private readonly all: Redis[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  async open(port?: number): Promise<Redis> {
    const program = new Redis({
      ...this.cluster.atGateway('app', port).ioredis,
      retryStrategy: null,
    });
    this.all.push(program);
    await program.ping();
    return program;
  }

  [Symbol.dispose](): void {
    for (const program of this.all) program.disconnect();
  }
}

/** Adds keys until `KEYS PATTERN` takes about this long. */
async function slowDownKeys(program: Redis, ms: number): Promise<void> {
  for (let count = 0, more = 10; more > count / 10;) {
    const keys = Array.from({ length: more }, () => [`${LONG}${count++}`, 'v']);
    await program.mset(keys.flat());
    const beganMs = performance.now();
    await program.keys(PATTERN);
    more = Math.ceil(count * Math.min(3, ms / (performance.now() - beganMs) - 1));
  }
}

/** Fails unless the action runs KEYS this often, without an election. */
async function assertCalm(cluster: Cluster, runs: number, act: () => Promise<unknown>) {
  const facts = async () => {
    const all = await Promise.all(
      cluster.names.map(async (name) => {
        const { text } = await cluster.ask(name, 'INFO', 'commandstats');
        const calls = Number(/cmdstat_keys:calls=(\d+)/.exec(text)?.[1] ?? 0);
        return { calls, term: (await cluster.runningStatus(name)).term };
      }),
    );
    return {
      calls: all.reduce((sum, { calls }) => sum + calls, 0),
      terms: all.map((one) => one.term),
    };
  };
  const { calls, terms } = await facts();
  await act();
  assert.deepEqual(await facts(), { calls: calls + runs, terms });
}

for (const reads of ['log', 'index'])
  test(`200 workers each send a KEYS of 100 ms, at level ${reads}: each runs once, and all wait`, async () => {
    const ports = await reservePorts();
    const otherPort = ports.first + GATEWAY_OFFSET;
    await withCluster({ ...options, flags: () => [`--reads=${reads}`] }, async (cluster) => {
      await Promise.all([cluster.startGateway(), cluster.startGateway({ port: otherPort })]);
      using programs = new Programs(cluster);
      const reader = await programs.open(otherPort);
      const workers = await Promise.all(Array.from({ length: 200 }, () => programs.open()));
      const libraries = Array.from({ length: 5 }, () => cluster.connect(undefined, 'app'));
      try {
        await Promise.all(libraries.map((library) => library.command(['GET', 'k'])));
        await slowDownKeys(reader, 100);
        await assertCalm(cluster, workers.length + libraries.length, () =>
          Promise.all([
            ...workers.map(async (worker) => assert.deepEqual(await worker.keys(PATTERN), [])),
            ...libraries.map((library) =>
              sleep(300).then(() => library.command(['KEYS', PATTERN])),
            ),
            sleep(500).then(async () => assert.equal(await reader.get('k'), null)),
          ]),
        );
      } finally {
        for (const library of libraries) library.close();
      }
    }).finally(() => ports.release());
  });

describe('at 40 Mbit/s, signs of life pass a long transfer during a slow KEYS', () => {
  /**
   * @param relay narrows all connections; without it, only those between the nodes are narrow
   * @param transfer what each program does. Together they send more than the kernel's buffers take.
   */
  async function during(
    relay: SlowRelay | null,
    count: number,
    transfer: (program: Redis) => Promise<unknown>,
  ) {
    const way = relay === null ? { proxied: true } : { relay };
    await withCluster({ ...options, ...way }, async (cluster) => {
      // The kernel would enlarge its buffers for a fast link.
      if (relay !== null) relay.shape = { roundTripMs: 1, megabitsPerSecond: 40 };
      for (const from of [1, 2, 3]) for (const to of [1, 2, 3]) cluster.proxy?.narrow(from, to, 40);
      const gateway = await cluster.startGateway();
      using programs = new Programs(cluster);
      const careless = await programs.open();
      const others = await Promise.all(Array.from({ length: count }, () => programs.open()));
      await careless.set('page', PAGE);
      await slowDownKeys(careless, 5000);
      const { output } = gateway;
      const leader = await cluster.leader();
      const { lastIndex } = await cluster.runningStatus(leader);
      const hasBegun = async () =>
        (await cluster.runningStatus(leader)).lastIndex >= lastIndex + count;
      await assertCalm(cluster, 1, () =>
        Promise.all([
          ...others.map(transfer),
          // A stale read doesn't wait for the entries before it.
          until(hasBegun, () => 'the transfers').then(() =>
            cluster.ask(leader, 'READS', 'stale', 'KEYS', PATTERN),
          ),
        ]),
      );
      assert.equal(gateway.output, output);
    });
  }

  it('from the leader to its followers', () => during(null, 3, (one) => one.set('long', VALUE)));

  it('from the leader to a gateway', () =>
    during(new SlowRelay(), 700, async (one) => assert.equal(await one.get('page'), PAGE)));
});
