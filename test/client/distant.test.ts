import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Prng } from '../../src/base/prng.ts';
import { Client, type ClientOptions } from '../../src/client/client.ts';
import { slow } from '../amount.ts';
import { FakeCluster, type FakeNode, follows, leads } from './fake-cluster.ts';

const NODES = ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3'];

/** Three nodes of which the third leads. */
function clusterOf(far: Partial<FakeNode> = {}) {
  const cluster = new FakeCluster();
  const nodes = [follows(3), follows(3), leads].map((script, i) =>
    Object.assign(cluster.node(i + 1, script), far),
  );
  return { cluster, nodes };
}

/** @returns the reply or the error as text, and when it came */
async function ask(
  cluster: FakeCluster,
  client: Client,
  args: readonly string[],
): Promise<{ text: string; ms: number }> {
  const startMs = cluster.now();
  let ended: { text: string; ms: number } | null = null;
  const end = (text: string) => {
    ended = { text, ms: cluster.now() - startMs };
  };
  client.command(args).then(
    ({ kind }) => end(kind),
    (error: Error) => end(error.name),
  );
  while (ended === null) await cluster.run(cluster.now() + 10);
  return ended;
}

describe('a client far away from its cluster', () => {
  const distances: [number, number, Partial<ClientOptions>][] = [
    [250, 2, {}],
    [250, 1, {}],
    [600, 1, { deadlineMs: 5000 }],
    [600, 2, { deadlineMs: 10_000 }],
    [1500, 2, { deadlineMs: 30_000 }],
  ];
  for (const [roundTripMs, handshakes, options] of distances) {
    const tls = handshakes === 2 ? 'with' : 'without';
    it(`reads and writes at ${roundTripMs} ms ${tls} TLS, with ${JSON.stringify(options)}`, async () => {
      const { cluster, nodes } = clusterOf({ roundTripMs, handshakes });
      const client = new Client(cluster, { nodes: NODES, ...options });
      for (const args of [
        ['SET', 'a', '1'],
        ['GET', 'a'],
        ['SET', 'a', '2'],
        ['GET', 'a'],
      ]) {
        const { text } = await ask(cluster, client, args);
        assert.equal(text, args[0] === 'SET' ? 'simple' : 'bulk');
      }
      // The connections are open, and the leader is known.
      const { ms } = await ask(cluster, client, ['SET', 'a', '3']);
      assert.ok(ms < roundTripMs + 20, `${ms} ms`);
      const writes = nodes[2]!.received.filter((line) => /SET a \d$/.test(line));
      assert.equal(writes.length, 3);
      client.close();
    });
  }

  it('waits for a distant leader, and leaves the near followers alone', async () => {
    const { cluster, nodes } = clusterOf();
    Object.assign(nodes[2]!, { roundTripMs: 800, handshakes: 2 });
    const client = new Client(cluster, { nodes: NODES, deadlineMs: 10_000 });
    const { text, ms } = await ask(cluster, client, ['SET', 'a', '1']);
    assert.equal(text, 'simple');
    assert.ok(ms < 4 * 800 + 50, `${ms} ms`);
    const bothered = nodes[0]!.received.length + nodes[1]!.received.length;
    assert.ok(bothered < 25, `${bothered} commands for followers`);
    client.close();
  });

  it('still tells soon that a node does not answer, if others do', async () => {
    for (const health of ['unreachable', 'frozen'] as const) {
      const { cluster, nodes } = clusterOf();
      nodes[0]!.health = health;
      const client = new Client(cluster, { nodes: NODES, deadlineMs: 60_000 });
      const first = await ask(cluster, client, ['SET', 'a', '1']);
      assert.equal(first.text, 'simple');
      assert.ok(first.ms < 250, `${first.ms} ms`);
      const second = await ask(cluster, client, ['SET', 'a', '1']);
      assert.ok(second.ms < 20, `${second.ms} ms`);
      client.close();
    }
  });

  it('never sends a write twice, whichever connection opens first', { skip: slow }, async () => {
    for (let seed = 1; seed <= 300; seed++) {
      const random = new Prng(seed);
      const { cluster, nodes } = clusterOf();
      for (const node of nodes) {
        node.roundTripMs = random.below(400);
        node.handshakes = 1 + random.below(2);
        if (random.chance(0.2)) node.health = random.chance(0.5) ? 'unreachable' : 'refused';
      }
      const client = new Client(cluster, { nodes: NODES, deadlineMs: 3000 });
      const { text } = await ask(cluster, client, ['INCR', 'a']);
      await cluster.run(cluster.now() + 10_000);
      const written = nodes[2]!.received.filter((line) => line === 'INCR a').length;
      const expected = text === 'simple' ? [1] : text === 'UnavailableError' ? [0] : [0, 1];
      assert.ok(expected.includes(written), `seed ${seed}: ${text}, written ${written} times`);
      if (nodes[2]!.health === 'up') assert.notEqual(text, 'UnavailableError', `seed ${seed}`);
      client.close();
    }
  });
});
